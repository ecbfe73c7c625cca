#!/usr/bin/env bash
# Builds an OCI image from a built program, with umoci and without a daemon. It needs root. The tag is `latest`.
#
#   build_image.sh PROGRAM NEW_DIRECTORY
set -euo pipefail
refuse() { echo "build_image.sh: $1" >&2; exit "${2:-1}"; }
[ $# = 2 ] || refuse "usage: build_image.sh PROGRAM NEW_DIRECTORY" 2
program=$1 layout=$2
[ -f "$program" ] && [ -x "$program" ] || refuse "$program is not a program"
[ ! -e "$layout" ] || refuse "$layout exists already"
[ "$(id -u)" = 0 ] || refuse "only root can set the owners of the image's files"
command -v umoci >/dev/null || refuse "umoci is not installed"

work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
image=$work/image:latest
umoci init --layout "$work/image"
umoci new --image "$image"
umoci unpack --image "$image" "$work/bundle"
"$(dirname "$0")/make_root.sh" "$program" "$work/bundle/rootfs"
umoci repack --image "$image" "$work/bundle"
umoci config --image "$image" --config.user 10001:10001 --config.volume /data --config.env PATH=/usr/bin \
    --config.exposedports 8001/tcp --config.entrypoint /usr/bin/lockstep
umoci gc --layout "$work/image"
mv "$work/image" "$layout"

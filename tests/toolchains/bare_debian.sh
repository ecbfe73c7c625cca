#!/usr/bin/env bash
# bare_debian.sh SUITE [--benchmarks]: runs readme_commands.sh on a clone of HEAD, in a minimal root of that Debian
# release with g++ 16 and CMake 4.4. It needs root. LOCKSTEP_DEBIAN_MIRROR names the mirror.
set -euo pipefail
cd "$(dirname "$(readlink -f "$0")")/../.."
[ $# -gt 0 ] && [ "$EUID" = 0 ] || { echo "usage, as root: bare_debian.sh SUITE [--benchmarks]" >&2; exit 2; }
source tests/packages.sh
ensure_commands debootstrap git
root=$(mktemp -d /var/tmp/lockstep-debian-XXXXXX)
trap 'rm -rf --one-file-system "$root"' EXIT
chmod 755 "$root"
# Without the variable, a package's script may change the settings of the host's kernel.
isolated=(env container=chroot unshare --mount --pid --fork --kill-child)

"${isolated[@]}" debootstrap --variant=minbase "$1" "$root" "${LOCKSTEP_DEBIAN_MIRROR:-http://deb.debian.org/debian}" | tail -n 3
apt-config dump Acquire::{http,Check-Date,Check-Valid-Until} >"$root/etc/apt/apt.conf.d/90host"   # for a proxy or a snapshot
tests/toolchains/install.sh "$root"
git clone --quiet --no-hardlinks . "$root/srv/lockstep"
"${isolated[@]}" bash -es "$root" "${@:2}" <<'SCRIPT'
mount --bind "$1" "$1"
mount -t proc proc "$1/proc"
mount --rbind /dev "$1/dev"
mount --rbind /sys "$1/sys"
chroot "$1" env -i container=chroot PATH=/usr/local/bin:/usr/sbin:/usr/bin HOME=/srv LANG=C.UTF-8 \
    /srv/lockstep/tests/toolchains/readme_commands.sh "${@:2}" </dev/null
SCRIPT

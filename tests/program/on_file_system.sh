#!/usr/bin/env bash
# on_file_system.sh tmpfs|btrfs|xfs|overlay: runs test_live_replication.sh --short on a mount of that file system. It is
# skipped if mounting fails. Mounting needs root, kernel support, and btrfs-progs or xfsprogs.
set -uo pipefail
kind=$1 here=$(dirname "$(readlink -f "$0")")
shift
source "$here/../skip.sh"
[[ $kind =~ ^(tmpfs|btrfs|xfs|overlay)$ ]] || { echo "unknown file system: $kind" >&2; exit 2; }
if [ -z "${LOCKSTEP_TEST_PLACE:-}" ]; then
    place=$(mktemp -d) || exit 1
    trap 'rm -rf "$place"' EXIT
    # A private mount namespace removes the mount when the test ends.
    unshare --mount true 2>/dev/null || skip "no mount name space can be made"
    LOCKSTEP_TEST_PLACE=$place unshare --mount --propagation private "$0" "$kind" "$@"
    exit $?
fi
place=$LOCKSTEP_TEST_PLACE image=$LOCKSTEP_TEST_PLACE/image at=$LOCKSTEP_TEST_PLACE/mounted
mkdir "$at"
prepare() {
    case $kind in
    tmpfs) mount -t tmpfs none "$at" ;;
    btrfs) truncate -s 16G "$image" && mkfs.btrfs -q "$image" && mount -o loop "$image" "$at" ;;
    xfs) truncate -s 16G "$image" && mkfs.xfs -q "$image" && mount -o loop "$image" "$at" ;;
    overlay)
        mkdir "$place/layers" && mount -t tmpfs none "$place/layers" && mkdir "$place"/layers/{image,changes,work} &&
            mount -t overlay none -o "lowerdir=$place/layers/image,upperdir=$place/layers/changes,workdir=$place/layers/work" "$at"
        ;;
    esac
}
prepare >"$place/why" 2>&1 || skip "$kind cannot be mounted here: $(tail -n 1 "$place/why")"
export patience=120s transfer_seconds=300   # fsync is slow on a loop device
LOCKSTEP_DEMO_DATA=$at/data "$here/../../examples/live_replication/test_live_replication.sh" --short "$@"

#!/usr/bin/env bash
# full_disk.sh COMMAND...: runs the command in a mount name space of its own, in which it may mount a small tmpfs.
set -euo pipefail
source "$(dirname "$(readlink -f "$0")")/../skip.sh"
unshare --map-root-user --mount true 2>/dev/null || skip "no mount name space can be made"
exec unshare --map-root-user --mount "$@"

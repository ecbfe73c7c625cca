# Sourced by the scripts of this directory. Sets `released` to the directory that holds one directory for each release.
# `released_library` is beside it, and has the same layout. It holds users' programs for lockstep::cluster.

source "$(dirname "${BASH_SOURCE[0]}")/../skip.sh"
shopt -s nullglob

released=${LOCKSTEP_RELEASED_DIR:-$(dirname "${BASH_SOURCE[0]}")/../../../shared/released}
[ -d "$released" ] || skip "$released does not exist"
released=$(realpath "$released")
released_library=$released-library

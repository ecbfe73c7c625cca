# Sourced by the scripts of this directory. Finds the files and the sources of releases.

top=$(realpath "$(dirname "${BASH_SOURCE[0]}")/../..")
source "$top/tests/skip.sh"

# need_releases TEST: sets `released` to the directory that holds one directory for each release, or leaves the test out.
# `released_library` is beside it, and has the same layout. It holds users' programs for lockstep::cluster.
need_releases() {
    released=$(outside_directory LOCKSTEP_RELEASED_DIR released)
    [ -n "$released" ] || leave_out "$1" "needs the archives in LOCKSTEP_RELEASED_DIR"
    compgen -G "$released/*/lockstep" >/dev/null || { echo "no release in $released" >&2; exit 1; }
    # shellcheck disable=SC2034
    released_library=$released-library
}

has_commit() { git -C "$top" cat-file -e "$1^{commit}" 2>/dev/null; }

# need_commit TEST COMMIT: leaves the test out in a shallow clone or a source archive.
need_commit() { has_commit "$2" || leave_out "$1" "needs the commit $2 in the git history"; }

# extract COMMIT DIRECTORY [PATH ...]: the files get the time of the commit, so a repetition causes no rebuild.
extract() {
    mkdir -p "$2"
    git -C "$top" archive "$1" "${@:3}" | tar -x -C "$2"
}

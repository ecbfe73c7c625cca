# Sourced by test scripts.

# skip REASON: ends a test that cannot run on this machine, with the status that ctest shows as "Skipped". Under
# LOCKSTEP_NO_SKIPS=1 the test fails instead.
skip() {
    echo "skipped: $*"
    [ "${LOCKSTEP_NO_SKIPS:-}" != 1 ] || { echo "LOCKSTEP_NO_SKIPS=1 forbids that"; exit 1; }
    exit 77
}

# leave_out WHAT WHY: ends a test that lacks outside data as "Skipped", also under LOCKSTEP_NO_SKIPS=1. Appends
# "WHAT: WHY" to the file that LOCKSTEP_LEFT_OUT names.
leave_out() {
    echo "left out: $1: $2"
    echo "$1: $2" >>"${LOCKSTEP_LEFT_OUT:-/dev/null}" || exit 1
    exit 77
}

# outside_directory VARIABLE NAME: prints the directory in VARIABLE, or else ../shared/NAME if that exists. Fails if the
# variable names no directory.
outside_directory() {
    local directory=${!1:-$(dirname "${BASH_SOURCE[0]}")/../../shared/$2}
    if [ -d "$directory" ]; then
        realpath "$directory"
    elif [ -n "${!1:-}" ]; then
        echo "$1 is not a directory: $directory" >&2
        return 1
    fi
}

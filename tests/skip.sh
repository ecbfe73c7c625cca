# Sourced by test scripts.

# skip REASON: ends a test that cannot run on this machine, with the status that ctest shows as "Skipped". Under
# LOCKSTEP_NO_SKIPS=1 the test fails instead.
skip() {
    echo "skipped: $*"
    [ "${LOCKSTEP_NO_SKIPS:-}" != 1 ] || { echo "LOCKSTEP_NO_SKIPS=1 forbids that"; exit 1; }
    exit 77
}

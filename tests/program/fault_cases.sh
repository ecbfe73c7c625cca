#!/usr/bin/env bash
# Runs the cases in LOCKSTEP_FAULTS_DIR (default: ../shared/faults) with the program in LOCKSTEP. Exits with 77 if they
# are absent. With CI=true, a case that cannot be tried counts as a failure.
set -euo pipefail
cases=${LOCKSTEP_FAULTS_DIR:-$(dirname "$(readlink -f "$0")")/../../../shared/faults}
if [ ! -x "$cases/run" ]; then
    echo "skipped: no cases in $cases"
    exit 77
fi

status=0
said=$("$cases/run") || status=$?
echo "$said"
if [ "${CI:-}" = true ] && grep -q 'cannot be tried here' <<<"$said"; then exit 1; fi
exit "$status"

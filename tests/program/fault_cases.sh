#!/usr/bin/env bash
# Runs the cases in LOCKSTEP_FAULTS_DIR (default: ../shared/faults) with the program in LOCKSTEP.
set -euo pipefail
tests=$(dirname "$(readlink -f "$0")")/..
source "$tests/skip.sh"
cases=${LOCKSTEP_FAULTS_DIR:-$tests/../../shared/faults}
[ -x "$cases/run" ] || skip "no cases in $cases"

status=0
said=$("$cases/run") || status=$?
echo "$said"
[ "$status" = 0 ] || exit 1
! grep -q 'cannot be tried here' <<<"$said" || skip "some cases cannot be tried here"

#!/usr/bin/env bash
# Runs the cases in LOCKSTEP_FAULTS_DIR (default: ../shared/faults) with the program in LOCKSTEP.
set -euo pipefail
tests=$(dirname "$(readlink -f "$0")")/..
source "$tests/skip.sh"
cases=$(outside_directory LOCKSTEP_FAULTS_DIR faults)
[ -n "$cases" ] || leave_out fault_cases "needs the cases in LOCKSTEP_FAULTS_DIR"

status=0
said=$("$cases/run") || status=$?
echo "$said"
[ "$status" = 0 ] || exit 1
! grep -q 'cannot be tried here' <<<"$said" || skip "some cases cannot be tried here"

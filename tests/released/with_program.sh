#!/usr/bin/env bash
# with_program.sh TEST COMMIT COMMAND...: runs the command with the program of that release in LOCKSTEP_RELEASED.
set -euo pipefail
source "$(dirname "$(readlink -f "$0")")/releases.sh"

released=$(outside_directory LOCKSTEP_RELEASED_DIR released)
for program in {"$released","$top/build/released"}/"$2"/lockstep; do
    [ ! -x "$program" ] || LOCKSTEP_RELEASED=$program exec "${@:3}"
done
leave_out "$1" "needs the program of $2: run tests/released/build_release.sh $2"

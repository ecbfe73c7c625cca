#!/usr/bin/env bash
# Fails for each checker of the simulator that no test makes fail, or whose judgements are not counted.
#
# A checker is a source file that calls world::fail() or an inherited wrong(); a failure carries that file's name. A test
# shows the failure with a line such as: CHECK(w.failed()->checker == "NAME");
set -euo pipefail
cd "$(dirname "$(readlink -f "$0")")/../../.."

checkers=$(grep -rlE '(\.|->)fail\(|(^|[^._[:alnum:]])wrong\(' --exclude=onlooker.hpp --exclude=disk_checker.hpp sim/checkers sim/folder/checkers sim/user_machine sim/replicated sim/groups)
status=0
for file in $checkers; do
    name=$(basename "${file%.*}")
    grep -rq "judged(checker_id::$name)" sim || { echo "FAIL $file: never calls world::judged()"; status=1; }
    grep -rqE --include='*_test.cpp' "^ *(CHECK|REQUIRE)\(.*checker(\(\))? == (\(.*)?\"$name\"" tests/sim && continue
    echo "FAIL $file: no test in tests/sim checks that a failure has checker == \"$name\""
    status=1
done
[ "$status" != 0 ] || echo "ok: each of $(wc -l <<<"$checkers") checkers fails in a test"
exit "$status"

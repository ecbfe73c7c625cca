#!/usr/bin/env bash
# Tests the command line of lockstep-sim: exit codes, one-line error messages, and that errors leave files unchanged.
#
#   tests/sim/commands/run.sh LOCKSTEP_SIM SCRATCH_DIRECTORY
set -uo pipefail
sim=$1
at=$2
rm -rf "$at" && mkdir -p "$at" && cd "$at" || exit 1
failed=0

fail() {
    head -n 3 <<<"FAIL $*" | cut -c 1-300
    failed=1
}

# refused LINE ARGUMENT...: expects exit code 1, and "lockstep-sim: LINE" as the only output.
refused() {
    local line=$1 said code
    shift
    said=$(timeout 60 "$sim" "$@" 2>&1)
    code=$?
    [ "$code" = 1 ] && [ "$said" = "lockstep-sim: $line" ] || fail "$*: $code, $said"
}

# refused_number LINE ARGUMENT...: the same, but newer versions of CLI11 refuse a negative or huge number themselves.
refused_number() {
    exits 1 "${@:2}"
    [[ $said == "lockstep-sim: $1" || $said == "lockstep-sim: Could not convert: ${1%%:*} = "* ]] || fail "${*:2}: $said"
}

# exits CODE ARGUMENT...: expects exit code CODE. Stores standard output and standard error in $said.
exits() {
    local code=$1 got
    shift
    said=$(timeout 300 "$sim" "$@" 2>&1)
    got=$?
    [ "$got" = "$code" ] || fail "$*: $got instead of $code: $said"
}

# first_line FILE: waits up to a minute for FILE to contain a line.
first_line() {
    timeout 60 tail -n +1 -f "$1" | head -n 1 >/dev/null
}

# says TEXT: expects TEXT in $said, the output of the last command.
says() {
    case $said in
        *"$1"*) ;;
        *) fail "no \"$1\" in: $said" ;;
    esac
}

printf 'scenario 1\nseed 5\nfaulty 1s\ncalm 30s\nat 100ms edit 1 n1\n' >small.scenario

# An input file is never overwritten, even through another path or a hard link.
cp small.scenario kept
ln small.scenario linked.scenario
for name in small.scenario ./small.scenario linked.scenario ../"${PWD##*/}"/small.scenario; do
    refused "$name: cannot be written, as this command reads it" --scenario small.scenario --trace "$name"
    refused "$name: cannot be written, as this command reads it" --scenario small.scenario --save "$name"
    refused "$name: cannot be written, as this command reads it" --seeds 1..1 --scenarios small.scenario --trace "$name"
done
refused "new.scenario: named by both --save and --trace" 1 --save new.scenario --trace ./new.scenario
refused "new.scenario: named by both --save and --trace" 1 --save new.scenario --trace "$PWD/new.scenario"
[ ! -e new.scenario ] || fail "new.scenario is there"
printf 'scenario 1\nseed 5\nfaulty 4s\ncalm 1ms\nat 100ms edit 1 n1\nat 3900ms crash 2 power down 5s\n' >seed-5.scenario
cp seed-5.scenario failing
exits 128 --scenario seed-5.scenario --shrink --shrink-runs 5
says "lockstep-sim --scenario seed-5.small.scenario"
says "lockstep-sim play --scenario seed-5.small.scenario"
exits 128 --seeds 1..1 --faulty 1 --scenarios seed-5.small.scenario seed-5.scenario --shrink --shrink-runs 5 --verbose
says "lockstep-sim --scenario seed-5.small.small.scenario"
says "  calm 0.001s"   # each failing run of a batch prints its options
cmp -s seed-5.scenario failing || fail "seed-5.scenario is not what it was"
cmp -s small.scenario kept || fail "small.scenario is not what it was"

# A directory given as an input file is reported as a directory.
refused "$at: is a directory" --scenario "$at"
refused "$at: is a directory" view "$at" -o page.html
refused "$at: is a directory" check-history "$at"

# A file is written completely or not at all: a truncated scenario would describe a different run.
exits 0 --save whole.scenario 42 --faulty 300
cp whole.scenario before
said=$(trap '' XFSZ && ulimit -f 1 && "$sim" 43 --save whole.scenario 2>&1) && fail "written beyond the limit"
says "whole.scenario: cannot be written"
cmp -s whole.scenario before || fail "whole.scenario is not what it was"
! compgen -G 'whole.scenario.*' || fail "that is left"

# The time limit also applies to shrinking, and the partly shrunk scenario is saved.
sed 's/^calm .*/calm 1ms/' whole.scenario >fails.scenario
printf 'at 299999ms crash 2 power down 5s\n' >>fails.scenario
exits 128 --scenarios fails.scenario --shrink --time-limit 300ms -o less.scenario
says " runs (stopped by the time limit or a signal) to "
exits 128 --scenario less.scenario --verbose
says "  lockstep-sim --scenario less.scenario"

# `all` counts its checkers, and a saved run of it has the same trace.
exits 0 all --seeds 0..7 --shard 1/4 --check-determinism
says "2 runs, 0 failed"
says "Runs in which each checker judged something:"
[ "${said##*$'\n'}" = "2 runs, 0 failed" ] || fail "the verdict of all is not last: $said"
exits 0 all 7 --save all.scenario
[ "$("$sim" --scenario all.scenario)" = "$said" ] || fail "a saved run of all differs"
exits 1 all --swarm

# The verdict comes first, and details only if they are asked for.
exits 0 42 --faulty 1
[ "${said%%$'\n'*}" = "seed 42: passed" ] && [ "$(wc -l <<<"$said")" = 3 ] || fail "42: $said"
exits 128 --scenario seed-5.scenario
[[ $said == "seed 5: liveness: "* ]] && [ "$(wc -l <<<"$said")" = 5 ] || fail "seed-5.scenario: $said"
says "lockstep-sim play --scenario seed-5.scenario "
exits 128 --scenario seed-5.scenario --verbose
[[ $said == "seed 5: liveness: "*"Reports of the nodes:"*leads* ]] || fail "seed-5.scenario --verbose: $said"
exits 0 --seeds 0..2 --faulty 1
[ "${said%%$'\n'*}" = "3 runs, 0 failed" ] && [ "$(wc -l <<<"$said")" = 3 ] || fail "--seeds 0..2: $said"
exits 0 --seeds 0..2 --faulty 1 --verbose
says "probes: "
exits 0 explore --terms 1 --entries 0 --crashes 0 --drops 0
[[ $said == "passed: "* ]] || fail "explore: $said"
for command in run consensus machine rendezvous groups explore view check-history demo play; do
    exits 0 "$command" --help
    says "Exit status: 0 "
done

# The help begins with examples, and a mistyped command is no seed.
for word in help --help; do
    exits 0 "$word"
    [[ $(head -n 3 <<<"$said") == *"lockstep-sim play "* ]] || fail "$word: $said"
    says "--shrink"
done
exits 0 help play
says "--port"
says "60s;"
refused 'unknown command "paly"; `lockstep-sim help` lists the commands' paly
refused "--port 65536: want 0 to 65535" play --port 65536
refused "--memory 0: want a number of MiB, at least 1" play --memory 0
refused "--swarm needs a seed" play --swarm
refused "all needs a seed" play all
refused "--nodes cannot be combined with --scenario, which sets all options" play --scenario small.scenario --nodes 5
printf 'scenario 1\nnodes 10\n' >wrong.scenario
refused "wrong.scenario: line 2: nodes 10: bad value. A valid line: nodes 5" play --scenario wrong.scenario

# A file may stand in place of the seed, and a time may have a unit or none.
refused "wrong.scenario: line 2: nodes 10: bad value. A valid line: nodes 5" play wrong.scenario
refused "missing.scenario: cannot be read" missing.scenario
refused "--nodes cannot be combined with --scenario, which sets all options" small.scenario --nodes 5
exits 128 seed-5.scenario
exits 0 42 --faulty 1s
[ "$("$sim" 42 --faulty 1)" = "$said" ] || fail "--faulty 1s differs from --faulty 1"
refused "--faulty 1.5s: want whole seconds, such as 5s or 2m" --faulty 1.5s
exits 0 --seeds 0..1 --time-limit 0
says "stopped by the time limit"

# A run ends with a summary of its events, and many runs end with the sums.
printf 'scenario 1\nfaulty 6s\nquiet\nat 2s edit 1 n1 write f 10\nat 3s crash 2 process down 1s\nat 5s cut 3 | others for 100ms\n' >counted.scenario
exits 0 --scenario counted.scenario
[[ $said == *$'\n  1 crash, 1 partition, '[1-9]" election"*", 0 snapshots installed, 1 edit checked" ]] || fail "summary: $said"
exits 0 --scenarios counted.scenario counted.scenario
[[ $said == *$'\n  2 crashes, 2 partitions, '*", 2 edits checked" ]] || fail "summary of two runs: $said"
for command in consensus machine; do
    exits 0 "$command" --faulty 2
    says " operations checked"
done

# A range ends at the first seed that meets its expectations, unless all seeds are asked for.
printf 'scenario 1\nseeds 0..2\nfaulty 2s\nquiet\nexpect events 100000\n' >range.scenario
exits 0 --scenario range.scenario
says "1 seed run, 1 passed"
exits 0 --scenario range.scenario --seeds 5..8
says "4 seeds run, 4 passed"
exits 0 --scenarios range.scenario --every-seed
says "3 runs, 0 failed"
sed 's/events .*/events 1/' range.scenario >missed.scenario
exits 128 --scenarios missed.scenario
says "3 runs, 1 failed"
exits 1 --scenario missed.scenario --shrink
says "no seed reaches the scenario's case"
sed 's/^seeds .*/seeds 0..99999/' range.scenario >long.scenario
exits 0 --scenarios long.scenario --every-seed --time-limit 1s
says "stopped by the time limit"
exits 0 groups --time-limit 1s
says "stopped by the time limit"

# The demo tells a run in 20 lines, finds the planted bug, and writes its page. Another seed gives another run.
exits 0 demo
story=${said%%$'\n\n'*}
[ "$(wc -l <<<"$story")" -le 20 ] || fail "demo: more than 20 lines: $story"
for part in "is elected leader" "write notes.txt" " crashes " " restarts " "cuts node 3 off" "the partition heals" \
    "installing a snapshot" "conflict copy" "passed: the directories" "Shrunk to " "with the counter in serialize(): passed" \
    "Likely cause: serialize() leaves out a field of the machine"; do
    says "$part"
done
grep -q '"violation".*same_machine' lockstep-demo.html || fail "demo: the page lacks the violation"
grep -q '"call".*, to node ' lockstep-demo.html || fail "demo: the page lacks the clients' commands"
exits 0 demo 1 -o other.html
[ -s other.html ] && [[ $said != "$story"* ]] || fail "demo 1: $said"
refused "nowhere/page.html: cannot be written" demo -o nowhere/page.html
refused ".: cannot be written" demo -o .
refused "--page: is empty" demo -o ""
refused "seed x: want a number of at most 64 bits" demo x

# The built-in state machine does not stand in for the user's.
printf 'scenario 1\nworkload machine\nstate-machine bank\n' >bank.scenario
refused 'bank.scenario: the scenario is for the state machine "bank", which lockstep-sim does not have. Pass it to check_machine(test, scenario) in your own test' \
    --scenario bank.scenario

# Failing to write a requested file is an error, but the exit code of a failed run takes precedence.
exits 1 --scenario small.scenario --trace /dev/full
says "lockstep-sim: /dev/full: cannot be written"
exits 1 --scenario small.scenario --save /dev/full
exits 128 --scenario seed-5.scenario --trace /dev/full
says "lockstep-sim: /dev/full: cannot be written"

# The summary reports when runs were not started.
exits 0 --seeds 0..40 --faulty 1 --time-limit 0s
says "stopped by the time limit: 0 of 41 runs"
exits 0 --seeds 0..40 --swarm-seeds 0..9 --scenarios small.scenario --faulty 1 --shard 0/2 --time-limit 0s --json
says '"wanted":27,"runs":0,'
exits 0 --seeds 0..1 --faulty 1 --time-limit 100s
[[ $said != *"time limit"* ]] || fail "stopped, after all runs: $said"
exits 0 --seeds 0..40 --faulty 1 --time-limit 0s --shard 40/18446744073709551615
says "stopped by the time limit: 0 of 1 runs"
exits 0 --seeds 0..40 --faulty 1 --shard 41/42
[[ $said != *"time limit"* ]] || fail "stopped, with no run to begin: $said"
exits 128 --seeds 1..1 --faulty 1 --scenarios seed-5.scenario small.scenario --json
says '"wanted":3,"runs":2,"failed":1,'

# On SIGTERM, as sent by a job scheduler, a batch prints its summary before it exits.
: >ended.ndjson
"$sim" --seeds 0..1000000 --faulty 1 --json >>ended.ndjson 2>&1 &
batch=$!
first_line ended.ndjson
kill -TERM "$batch"
wait "$batch"
[ $? = 143 ] || fail "not ended by the signal"
said=$(tail -n 1 ended.ndjson)
says '"wanted":1000001,"runs":'
says '"failed":0,'

# --all-probes fails and lists every probe that was not reached.
exits 128 --scenarios small.scenario --seeds 1..1 --faulty 1 --all-probes --verbose
never=$(sed -n 's/^probes: .*; never: //p' <<<"$said")
[ -n "$never" ] || fail "nothing is not reached"
says "these runs never reached: $never"

# For a probe that was not reached, --probes names a scenario that reaches it.
exits 0 --seeds 1..1 --faulty 1 --probes
says "0  log_refused_as_corrupt  (sim/scenarios/"

# Seeds are numbers of 64 bits.
exits 0 18446744073709551615 --faulty 1
says "seed 18446744073709551615: passed"
exits 0 --seeds 18446744073709551614..18446744073709551615 --faulty 1
says "2 runs, 0 failed"
for seed in 18446744073709551616 99999999999999999999999 1x 0x1 1.5; do
    refused "seed $seed: want a number of at most 64 bits" "$seed"
done
refused "--seeds 5..18446744073709551616: want A..B" --seeds 5..18446744073709551616
refused "--seeds 5..1: want A..B, with A not above B" --seeds 5..1
refused "--swarm-seeds 5..1: want A..B, with A not above B" --seeds 0..1 --swarm-seeds 5..1
refused "--seeds 0..18446744073709551615: too many" --seeds 0..18446744073709551615
refused "--swarm-seeds 0..18446744073709551615: too many" --seeds 0..1 --swarm-seeds 0..18446744073709551615

refused_number "--steps: want at least 1, and less than 2^62" check-history --steps=-1 small.scenario
refused_number "--inflight: want 1 to 1000000000" explore --inflight=-1

refused "The following argument was not expected: --bad" --bad

# --shard needs a range of seeds.
refused "--shard needs --seeds" --shard 1/3
refused "--shard needs --seeds" 5 --shard 1/3
refused "--shard needs --seeds" consensus --shard 0/1

# The output of a killed batch ends with a complete JSON line.
: >told.ndjson
"$sim" --seeds 0..1000000 --faulty 1 --json >>told.ndjson &
batch=$!
first_line told.ndjson
kill -KILL "$batch"
wait "$batch" 2>/dev/null
[ "$(head -c 8 told.ndjson)" = '{"seed":' ] && [ "$(tail -c 2 told.ndjson)" = '}' ] || fail "what was told ends in: $(tail -c 50 told.ndjson)"

# Options that are out of range or would have no effect are refused.
for runs in 0 -1 99999999999999999999999; do
    refused_number "--shrink-runs: want 1 to 1000000000" 1 --shrink --shrink-runs=$runs
done
refused "--shrink-runs needs --shrink" 1 --shrink-runs 100
refused_number "--trace-events: want 1 to 1000000000" 1 --trace new.ndjson --trace-events=-1
refused "--states: want at least 1, and less than 2^32" explore --states 0
refused_number "--states: want at least 1, and less than 2^32" explore --states=-1
refused "--memory: want 1 to 1048576" explore --memory 0
refused_number "--memory: want 1 to 1048576" explore --memory=-1
refused_number "--terms: want 1 to 6" explore --terms=-1
refused "--terms: want 1 to 6" explore --terms 0
refused "--reads: want 0 to 3" explore --reads 4
refused "--timeouts: want 0 to 100" explore --timeouts 101
refused "--change: want the voters before and after it, such as 12:23, with ids up to --nodes" explore --change 12:34
refused "--overtakes cannot be combined with --unordered" explore --unordered --overtakes 1
exits 0 explore --terms 1 --entries 0 --crashes 0 --drops 0 --unordered --memory 64 --states 100000

# `view` writes either all requested outputs (page, log, diagram) or none.
exits 0 --scenario small.scenario --trace small.ndjson
cp small.ndjson kept
for name in small.ndjson ./small.ndjson; do
    refused "$name: cannot be written, as it is the trace" view small.ndjson -o page.html --shiviz "$name"
done
refused "./same: named twice" view small.ndjson --shiviz same --mermaid ./same
refused "same: named twice" view small.ndjson -o "$PWD/same" --mermaid same
refused "nowhere/log: cannot be written" view small.ndjson -o page.html --shiviz nowhere/log
refused ".: cannot be written" view small.ndjson -o page.html --mermaid .
refused "--from 4s --to 3s: the end is before the start" view small.ndjson -o page.html --mermaid diagram --from 4s --to 3s
refused "--from 4: want a time such as 12.5s" view small.ndjson --mermaid diagram --from 4
refused "--from: is empty" view small.ndjson --mermaid diagram --from ""
refused "--page: is empty" view small.ndjson --mermaid diagram -o ""
for lines in 0 -1; do
    refused_number "--lines: want 1 to 1000000000" view small.ndjson --mermaid diagram --lines=$lines
done
refused "--from, --to and --lines need --mermaid" view small.ndjson -o page.html --lines 5
for name in page.html same diagram; do
    [ ! -e "$name" ] || fail "$name is there"
done
cmp -s small.ndjson kept || fail "small.ndjson is not what it was"
exits 0 view small.ndjson -o page.html --shiviz log --mermaid diagram --from 1s --to 1s --lines 1
[ -s page.html ] && [ -s log ] && [ -s diagram ] || fail "not all of three"

# The error for an invalid trace includes the line number.
sed '3s/"t":[0-9]*/"t":-1/' small.ndjson >broken.ndjson
refused "broken.ndjson: line 3: the time is negative" view broken.ndjson -o broken.html
sed '3s/"lane":"[a-z0-9]*"/"lane":"banana"/' small.ndjson >broken.ndjson
refused 'broken.ndjson: line 3: unknown lane "banana"' view broken.ndjson -o broken.html
[ ! -e broken.html ] || fail "broken.html is there"

[ "$failed" = 0 ] && echo "ok"
exit "$failed"

#!/usr/bin/env bash
# demo.sh [PROGRAM]: runs three real nodes, kills the leader amid its jobs, and checks that another node finishes them.
# Without PROGRAM, it builds the example first.
set -euo pipefail
top=$(readlink -f "$(dirname "$(readlink -f "$0")")/../..")
program=$(readlink -m "${1:-$top/build/default/examples/lockstep-job-queue}")
if [ $# = 0 ]; then
    source "$top/tests/build.sh"
    build_targets "the job queue" lockstep-job-queue
fi

data=$(mktemp -d)
pids=()
trap 'kill "${pids[@]}" 2>/dev/null || true; wait; rm -rf "$data"' EXIT
cd "$data"

# await COMMAND...: repeats it for up to a minute.
await() {
    for _ in {1..1200}; do
        ! "$@" || return 0
        sleep 0.05
    done
    echo "FAIL: $*"
    tail node*.log
    exit 1
}

host=127.$((RANDOM % 200 + 20)).$((RANDOM % 250)).1   # so that two runs do not meet
pages=([1]=home [2]=news [3]=shop)
for id in 1 2 3; do
    "$program" $id $host:{7001,7002,7003} "${pages[id]}="v{1..10} >node$id.out 2>node$id.log &
    pids[id]=$!
done
for id in 1 2 3; do await grep -qs submitted node$id.out; done
await grep -q publishes node{1,2,3}.out
leader=$(grep -l publishes node?.out | sed -n '1s/[^0-9]//gp')
echo "Each node has submitted 10 jobs. Killing node $leader, which works on them."
kill "${pids[leader]}"
unset "pids[leader]"

has_published_all() { [ "$(grep -h publishes node?.out | sort -u | wc -l)" = 30 ]; }
await has_published_all
for page in "${pages[@]}"; do await grep -q ' v10$' "site/$page"; done
for id in "${!pids[@]}"; do await grep -q 'empty queue' "node$id.out"; done
for id in 1 2 3; do echo "Node $id has published $(grep -c publishes node$id.out) jobs."; done
echo "Each page shows its last text."

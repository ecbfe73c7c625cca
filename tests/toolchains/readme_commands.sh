#!/usr/bin/env bash
# readme_commands.sh [--benchmarks]: gives the README's commands in a new clone, as a newcomer does. The demonstration
# replicates a real source tree.
set -euo pipefail
cd "$(dirname "$(readlink -f "$0")")/../.."

passed() { echo "passed in $SECONDS s: $1"; SECONDS=0; }

exec {output}< <(exec examples/live_replication/run_live_replication.sh)
demonstration=$!
trap 'kill "$demonstration" 2>/dev/null' EXIT
read -r -u "$output"   # its first line says that the nodes run
echo hello >data/node1/hello.txt
build/default/lockstep barrier --admin 127.0.0.1:9001
grep -x hello data/node3/hello.txt
cp -r include data/node2
build/default/lockstep barrier --admin 127.0.0.1:9002 --all
for id in 1 3; do diff -r include "data/node$id/include"; done
trap - EXIT
kill "$demonstration"
wait "$demonstration"
examples/live_replication/cleanup_replication.sh
passed "the demonstration"

sim/run.sh
tests/toolchains/check_trace.sh
passed sim/run.sh
tests/run.sh
passed tests/run.sh
if [ "${1:-}" = --benchmarks ]; then
    bench/run.sh
    passed bench/run.sh
fi

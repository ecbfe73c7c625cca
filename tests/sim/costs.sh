#!/usr/bin/env bash
# Checks that the cost of a run grows linearly with the number of files, not quadratically. A node is down while many
# files are written, then catches up file by file. Cost is counted in allocations, which are deterministic.
#
#   tests/sim/costs.sh LOCKSTEP_SIM SCRATCH_DIRECTORY
set -euo pipefail
sim=$(readlink -f "$1")
mkdir -p "$2" && cd "$2"

# allocations FILES: prints the number of allocations in a run in which node 2 misses FILES files.
allocations() {
    {
        printf 'scenario 1\nnodes 3\nquiet\nfaulty 60s\nset batch-actions 1\nat 1s crash 2 process down 20s\n'
        for ((i = 1; i <= $1; ++i)); do echo "at $((1500 + 5 * i))ms edit 1 n$i write f$i 10"; done
        echo "at 59s expect 2 synced $1"
    } >"$1.scenario"
    "$sim" --scenario "$1.scenario" --json >"$1.json" || { cat "$1.json" >&2; return 1; }
    sed -nE 's/.*"allocations_an_event":([0-9.]+).*"events":([0-9]+).*/\1 \2/p' "$1.json" | awk '{ printf "%.0f\n", $1 * $2 }'
}

few=$(allocations 250)
many=$(allocations 1000)
echo "250 files: $few allocations; 1000 files: $many"
[ "$few" -gt 0 ] && [ "$many" -lt $((5 * few)) ] || { echo "four times the files took five times as many, or more"; exit 1; }

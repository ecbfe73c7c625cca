#!/usr/bin/env bash
# Fails for a scenario that depends on one seed, or that would pass without reaching its case.
set -euo pipefail
cd "$(dirname "$(readlink -f "$0")")/../.."

status=0
for file in sim/scenarios/*.scenario; do
    grep -q '^seeds ' "$file" || { echo "FAIL $file: has no line 'seeds A..B'"; status=1; }
    grep -q '^workload rendezvous' "$file" && continue  # that workload has no expectations
    grep -qE '^(at [^ ]+ )?expect ' "$file" || { echo "FAIL $file: has no 'expect'"; status=1; }
done
exit "$status"

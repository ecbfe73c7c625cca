#!/usr/bin/env bash
# Stops the demonstration's three nodes if they are running, and removes their data.
set -euo pipefail
source "$(dirname "$(readlink -f "$0")")/demo.sh"

for id in "${nodes[@]}"; do
    if running_pid "$id" >/dev/null; then echo "Stopping node $id"; fi
    stop_node "$id"
done
removed=
for id in "${nodes[@]}"; do
    rm -rf -- "$(state_dir "$id")"
    [ -d "$(node_dir "$id")" ] || continue
    rm -rf -- "$(node_dir "$id")"
    echo "Removed $(node_dir "$id")"
    removed=yes
done
rm -rf -- "$data/run"
rmdir -- "$data" 2>/dev/null || true
[ -n "$removed" ] || echo "There was no data to remove in $data"

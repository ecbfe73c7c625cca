#!/usr/bin/env bash
# Builds the example, and runs three nodes until Ctrl-C. A second run goes on with the same database.
#
# Environment variables:
#   LOCKSTEP_SQL_DATA     the directory for the nodes' data and logs (default: data/sqlite)
#   LOCKSTEP_SQL_HOST     the IP address of the nodes (default: 127.0.0.1)
#   LOCKSTEP_SQL_PROGRAM  a built program to use
set -euo pipefail
top=$(readlink -f "$(dirname "$(readlink -f "$0")")/../..")
data=${LOCKSTEP_SQL_DATA:-$top/data/sqlite}
host=${LOCKSTEP_SQL_HOST:-127.0.0.1}
program=${LOCKSTEP_SQL_PROGRAM:-$top/build/default/examples/lockstep-sqlite}

if [ -z "${LOCKSTEP_SQL_PROGRAM:-}" ]; then
    source "$top/tests/build.sh"
    configure_build
    [ -f "$(cached SQLite3_INCLUDE_DIR)/sqlite3.h" ] || install_dependencies   # the rest of the build does without SQLite
    ensure_commands curl
    build_targets "the SQL example" lockstep-sqlite
fi

trap 'kill $(jobs -p) 2>/dev/null || true; wait' EXIT
trap 'exit 0' INT TERM
mkdir -p "$data"
pids=()
for id in 1 2 3; do
    "$program" --dir "$data/$id" --id "$id" --founders "$host:7001,$host:7002,$host:7003" \
        --host "$host" --port "808$id" >>"$data/$id.log" &
    pids+=($!)
done

for id in 1 2 3; do
    until curl -sf --noproxy '*' -o /dev/null --json '{"sql": "SELECT 1"}' "$host:808$id/query"; do
        for pid in "${pids[@]}"; do kill -0 "$pid" 2>/dev/null || exit 1; done   # the node has said why
        sleep 0.1
    done
done
cat <<TEXT
Three nodes serve $host:8081, 8082 and 8083. Their process ids are ${pids[*]}, and their data is in $data.
Try this in another terminal, and press Ctrl-C here to stop them:
  curl $host:8081/execute --json '{"statements": ["CREATE TABLE t (x)", "INSERT INTO t VALUES (42)"]}'
  curl $host:8083/query --json '{"sql": "SELECT * FROM t"}'
TEXT
wait

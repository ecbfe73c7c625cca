#!/usr/bin/env bash
# demo.sh [PROGRAM]: starts four hosts, moves a shard under load, restarts the hosts, and checks every answered write.
# Without PROGRAM, it builds the example first.
set -euo pipefail
top=$(readlink -f "$(dirname "$(readlink -f "$0")")/../..")
program=${1:-$top/build/default/examples/lockstep-sharded-kv}
if [ $# = 0 ]; then
    source "$top/tests/build.sh"
    ensure_commands curl
    build_targets "the sharded example" lockstep-sharded-kv
fi

source "$top/examples/sharded_kv/hosts.sh"

check_move() {
    [ "$(ask 1 /shards/1 --no-location -w '%{http_code}')" = 307 ] || fail "host 1 still serves shard 1"
    await is_on_host_4
    check 4 1
}
is_on_host_4() { [ "$(ask 4 /shards/1 --no-location | cut -d ' ' -f 2 | xargs)" = "2 3 4" ]; }

check_metrics() {
    ask 4 /metrics >"$data/metrics" || fail "host 4 serves no metrics"
    [ "$(grep -c '^lockstep_term{group=' "$data/metrics")" = 49 ] || fail "the metrics of host 4 lack a shard"
    echo "The metrics of host 4 show its 49 shards."
    command -v promtool >/dev/null || return 0
    promtool check metrics <"$data/metrics" || fail "promtool refuses the metrics"
    echo "promtool accepts them."
}

echo "Starting four hosts with 64 shards."
start_hosts "$program" --found
await has_leaders 1
echo "Each host leads 16 shards. Shard 1 has:"
ask 1 /shards/1

echo "Moving shard 1 from host 1 to host 4, while four clients write."
start_writers
await_writes 10
! ask 4 /shards/1 -X PUT -H 'Member: 3' || fail "a newcomer started with the id of another member"
ask 4 /shards/1 -X PUT -H 'Member: 4' || fail "the newcomer did not start"
ask 2 /shards/1 -X POST -H 'Member: 4' -H 'On-Host: 4' -H 'Replaces: 1' || fail "the old member was not replaced"
ask 1 /shards/1 -X DELETE || fail "the old member was not erased"
await_writes 10
stop_writers
check_move
ask 4 /shards/1
check_metrics

echo "Restarting all hosts."
stop_hosts 1 2 3 4
start_hosts "$program"
check_move
check 1
echo "All $(written | wc -l) answered writes are there, $(written 1 | wc -l) of them in shard 1."

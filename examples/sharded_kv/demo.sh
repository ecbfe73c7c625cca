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

ip=127.$(($$ / 65536 + 1)).$(($$ / 256 % 256)).$(($$ % 256))   # a loopback address of this run's own
data=$(mktemp -d)
trap 'kill $(jobs -p) 2>/dev/null || true; wait; rm -rf "$data"' EXIT

fail() {
    tail -n 5 "$data"/*.log
    echo "FAILED: $*"
    exit 1
} >&2

# ask HOST PATH [OPTION...]: one request, or one for each number of a range such as [1-9] in PATH.
ask() { curl --silent --fail --fail-early --location --noproxy '*' --max-time 60 "$ip:808$1$2" "${@:3}"; }

await() {
    local deadline=$((SECONDS + 120))
    until "$@"; do
        ((SECONDS < deadline)) || fail "timed out: $*"
        sleep 0.5
    done
}

has_leaders() { [ "$(ask 1 '/shards/[1-64]' | grep -c "^member $1 .* leads")" = 64 ]; }
serves() { ask "$1" /shards/1 >/dev/null; }

start_hosts() {
    hosts=()
    for id in 1 2 3 4; do
        "$program" "$@" "$id" "$data/$id" "$ip" "$ip" "$ip" "$ip" 2>>"$data/$id.log" &
        hosts+=($!)
    done
    for id in 1 2 3 4; do await serves "$id"; done
    await has_leaders '[0-9]*'
}

# write HOST: writes new keys through one host. Each answer adds a line "STATUS SHARD URL VALUE" to a file.
write() {
    for ((batch = 1; ; ++batch)); do
        [ ! -e "$data/enough" ] || return 0
        ask "$1" "/keys/$1-$batch-[1-50]" -X PUT -d "value-$1-$batch" \
            -w "%{http_code} %header{shard} %{url} value-$1-$batch\n" >>"$data/answers.$1" || true
    done
}
written() { grep -h "^201 ${1:-[0-9]*} " "$data"/answers.*; }
has_written() { [ "$(written 1 | wc -l)" -ge "$1" ]; }

# await_writes COUNT: waits until shard 1 has answered that many more writes. Each has its own time limit.
await_writes() {
    for _ in $(seq "$1"); do await has_written $(($(written 1 | wc -l) + 1)); done
}

# check HOST [SHARD]: reads the written keys back through one host.
check() {
    written "${2:-}" | sed -E "s,.*(/keys/[^ ]*).*,url = $ip:808$1\1," |
        curl --silent --location --noproxy '*' -w '\n' --config - |
        cmp - <(written "${2:-}" | cut -d ' ' -f 4) || fail "host $1 does not return an answered write"
}

check_move() {
    [ "$(ask 1 /shards/1 --no-location -w '%{http_code}')" = 307 ] || fail "host 1 still serves shard 1"
    await is_on_host_4
    check 4 1
}
is_on_host_4() { [ "$(ask 4 /shards/1 --no-location | cut -d ' ' -f 2 | xargs)" = "2 3 4" ]; }

echo "Starting four hosts with 64 shards."
start_hosts --found
await has_leaders 1
echo "Each host leads 16 shards. Shard 1 has:"
ask 1 /shards/1

echo "Moving shard 1 from host 1 to host 4, while four clients write."
writers=()
for id in 1 2 3 4; do
    touch "$data/answers.$id"
    write "$id" &
    writers+=($!)
done
await_writes 10
! ask 4 /shards/1 -X PUT -H 'Member: 3' || fail "a newcomer started with the id of another member"
ask 4 /shards/1 -X PUT -H 'Member: 4' || fail "the newcomer did not start"
ask 2 /shards/1 -X POST -H 'Member: 4' -H 'On-Host: 4' -H 'Replaces: 1' || fail "the old member was not replaced"
ask 1 /shards/1 -X DELETE || fail "the old member was not erased"
await_writes 10
touch "$data/enough"
wait "${writers[@]}"
check_move
ask 4 /shards/1

echo "Restarting all hosts."
kill "${hosts[@]}"
for pid in "${hosts[@]}"; do wait "$pid" || fail "a host ended with status $?"; done
start_hosts
check_move
check 1
echo "All $(written | wc -l) answered writes are there, $(written 1 | wc -l) of them in shard 1."

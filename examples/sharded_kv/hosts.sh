# Sourced by scripts that run four hosts in a temporary directory, with clients that write to them.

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

# start_host ID PROGRAM [OPTION...]
start_host() {
    "${@:2}" "$1" "$data/$1" "$ip" "$ip" "$ip" "$ip" 2>>"$data/$1.log" &
    hosts[$1]=$!
}
# stop_hosts ID...
stop_hosts() {
    local id
    for id; do kill "${hosts[id]}"; done
    for id; do wait "${hosts[id]}" || fail "host $id ended with status $?"; done
}
# start_hosts PROGRAM [OPTION...]
start_hosts() {
    for id in 1 2 3 4; do start_host "$id" "$@"; done
    for id in 1 2 3 4; do await serves "$id"; done
    await has_leaders '[0-9]*'
}

# write HOST: writes new keys through one host. Each answer adds a line "STATUS SHARD URL VALUE" to a file.
write() {
    for ((batch = 1; ; ++batch)); do
        [ ! -e "$data/enough" ] || return 0
        ask "$1" "/keys/$1-$batch-[1-50]" -X PUT -d "value-$1-$batch" \
            -w "%{http_code} %header{shard} %{url} value-$1-$batch\n" >>"$data/answers.$1" || sleep 0.1
    done
}
start_writers() {
    writers=()
    for id in 1 2 3 4; do
        touch "$data/answers.$id"
        write "$id" &
        writers+=($!)
    done
}
stop_writers() {
    touch "$data/enough"
    wait "${writers[@]}"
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

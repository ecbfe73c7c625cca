# Sourced, after releases.sh, by tests that run three nodes of the example kv or sqlite.

command -v curl >/dev/null || skip "curl is not installed"

founders_option=--nodes   # of kv
nodes=()
work=$(mktemp -d)
trap 'kill -KILL "${nodes[@]}" 2>/dev/null || true; wait 2>/dev/null; rm -rf "$work"' EXIT
# As in tests/free_address.hpp: on 127.0.0.1, an outgoing connection could take the port of a node that is down.
host=127.$((($$ >> 16) + 1)).$((($$ >> 8) & 255)).$(($$ & 255))

fail() {
    echo "$*" >&2
    tail "$work"/*.log >&2
    exit 1
}

# start ID PROGRAM
start() {
    "$2" --dir "$work/$1" --id "$1" --host "$host" --port "1001$1" --log-bytes 16384 \
        "$founders_option" "$host:10001,$host:10002,$host:10003" >>"$work/$1.log" 2>&1 &
    nodes[$1]=$!
}
stop() {
    kill "${nodes[$1]}" && wait "${nodes[$1]}" || fail "node $1 has failed"
    unset "nodes[$1]"
}

# ask ID PATH [CURL_OPTION ...]: prints the body, a space and the status.
ask() { curl --silent --noproxy '*' --max-time 30 --write-out ' %{http_code}' "${@:3}" "$host:1001$1/$2" || true; }
# expect PATTERN ID PATH [CURL_OPTION ...]: asks until the answer matches.
expect() {
    local answer end=$((SECONDS + 60))
    until answer=$(ask "${@:2}") && [[ $answer =~ $1 ]]; do
        [ $SECONDS -lt $end ] || fail "node $2 answers \"$answer\" for ${*:3}"
        sleep 0.1
    done
}

#!/usr/bin/env bash
# Upgrades the example kv of a release node by node. The old sources come from the git history.
#   kv_upgrade.sh COMMIT NEW_PROGRAM BUILD_DIRECTORY COMPILER [OPTION ...]
set -euo pipefail
top=$(realpath "$(dirname "$0")/../..")
source "$top/tests/skip.sh"
commit=$1 new=$2 build=$3/$1 compiler=("${@:4}")
old=$build/lockstep-kv

command -v curl >/dev/null || skip "curl is not installed"
git -C "$top" cat-file -e "$commit^{commit}" 2>/dev/null || skip "this copy of the sources lacks the commit $commit"
if [ ! -x "$old" ]; then
    mkdir -p "$build"
    git -C "$top" archive "$commit" include examples/kv | tar -x -C "$build"
    "${compiler[@]}" -std=c++20 -I "$build/include" "$build/examples/kv/main.cpp" -o "$old" -pthread -lcrypto
fi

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
        --nodes "$host:10001,$host:10002,$host:10003" >>"$work/$1.log" 2>&1 &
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

# serve STAGE: each running node writes enough for a snapshot. Then each has the keys of all stages.
stages=()
serve() {
    local id stage
    for id in "${!nodes[@]}"; do expect ' 20[14]$' "$id" keys/filler -X PUT -d "$(printf '%020000d' 0)"; done
    expect ' 20[14]$' 2 "keys/$1" -X PUT -d "$1"
    stages+=("$1")
    for id in "${!nodes[@]}"; do
        for stage in "${stages[@]}"; do expect "^$stage 200$" "$id" "keys/$stage"; done
    done
    echo "$1: all nodes serve"
}
# replace ID PROGRAM STAGE
replace() {
    stop "$1"
    start "$1" "$2"
    serve "$3"
}

for id in 1 2 3; do start $id "$old"; done
serve three-old-nodes
expect 'log_base [1-9]' 1 status
replace 1 "$new" one-new-node
replace 1 "$old" that-upgrade-is-undone
replace 1 "$new" one-new-node-again
replace 2 "$new" two-new-nodes
[[ $(ask 1 keys/brief -X PUT -H 'TTL: 1') == *newer*' 503' ]] || fail "a key that expires is taken beside an old node"

stop 3
for round in 1 2 3; do serve "the-old-node-is-down-$round"; done
start 3 "$old"
serve the-old-node-is-back
expect 'installs [1-9]' 3 status

replace 3 "$new" three-new-nodes
expect ' 201$' 1 keys/long -X PUT -H 'TTL: 3600'
expect ' 201$' 1 keys/brief -X PUT -H 'TTL: 1'
expect ' 404$' 3 keys/brief
serve a-key-has-expired
replace 1 "$new" a-restart-in-the-new-version
expect ' 200$' 1 keys/long
for id in 1 2 3; do stop $id; done

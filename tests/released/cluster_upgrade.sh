#!/usr/bin/env bash
# Upgrades a lockstep::cluster of a release node by node, under load. The old headers come from the git history.
#   cluster_upgrade.sh COMMIT NEW_PROGRAM BUILD_DIRECTORY COMPILER [OPTION ...]
set -euo pipefail
source "$(dirname "$0")/releases.sh"
commit=$1 new=$2 build=$3/$1 compiler=("${@:4}")
old=$build/counting_node program=$top/tests/consumer/counting_node.cpp

need_commit released_cluster_upgrade "$commit"
if [ ! "$old" -nt "$program" ]; then
    extract "$commit" "$build" include
    "${compiler[@]}" -I "$build/include" "$program" -o "$old" -pthread -lcrypto
fi

nodes=()
work=$(mktemp -d)
trap 'kill -KILL "${nodes[@]}" 2>/dev/null || true; wait 2>/dev/null; rm -rf "$work"' EXIT
# As in tests/free_address.hpp: on 127.0.0.1, an outgoing connection could take the port of a node that is down.
addresses=("127.$((($$ >> 16) + 1)).$((($$ >> 8) & 255)).$(($$ & 255))":1000{1,2,3})

fail() {
    echo "$*" >&2
    tail "$work"/*.errors >&2
    exit 1
}

# start ID PROGRAM
start() {
    echo "0 0" >"$work/$1.progress"
    "$2" "$1" "$work/$1" "${addresses[@]}" >>"$work/$1.progress" 2>"$work/$1.errors" &
    nodes[$1]=$!
}
stop() {
    kill "${nodes[$1]}" && wait "${nodes[$1]}" || fail "node $1 has failed"
    unset "nodes[$1]"
}

answers_of() { tail -n 1 "$work/$1.progress" | cut -d ' ' -f 1; }
installs_of() { tail -n 1 "$work/$1.progress" | cut -d ' ' -f 2; }

# serve STAGE: waits until each running node has answered enough requests for several digests and snapshots.
serve() {
    local id goals=() end=$((SECONDS + 120))
    for id in "${!nodes[@]}"; do goals[id]=$(($(answers_of "$id") + 2000)); done
    for id in "${!nodes[@]}"; do
        while [ "$(answers_of "$id")" -lt "${goals[id]}" ]; do
            kill -0 "${nodes[id]}" && [ $SECONDS -lt $end ] || fail "$1: node $id does not serve"
            sleep 0.2
        done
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
serve "three old nodes"
replace 1 "$new" "one new node"
replace 2 "$new" "two new nodes"

stop 3
serve "the old node is down"
start 3 "$old"
serve "the old node is back"
[ "$(installs_of 3)" -gt 0 ] || fail "the old node has installed no snapshot of a new one"

replace 3 "$new" "three new nodes"
replace 1 "$new" "a restart of a new node"
for id in 1 2 3; do stop $id; done

#!/usr/bin/env bash
# Upgrades the example kv of a release node by node. The old sources come from the git history.
#   kv_upgrade.sh COMMIT NEW_PROGRAM BUILD_DIRECTORY COMPILER [OPTION ...]
set -euo pipefail
source "$(dirname "$0")/releases.sh"
commit=$1 new=$2 build=$3/$1 compiler=("${@:4}")
old=$build/lockstep-kv

need_commit released_kv_upgrade "$commit"
source "$top/tests/released/http_nodes.sh"
if [ ! -x "$old" ]; then
    extract "$commit" "$build" include examples/kv
    echo '#include <boost/json/src.hpp>' >"$build/json.cpp"
    "${compiler[@]}" -I "$build/include" "$build"/{examples/kv/main,json}.cpp -o "$old" -pthread -lssl -lcrypto
fi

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
replace 2 "$new" two-new-nodes
expect ' 201$' 3 keys/long -X PUT -H 'TTL: 3600'
expect ' 201$' 1 keys/brief -X PUT -H 'TTL: 1'
expect ' 404$' 3 keys/brief

stop 3
for round in 1 2 3; do serve "the-old-node-is-down-$round"; done
start 3 "$old"
serve the-old-node-is-back
expect 'installs [1-9]' 3 status

replace 3 "$new" three-new-nodes
replace 1 "$new" a-restart-of-a-new-node
expect ' 200$' 1 keys/long
for id in 1 2 3; do stop $id; done

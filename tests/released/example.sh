#!/usr/bin/env bash
# Builds an example of a release with that release's library, and lets it store data. The current example must open them.
#   example.sh kv|sqlite COMMIT CURRENT_PROGRAM BUILD_DIRECTORY [CMAKE_OPTION ...]
set -euo pipefail
source "$(dirname "$0")/releases.sh"
example=$1 commit=$2 current=$3 build=$4/$2 cmake_options=("${@:5}")
need_commit "released_example_$example" "$commit"
source "$top/tests/released/http_nodes.sh"
[ "$example" = kv ] || founders_option=--founders

# Each example has these functions. A repeated insert fails, unless the node remembers the first answer of the session.
#   prepare ID;  put ID KEY VALUE;  insert ID KEY VALUE SESSION;  has ID KEY VALUE
kv_prepare() { :; }
kv_put() { expect ' 20[14]$' "$1" "keys/$2" -X PUT -d "$3"; }
kv_insert() { expect ' 201$' "$1" "keys/$2" -X PUT -d "$3" -H 'If-None-Match: *' -H "Session: $4" -H 'Request: 1'; }
kv_has() { expect "^$3 200$" "$1" "keys/$2"; }

# execute ID SQL [MORE_JSON]
execute() { expect ' 200$' "$1" execute --json "{\"statements\": [\"$2\"]${3:-}}"; }
sqlite_prepare() { execute "$1" "CREATE TABLE IF NOT EXISTS pairs (key PRIMARY KEY, value)"; }
sqlite_put() { execute "$1" "REPLACE INTO pairs VALUES ('$2', '$3')"; }
sqlite_insert() { execute "$1" "INSERT INTO pairs VALUES ('$2', '$3')" ", \"session\": $4, \"request\": 1"; }
sqlite_has() { expect "\[\[\"$3\"]].* 200$" "$1" query --json "{\"sql\": \"SELECT value FROM pairs WHERE key = '$2'\"}"; }

# Writes enough to cut the logs of the running nodes.
fill_log() { for _ in {1..8}; do "${example}_put" 1 filler "$(printf '%020000d' 0)"; done; }

# store PROGRAM: leaves snapshots, a session, and log entries after the snapshots. Node 3 stops early and falls behind
# the logs. The others are killed.
store() {
    local id
    rm -rf "${work:?}"/{1,2,3}
    for id in 1 2 3; do start $id "$1"; done
    "${example}_prepare" 1
    expect '([0-9]+).* 20[01]$' 1 sessions --json '{}'
    session=${BASH_REMATCH[1]}
    "${example}_insert" 1 early in-a-snapshot "$session"
    "${example}_has" 3 early in-a-snapshot
    stop 3
    fill_log
    for id in 1 2; do expect 'log_base[": ]+[1-9]' $id status; done
    "${example}_put" 2 late in-the-log
    kill -KILL "${nodes[@]}"
    wait 2>/dev/null
}

# check_opens PROGRAM
check_opens() {
    local id
    for id in 1 2 3; do start $id "$1"; done
    for id in 1 2 3; do
        "${example}_has" $id early in-a-snapshot
        "${example}_has" $id late in-the-log
        "${example}_insert" $id early in-a-snapshot "$session"
    done
    expect 'installs[": ]+[1-9]' 3 status
    "${example}_put" 3 late changed
    for id in 1 2 3; do "${example}_has" $id late changed; done
    for id in 1 2 3; do stop $id; done
    echo "$1 opens the data of $commit"
}

extract "$commit" "$build/sources"
cmake -S "$top/tests/released/examples" -B "$build/released" -DRELEASE="$build/sources" "${cmake_options[@]}"
cmake --build "$build/released" --target "$example" --parallel 1
store "$build/released/$example"
check_opens "$current"

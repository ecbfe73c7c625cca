#!/usr/bin/env bash
# Checks that a key-value store written against a release builds with the current headers, and that a cluster of three
# keeps its data across a restart.
#   user_program.sh SOURCES PREFIX BUILD_DIRECTORY [CMAKE_OPTION ...]
set -euo pipefail
sources=$1 prefix=$2 build=$3
shift 3

released=${LOCKSTEP_RELEASED_DIR:-$sources/../shared/released}
programs=("$released"/*/kv)
if [ ! -d "${programs[0]}" ]; then
    echo "skipped: no program of a user in $released"
    exit 77
fi

nodes=()
end_nodes() {
    [ ${#nodes[@]} -eq 0 ] || kill "${nodes[@]}" 2>/dev/null || true
    wait
    nodes=()
}
trap end_nodes EXIT

# port: prints a free local TCP port.
port() { python3 -c 'import socket; s = socket.socket(); s.bind(("127.0.0.1", 0)); print(s.getsockname()[1])'; }

# ask PORT REQUEST: prints the answer; fails if it cannot connect.
ask() {
    local line
    exec 3<>"/dev/tcp/127.0.0.1/$1" || return 1
    echo "$2" >&3
    read -r -t 10 line <&3 || line="no answer"
    exec 3>&-
    echo "$line"
}

# expect PORT REQUEST ANSWER: repeats REQUEST until it gets ANSWER, and fails after 30 seconds.
expect() {
    local answer="" end=$((SECONDS + 30))
    while [ $SECONDS -lt $end ]; do
        answer=$(ask "$1" "$2" 2>/dev/null) || answer="nobody listens"
        [ "$answer" != "$3" ] || return 0
        read -r -t 0.1 <> <(:) || true
    done
    echo "$2: $answer, and not $3" >&2
    return 1
}

for program in "${programs[@]}"; do
    name=$(basename "$(dirname "$program")")
    cmake -S "$program" -B "$build/$name" -DCMAKE_PREFIX_PATH="$prefix" -DCMAKE_BUILD_TYPE=None "$@"
    cmake --build "$build/$name"
    state=$(mktemp -d "$build/state-XXXXXX")
    clients=("$(port)" "$(port)" "$(port)")
    members=("127.0.0.1:$(port)" "127.0.0.1:$(port)" "127.0.0.1:$(port)")
    start_nodes() {
        for id in 1 2 3; do
            "$build/$name/kv-server" $id "$state/$id" "${clients[id - 1]}" "${members[@]}" &
            nodes+=($!)
        done
    }
    start_nodes
    expect "${clients[0]}" "PUT key one" OK
    expect "${clients[1]}" "CAS key one two" OK
    expect "${clients[2]}" "GET key" "OK two"
    end_nodes
    start_nodes
    expect "${clients[2]}" "GET key" "OK two"
    expect "${clients[0]}" "CAS key two three" OK
    expect "${clients[1]}" "GET key" "OK three"
    end_nodes
    rm -r "$state"
    echo "the program of $name works"
done

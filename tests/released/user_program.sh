#!/usr/bin/env bash
# Opens the directories that a user's program wrote with a release. The program's sources lie beside the archives, and are
# ported to the current library when they need it. They are built with an installed copy.
#   user_program.sh kv_directories|ledger BUILD_DIRECTORY [CMAKE_OPTION ...]
set -euo pipefail
source "$(dirname "$0")/releases.sh"
check=$1 build=$2
cmake_options=("${@:3}")
need_releases "released_$check"
shopt -s nullglob

nodes=()
end_nodes() {
    [ ${#nodes[@]} -eq 0 ] || kill "${nodes[@]}" 2>/dev/null || true
    wait
    nodes=()
}
work=$(mktemp -d)
trap 'end_nodes; rm -rf "$work"' EXIT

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

# build_program SOURCES: builds a CMake project in $binaries.
build_program() {
    cmake -S "$1" -B "$binaries" "${cmake_options[@]}"
    cmake --build "$binaries"
}

# start_kv: starts three nodes of the key-value store on the directories n1 to n3 in $state.
start_kv() {
    local id members=("127.0.0.1:$(port)" "127.0.0.1:$(port)" "127.0.0.1:$(port)")
    clients=("$(port)" "$(port)" "$(port)")
    for id in 1 2 3; do
        "$binaries/kv-server" $id "$state/n$id" "${clients[id - 1]}" "${members[@]}" &
        nodes+=($!)
    done
}

# The key-value store finds all data in the directories that it wrote with a release. kv-directories.md, beside the
# archive, gives the program and the answers. Unpacked directories are copies, so the program must set state_moved.
check_kv_directories() {
    local client sources=$binaries/sources
    mkdir -p "$sources"
    cp --no-preserve=mode "$released"/bb7092d/kv/* "$sources"
    sed -i 's/options.directory = argv\[2\];/& options.state_moved = true;/' "$sources/server.cpp"
    build_program "$sources"
    tar -xJf "$1" -C "$state"
    start_kv
    for client in "${clients[@]}"; do
        expect "$client" "GET a" "OK 1x"
        expect "$client" "GET b" "OK 20"
        expect "$client" "GET c" "OK 3"
        expect "$client" "GET k1099" "OK v1099"
        expect "$client" "GET late" "OK 1"
        expect "$client" SIZE "OK 1104"
    done
    expect "${clients[1]}" "PUT late 2" OK
    expect "${clients[2]}" "GET late" "OK 2"
    end_nodes
}

# The program checks the balances, a session and the members of a lockstep::cluster.
check_ledger() {
    build_program "$1"
    tar -xJf "$1-directories.tar.xz" -C "$state"
    "$binaries/ledger" check "$state"
}

case $check in
    ledger) name=$check ;;
    kv_directories) name=kv-directories.tar.xz ;;
    *) echo "unknown check: $check" >&2; exit 2 ;;
esac
inputs=("$released"/*/"$name" "$released_library"/*/"$name")
[ ${#inputs[@]} -gt 0 ] || leave_out "released_$check" "needs $name of a release in $released or $released_library"

for input in "${inputs[@]}"; do
    release=$(basename "$(dirname "$input")")
    binaries=$build/$release state=$work/$release
    mkdir "$state"
    "check_$check" "$input"
    echo "$name of $release works"
done

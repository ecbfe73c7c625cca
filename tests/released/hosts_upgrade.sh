#!/usr/bin/env bash
# Upgrades the hosts of the example sharded_kv one by one, while clients write. The old sources come from the git history.
#   hosts_upgrade.sh COMMIT NEW_PROGRAM BUILD_DIRECTORY COMPILER [OPTION ...]
set -euo pipefail
source "$(dirname "$0")/releases.sh"
commit=$1 new=$2 build=$3/$1
compile=("${@:4}" -std=c++20 "$build/examples/sharded_kv/main.cpp")
old=$build/lockstep-sharded-kv

need_commit released_hosts_upgrade "$commit"
command -v curl >/dev/null || skip "curl is not installed"
extract "$commit" "$build" include examples/kv examples/sharded_kv
[ -x "$old" ] || "${compile[@]}" -I "$build/include" -o "$old" -pthread -lcrypto
"${compile[@]}" -I "$top/include" -fsyntax-only
echo "the example of $commit compiles with the current headers"

source "$top/examples/sharded_kv/hosts.sh"

shards_written_since() { diff "$1" <(written) | grep '^> ' | cut -d ' ' -f 3 | sort -u | wc -l; }
have_all_shards_written() { [ "$(shards_written_since "$data/before")" = 64 ]; }
await_all_shards() {
    written >"$data/before" || true
    await have_all_shards_written
}
crash_host() {
    kill -KILL "${hosts[$1]}"
    wait "${hosts[$1]}" 2>/dev/null || true
}

start_hosts "$old" --found
start_writers
await_all_shards
for host in 1 2 3 4; do
    if ((host % 2 == 1)); then stop_hosts $host; else crash_host $host; fi
    await_all_shards   # with host 2 or 3 down, some majorities need an old and a new host
    start_host $host "$new"
    await serves $host
    await_all_shards
    echo "host $host is upgraded, after $(written | wc -l) answered writes"
done
stop_writers
check 1

stop_hosts 1 2 3 4
start_hosts "$new"
check 3
echo "all $(written | wc -l) answered writes are there, also after a restart"

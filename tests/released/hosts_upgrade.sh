#!/usr/bin/env bash
# Upgrades the hosts of the example sharded_kv while clients write. The old sources come from the git history.
#   hosts_upgrade.sh one_by_one|at_once COMMIT NEW_PROGRAM BUILD_DIRECTORY COMPILER [OPTION ...]
set -euo pipefail
source "$(dirname "$0")/releases.sh"
way=$1 commit=$2 new=$3 build=$4/$2 compiler=("${@:5}")
old=$build/lockstep-sharded-kv

need_commit "released_hosts_$way" "$commit"
command -v curl >/dev/null || skip "curl is not installed"
extract "$commit" "$build" include examples/kv examples/sharded_kv
[ -x "$old" ] || "${compiler[@]}" -I "$build/include" "$build/examples/sharded_kv/main.cpp" -o "$old" -pthread -lcrypto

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
# Odd hosts stop cleanly, and even ones crash.
end_host() { if (($1 % 2 == 1)); then stop_hosts "$1"; else crash_host "$1"; fi; }

upgrade_one_by_one() {
    local host
    for host in 1 2 3 4; do
        end_host $host
        await_all_shards   # with host 2 or 3 down, some majorities need an old and a new host
        start_host $host "$new"
        await serves $host
        await_all_shards
        echo "host $host is upgraded, after $(written | wc -l) answered writes"
    done
}
upgrade_at_once() {
    local host
    for host in 1 2 3 4; do end_host $host; done
    start_hosts "$new"
    await_all_shards
}

start_hosts "$old" --found
start_writers
await_all_shards
"upgrade_$way"
stop_writers
check 1

stop_hosts 1 2 3 4
start_hosts "$new"
check 3
echo "all $(written | wc -l) answered writes are there, also after a restart"

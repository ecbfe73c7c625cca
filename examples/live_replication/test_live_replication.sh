#!/usr/bin/env bash
# Checks the README's promises on three running nodes. Prints one line per check, and fails if any check fails.
#
#   test_live_replication.sh [--short | --large] [CHECK...]     runs the checks, or those named
#
# --short is the default. --large adds checks of huge files, and two of transfers that need a quiet machine.
#
# The test nodes have their own data and ports, so the demonstration may run at the same time. They are stopped at the
# end, and their data is removed unless a check failed.
set -uo pipefail
export LC_ALL=C
here=$(dirname "$(readlink -f "$0")")
: "${LOCKSTEP_DEMO_DATA:=$here/../../data/test}" "${LOCKSTEP_DEMO_RAFT_PORT:=8010}" "${LOCKSTEP_DEMO_ADMIN_PORT:=9010}"
mkdir -p "$LOCKSTEP_DEMO_DATA/run" || exit 1
LOCKSTEP_DEMO_DATA=$(readlink -f "$LOCKSTEP_DEMO_DATA")
source "$here/demo.sh"

n1=$(node_dir 1) n2=$(node_dir 2) n3=$(node_dir 3)
work=$data/run/work

source "$here/checks/helpers.sh"
source "$here/checks/files.sh"
source "$here/checks/traffic.sh"
source "$here/checks/concurrency.sh"
source "$here/checks/failures.sh"
source "$here/checks/large_files.sh"

# The checks share one cluster and run in this order.
checks=(
    seed_create_append_second_file binary_empty_and_3_MiB_files odd_names a_thousand_files_of_4_KiB
    empty_directories_and_links deletes renames_send_no_content edits_on_each_node two_edits_at_once_both_survive
    saving_twice_in_a_row_makes_no_conflict a_reader_never_sees_a_file_missing_or_partial permissions_and_times
    chmod_and_touch_send_no_content what_is_not_replicated_is_named cp_and_tar_into_the_directory
    git_clone_and_fsck_on_another_node an_idle_cluster_stays_still editing_while_the_leader_is_killed
    restart_of_the_killed_node edits_made_while_a_node_was_down edits_made_while_there_was_no_majority
    a_root_that_vanishes_deletes_nothing a_renamed_directory_of_a_thousand_files_is_one_command
    a_node_away_is_caught_up_by_a_snapshot a_256_MiB_file_sends_what_changed
)
transfer_checks=(small_edits_flow_during_a_large_transfer kill_each_node_during_a_large_transfer)
large_checks=(a_2_GiB_file_sends_what_changed a_4_GiB_file_passes_in_little_memory)
# Disk space that a check needs, in GiB: directory, chunk store and staging of three nodes.
declare -A space_needed=([a_2_GiB_file_sends_what_changed]=28 [a_4_GiB_file_passes_in_little_memory]=40)
case ${1:-} in
    --short) shift ;;
    --large) shift; checks+=("${transfer_checks[@]}" "${large_checks[@]}") ;;
esac
[ $# -eq 0 ] || checks=("$@")

stop_all() {
    trap - EXIT
    trap '' INT TERM
    local id pid
    for id in "${nodes[@]}"; do
        ! pid=$(running_pid "$id") || kill -CONT "$pid" 2>/dev/null
        stop_node "$id"
    done
}

# Removes only files that this script makes.
remove_data() {
    chmod -R u+rwX "$n1" "$n2" "$n3" 2>/dev/null
    rm -rf -- "$n1" "$n2" "$n3" "$n2.away" "$data"/state[123] "$data/run"
    rmdir -- "$data" 2>/dev/null
}

# Prints the state of each node and the last lines of its log.
how_the_nodes_are() {
    local id
    for id in "${nodes[@]}"; do
        echo "       node $id: $(status_of "$id" state)"
        tail -n 3 "$(log_file "$id")" | sed "s/^/       node $id: /"
    done
}

# Runs a check in a subshell that ends at the first failing command. Prints its output only if it fails.
run_check() {
    local began=$SECONDS output code space
    space=$(($(df --output=avail -B 1M "$data" | tail -n 1) / 1024))
    if [ "$space" -lt "${space_needed[$1]:-0}" ]; then
        echo "skip ${1//_/ }: it needs ${space_needed[$1]} GiB of disk space, but only $space GiB are free"
        skipped=$((skipped + 1))
        return
    fi
    rm -f "$work/notes"
    output=$(set -e; "$1" 2>&1)
    code=$?
    if [ "$code" = 0 ]; then
        echo "ok   ${1//_/ } ($((SECONDS - began)) s)"
        [ ! -e "$work/notes" ] || sed 's/^/       /' "$work/notes"
    else
        echo "FAIL ${1//_/ } ($((SECONDS - began)) s)"
        printf '%s\n' "$output" | sed 's/^/       /' | head -n 20
        how_the_nodes_are
        failed=$((failed + 1))
        # The next check needs all nodes.
        for id in "${nodes[@]}"; do running_pid "$id" >/dev/null || start_node "$id"; done
    fi
}

for id in "${nodes[@]}"; do
    ! running_pid "$id" >/dev/null || { echo "this test is already running in $data" >&2; exit 1; }
done
remove_data
mkdir -p "$data/run"
source "$top/tests/packages.sh"
source "$top/tests/skip.sh"
ensure_commands git tar diff=diffutils find=findutils perl=perl-base || exit 1
build_program || exit 1
mkdir -p "$work"
trap stop_all EXIT
trap 'exit 130' INT TERM

failed=0 skipped=0
for id in "${nodes[@]}"; do start_node "$id"; done
if ! wait_until 30 all_ready; then
    echo "FAIL three nodes start and elect a leader"
    how_the_nodes_are
    exit 1
fi
echo "ok   three nodes start and elect a leader"
for one in "${checks[@]}"; do run_check "$one"; done
stop_all
if [ "$failed" = 0 ]; then
    remove_data
    [ "$skipped" = 0 ] || skip "$skipped of ${#checks[@]} checks; the others passed"
    echo "all ${#checks[@]} checks passed"
else
    echo "$failed of ${#checks[@]} checks failed; the data and the nodes' logs are in $data"
    exit 1
fi

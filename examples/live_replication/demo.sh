# Settings and functions shared by the scripts in this directory: data locations, and starting and stopping nodes.
#
# Environment variables:
#   LOCKSTEP_DEMO_DATA        directory for the nodes' data (default: data)
#   LOCKSTEP_DEMO_RAFT_PORT   node N listens for other nodes on this port plus N (default: 8000)
#   LOCKSTEP_DEMO_ADMIN_PORT  node N listens for `lockstep status` on this port plus N (default: 9000)
#   LOCKSTEP_DEMO_PROGRAM     a built program to use (default: build/default/lockstep, which is built first)

top=$(dirname "$(readlink -f "${BASH_SOURCE[0]}")")/../..
top=$(readlink -f "$top")
data=${LOCKSTEP_DEMO_DATA:-$top/data}
lockstep=${LOCKSTEP_DEMO_PROGRAM:-$top/build/default/lockstep}
nodes=(1 2 3)

raft_port() { echo $((${LOCKSTEP_DEMO_RAFT_PORT:-8000} + $1)); }
admin_port() { echo $((${LOCKSTEP_DEMO_ADMIN_PORT:-9000} + $1)); }
node_dir() { echo "$data/node$1"; }
state_dir() { echo "$data/state$1"; }
pid_file() { echo "$data/run/node$1.pid"; }
log_file() { echo "$data/run/node$1.log"; }

# Installs the packages that building needs, and builds the program.
build_program() {
    [ -z "${LOCKSTEP_DEMO_PROGRAM:-}" ] || return 0
    source "$top/tests/build.sh"
    build_targets "the program lockstep" lockstep_main
}

# Prints the process id of a node. Fails if the pid file is missing, or if the id no longer belongs to that node.
running_pid() {
    local pid
    pid=$(cat "$(pid_file "$1")" 2>/dev/null) || return 1
    [[ $pid =~ ^[0-9]+$ ]] && [ -r "/proc/$pid/cmdline" ] || return 1
    local line
    line=$(tr '\0' '\n' <"/proc/$pid/cmdline" 2>/dev/null)
    grep -qx -- "$(node_dir "$1")" <<<"$line" && grep -qx run <<<"$line" || return 1
    echo "$pid"
}

# Succeeds for a node that was first started without --state.
has_state_inside() {
    local inside
    inside=$(node_dir "$1")/.lockstep
    [ ! -e "$(state_dir "$1")" ] && { [ -e "$inside/identity" ] || [ -e "$inside/rescued" ]; }
}

start_node() {
    local id=$1 other arguments
    [ -e "$(node_dir "$id")" ] || rm -rf -- "$(state_dir "$id")"   # a new directory gets a new state
    mkdir -p "$(node_dir "$id")" "$data/run"
    arguments=(run --id "$id" --dir "$(node_dir "$id")"
        --listen "127.0.0.1:$(raft_port "$id")" --admin "127.0.0.1:$(admin_port "$id")")
    has_state_inside "$id" || arguments+=(--state "$(state_dir "$id")")
    for other in "${nodes[@]}"; do
        [ "$other" = "$id" ] || arguments+=(--peer "$other=127.0.0.1:$(raft_port "$other")")
    done
    "$lockstep" "${arguments[@]}" "${@:2}" >>"$(log_file "$id")" 2>&1 &
    echo $! >"$(pid_file "$id")"
    disown $!   # keeps the shell from printing a message when the node is killed
}

# Stops a node if it runs, and waits until it has ended.
stop_node() {
    local pid signal=${2:-TERM}
    if pid=$(running_pid "$1") && kill "-$signal" "$pid" 2>/dev/null; then
        while is_alive "$pid"; do pause 0.05; done
    fi
    rm -f "$(pid_file "$1")"
}

# Succeeds while a process still has its ports. A killed process keeps them until its last thread has ended, which may
# have to wait for the disk.
is_alive() {
    local name=${lockstep##*/} states
    [ "$(cat "/proc/$1/comm" 2>/dev/null)" = "${name:0:15}" ] || return 1
    states=$(cat "/proc/$1/task/"*/status 2>/dev/null)   # fails if one thread just exited; others may still run
    grep -q '^State:[[:space:]]*[^ZX[:space:]]' <<<"$states"
}

# Prints a field or counter of a node's status; nothing if the node does not answer.
status_of() {
    "$lockstep" status --verbose --admin "127.0.0.1:$(admin_port "$1")" 2>/dev/null |
        awk -v key="$2" '$1 == key { print $2 } $1 == "counter" && $2 == key { print $3 }' || true
}

# Prints the id of the leader; nothing if there is none.
leader() {
    local id found
    for id in "${nodes[@]}"; do
        found=$(status_of "$id" leader)
        [ -n "$found" ] && [ "$found" != 0 ] && { echo "$found"; return; }
    done
}

pause() { read -rt "$1" <> <(:) || true; }

# wait_until SECONDS COMMAND...: runs the command until it succeeds, and fails after SECONDS.
wait_until() {
    local deadline=$((SECONDS + $1)) limit=$1
    shift
    until "$@" >/dev/null 2>&1; do
        [ "$SECONDS" -lt "$deadline" ] || { echo "still failing after $limit s: $*"; return 1; }
        pause 0.2
    done
}

all_ready() {
    local id
    for id in "${nodes[@]}"; do [ "$(status_of "$id" state)" = ready ] || return 1; done
    [ -n "$(leader)" ]
}

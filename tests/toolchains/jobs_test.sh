#!/usr/bin/env bash
# jobs_test.sh CMAKE: checks the number of jobs on machines whose /proc, /sys and nproc are made up.
set -euo pipefail
cmake=$1 script=$(dirname "$(readlink -f "$0")")/../jobs.cmake
root=$(mktemp -d)
trap 'rm -rf "$root"' EXIT
unset LOCKSTEP_JOBS

put() { printf '%s\n' "${@:2}" | install -D /dev/stdin "$root/$1"; }

# machine CORES FREE_GIB [LINE_OF_CGROUP...]
machine() {
    rm -rf "${root:?}"/*
    put bin/nproc '#!/bin/sh' "echo $1"
    put proc/meminfo 'MemFree: 1000 kB' "MemAvailable:   $(($2 << 20)) kB"
    put proc/self/cgroup "${@:3}"
}

# expect JOBS CASE [CMAKE_OPTION]
expect() {
    local jobs
    jobs=$(PATH=$root/bin:$PATH "$cmake" -Dsystem_root="$root" "${@:3}" -P "$script")
    [ "$jobs" = "$1" ] || { echo "$2: $jobs jobs, expected $1"; exit 1; }
}

machine 16 64
expect 16 "many cores"
LOCKSTEP_JOBS=3 expect 3 "the user's choice"
machine 16 8
expect 3 "little memory"
expect 1 "joined sources" -DLOCKSTEP_JOIN_SOURCES=ON
machine 16 1
expect 1 "too little memory"

machine 16 64 0::/pod/container
put sys/fs/cgroup/pod/container/memory.max max
put sys/fs/cgroup/pod/container/cpu.max 'max 100000'
expect 16 "a container without limits"
put sys/fs/cgroup/pod/container/cpu.max '550000 100000'
expect 6 "a container's share of the cores"
put sys/fs/cgroup/pod/memory.max $((12 << 30))
put sys/fs/cgroup/pod/memory.stat "anon $((4 << 30))" "file $((7 << 30))"
expect 3 "a parent's memory, partly used"

machine 16 64 4:memory:/docker/1 3:cpu,cpuacct:/docker/1   # such a container has its own group at the top
put sys/fs/cgroup/memory/memory.limit_in_bytes 9223372036854771712
put sys/fs/cgroup/cpu,cpuacct/cpu.cfs_period_us 100000
put sys/fs/cgroup/cpu,cpuacct/cpu.cfs_quota_us -1
expect 16 "version 1 without limits"
put sys/fs/cgroup/cpu,cpuacct/cpu.cfs_quota_us 300000
expect 3 "the cores in version 1"
put sys/fs/cgroup/memory/memory.limit_in_bytes $((4 << 30))
expect 1 "the memory in version 1"

#!/usr/bin/env bash
# Fails if the directory of releases holds anything that no test uses, or if a release lacks its program.
set -euo pipefail
source "$(dirname "$0")/releases.sh"
need_releases released_contents

status=0
complain() { echo "$1" >&2; status=1; }

# is_used RELEASE PATH: whether a test uses this path of a release.
is_used() {
    case $2 in
        lockstep | state.tar.xz | moved-state.tar.xz) ;;                         # *_test.cpp
        kv | kv/CMakeLists.txt | kv/kv.hpp | kv/server.cpp) ;;                   # user_program.sh kv_directories
        embed | embed/CMakeLists.txt | embed/main.cpp) ;;                        # no test needs it: it may be deleted
        kv-directories.tar.xz | kv-directories.md) [ "$1" = deb6be92 ] ;;        # user_program.sh knows these answers
        ledger | ledger/CMakeLists.txt | ledger/main.cpp) ;;                     # user_program.sh ledger
        ledger-directories.tar.xz) ;;                                            # user_program.sh ledger
        *) false ;;
    esac
}

# check_files DIRECTORY
check_files() {
    local path
    while IFS= read -r -d '' path; do
        is_used "${1##*/}" "$path" || complain "$1/$path is used by no test: add one to tests/released"
    done < <(find -L "$1" -mindepth 1 -printf '%P\0')
}

# check_release DIRECTORY
check_release() {
    local states=("$1"/*state.tar.xz)
    [ -x "$1/lockstep" ] || complain "$1 has no program lockstep"
    [ ${#states[@]} -le 1 ] || complain "$1 has both state.tar.xz and moved-state.tar.xz"
    [ ${#states[@]} -gt 0 ] || without_state+=("${1##*/}")
    check_files "$1"
}

shopt -s dotglob nullglob
releases=() without_state=()
for item in "$released"/*; do
    name=${item##*/}
    if [ -d "$item" ]; then
        releases+=("$name")
        check_release "$item"
    elif [ "$name" != make-state ] && [ "$name" != open-state ]; then   # tools that make and open the archives by hand
        complain "$item belongs to no release"
    fi
done
for item in "$released_library"/*; do check_files "$item"; done
[ $status -eq 0 ] || exit 1
[ ${#without_state[@]} -eq 0 ] || leave_out released_contents "needs the archived state of ${without_state[*]}"
echo "the tests use every file of ${releases[*]}"

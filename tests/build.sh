# Sourced by scripts: configures and builds the preset `default` (docs/building.md). All messages go to standard error.

source_dir=$(readlink -f "$(dirname "${BASH_SOURCE[0]}")/..")
build_dir=$source_dir/build/default
source "$source_dir/tests/packages.sh"

# cached VARIABLE: prints its value in CMake's cache.
cached() { sed -n "s/^$1:[A-Z]*=//p" "$build_dir/CMakeCache.txt" 2>/dev/null || true; }

# Prints the number of compilers that may run at once.
build_jobs() { cmake -DLOCKSTEP_JOIN_SOURCES="$(cached LOCKSTEP_JOIN_SOURCES)" -P "$source_dir/tests/jobs.cmake"; }

check_environment() {
    if [ -n "${LOCKSTEP_JOBS:-}" ] && ! [[ $LOCKSTEP_JOBS =~ ^[1-9][0-9]{0,3}$ ]]; then
        echo "LOCKSTEP_JOBS=$LOCKSTEP_JOBS: expected a number from 1 to 9999" >&2
        return 2
    fi
    if [ -n "${CXX:-}" ] && ! has_command "$CXX" && ! has_command "${CXX%% *}"; then
        echo "CXX=$CXX: no such compiler" >&2
        return 2
    fi
}

# CMake reads CXX and CMAKE_PREFIX_PATH only for a new cache. It also refuses the cache of a checkout that has moved.
cache_is_usable() {
    [ -e "$build_dir/build.ninja" ] && [ "$(cached CMAKE_HOME_DIRECTORY)" -ef "$source_dir" ] &&
        [[ -z ${CXX:-} || $CXX == "$(cached LOCKSTEP_FIRST_CXX)" ]] &&
        [[ -z ${CMAKE_PREFIX_PATH:-} || $CMAKE_PREFIX_PATH == "$(cached LOCKSTEP_FIRST_PREFIX_PATH)" ]]
}

# configure_build [CMAKE_OPTION...]: installs the dependencies only if CMake fails without them.
configure_build() {
    check_environment || return
    local configure=(cmake -S "$source_dir" --preset default "$@")
    if cache_is_usable; then
        "${configure[@]}" >/dev/null && return
        echo "CMake failed. If the installed packages have changed, remove $build_dir and start again." >&2
        return 1
    fi
    mkdir -p "$build_dir" && rm -f "$build_dir/build.ninja" || return
    "${configure[@]}" --fresh >"$build_dir/configure.log" 2>&1 && return
    echo "CMake cannot configure the build yet; $build_dir/configure.log says why." >&2
    install_dependencies && hash -r && "${configure[@]}" --fresh >/dev/null
}

# build_targets DESCRIPTION TARGET...: scripts in two terminals take turns.
build_targets() (
    mkdir -p "$build_dir" && exec {lock}<"$build_dir" || exit
    flock --nonblock "$lock" || { echo "Waiting for another build in $build_dir."; flock "$lock"; }
    configure_build && jobs=$(build_jobs) || exit
    echo "Building $1 (compiler: $(cached CMAKE_CXX_COMPILER), jobs: $jobs). The first build takes several minutes."
    cmake --build "$build_dir" --parallel "$jobs" --target "${@:2}" {lock}<&-
) >&2

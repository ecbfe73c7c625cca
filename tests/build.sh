# Sourced by scripts: configures and builds the preset `default` (docs/internals/building.md). All messages go to standard error.

source_dir=$(readlink -f "$(dirname "${BASH_SOURCE[0]}")/..")
build_dir=$source_dir/build/default
source "$source_dir/tests/packages.sh"

# cached VARIABLE: prints its value in CMake's cache.
cached() { sed -n "s/^$1:[A-Z]*=//p" "$build_dir/CMakeCache.txt" 2>/dev/null || true; }

# Prints the number of compilers that may run at once.
build_jobs() { cmake -DLOCKSTEP_JOIN_SOURCES="$(cached LOCKSTEP_JOIN_SOURCES)" -P "$source_dir/tests/jobs.cmake"; }

links_a_program() {
    local compiler=("$CXX")
    has_command "$CXX" || read -ra compiler <<<"$CXX"   # with a launcher or flags
    "${compiler[@]}" -std=c++23 -x c++ - -o /dev/null <<<'int main() { throw 0; }' 2>/dev/null
}

check_environment() {
    if [ -n "${LOCKSTEP_JOBS:-}" ] && ! [[ $LOCKSTEP_JOBS =~ ^[1-9][0-9]{0,3}$ ]]; then
        echo "LOCKSTEP_JOBS=$LOCKSTEP_JOBS: expected a number from 1 to 9999" >&2
        return 2
    fi
    # A typing error, or a C compiler, must not look like a missing package.
    if [ -n "${CXX:-}" ] && ! links_a_program; then
        echo "CXX=$CXX: cannot build a C++23 program" >&2
        return 2
    fi
}

# Exports CXX and CMAKE_PREFIX_PATH. Each keeps its value from the last build, unless the user has set it.
# The prefixes become absolute, and gain the conda environment that the user builds with.
choose_toolchain() {
    local prefix prefixes path=
    export CXX=${CXX:-$(cached LOCKSTEP_FIRST_CXX)}
    IFS=: read -ra prefixes <<<"${CMAKE_PREFIX_PATH:-$(cached LOCKSTEP_FIRST_PREFIX_PATH)}:$(conda_environment)"
    for prefix in "${prefixes[@]}"; do
        [ -n "$prefix" ] || continue
        [ -d "$prefix" ] || { echo "CMAKE_PREFIX_PATH: ignoring $prefix, which is not a directory" >&2; continue; }
        prefix=$(readlink -f "$prefix")
        [[ $path: == *":$prefix:"* ]] || path+=:$prefix
    done
    export CMAKE_PREFIX_PATH=${path#:}
}

# CMake chooses the compiler and the libraries only for a new cache. It also refuses the cache of a checkout that has moved.
cache_is_usable() {
    [ "$(cached CMAKE_HOME_DIRECTORY)" -ef "$source_dir" ] && [ "$CXX" = "$(cached LOCKSTEP_FIRST_CXX)" ] &&
        [ "$CMAKE_PREFIX_PATH" = "$(cached LOCKSTEP_FIRST_PREFIX_PATH)" ]
}

# configure_build [CMAKE_OPTION...]: installs the dependencies only if CMake fails without them.
configure_build() {
    local configure=(cmake -S "$source_dir" --preset default "$@")
    check_environment || return
    [ -e "$build_dir/build.ninja" ] || rm -f "$build_dir/CMakeCache.txt"   # of a failed attempt
    choose_toolchain
    if cache_is_usable; then
        "${configure[@]}" >/dev/null && return
        echo "CMake failed. If the installed packages have changed, remove $build_dir and start again." >&2
        return 1
    fi
    if [ -e "$build_dir/build.ninja" ]; then
        echo "The compiler, the prefixes or the checkout's path have changed. Starting with a new CMake cache." >&2
        rm "$build_dir/build.ninja" || return
    fi
    has_command cmake && "${configure[@]}" --fresh >/dev/null && return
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

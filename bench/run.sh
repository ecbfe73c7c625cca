#!/usr/bin/env bash
# Sets up, builds and runs the latency benchmark, and optionally the comparison with peers (README.md in this directory).
set -euo pipefail
here=$(dirname "$(readlink -f "$0")")
# shellcheck source=tests/build.sh
source "$here/../tests/build.sh"

usage() {
    cat <<'END'
Usage: bench/run.sh [OPTION...]
Builds the latency benchmark, measures commits and files on three nodes for about two minutes, and writes a plot.

  --peers          then compare with libraft, etcd, lsyncd and Syncthing, for about half an hour more.
                   Installs them on Debian and Ubuntu, and starts no service
  --directory DIR  a directory on the disk to measure (default: build/default/bench)
  --svg FILE       the plot (default: build/default/bench/latency.svg)
  --only NAMES     commits, files, tls, state, or cases such as commit/1, with commas
                   (default: commits, single files of up to 16 MiB, and saves beside a tree)
  --quick          take fewer and smaller samples: a smoke test, not a measurement
  --json           print JSON, as described in bench/README.md

The options of Google Benchmark work too, such as --benchmark_list_tests, --benchmark_filter=REGEX,
--benchmark_repetitions=N, --benchmark_format=json and --benchmark_out=FILE.
END
}

say() { echo "$*" >&2; }

refuse() {
    say "bench/run.sh: $*"
    exit 2
}

# Installing etcd-server would start and enable a service. So this only unpacks the package, in the build directory.
unpack_etcd() {
    local place=$output/etcd
    PATH=$PATH:$place/usr/bin
    if command -v etcd >/dev/null; then return; fi
    command -v apt-get >/dev/null || return
    say "Unpacking etcd-server in $place."
    mkdir -p "$place"
    (cd "$place" && apt-get download -qq etcd-server && dpkg-deb --extract etcd-server_*.deb . && rm etcd-server_*.deb)
}

# Debian has only Syncthing 1, which waits much longer before it sends a change.
install_syncthing() {
    local place=$source_dir/build/syncthing
    if ensure_conda "$place" syncthing=2; then
        PATH=$place/bin:$PATH
    else
        say "Going on with the system's Syncthing."
        ensure_commands syncthing
    fi
}

install_peers() {
    ensure_commands python3
    ensure_packages libraft-dev libuv1-dev gcc libc6-dev || say "Going on without libraft."
    ensure_commands lsyncd rsync || say "Going on without lsyncd."
    install_syncthing || say "Going on without Syncthing."
    unpack_etcd || say "Going on without etcd. To include it, put the program etcd on the PATH."
} >&2

compare() {
    say "Comparing with the peers. This takes about half an hour, with the default options."
    python3 -B "$here/compare" --lockstep "$build_dir/lockstep" --latency "$output/replication_latency" \
        --directory "$directory" --rows commit,load,reads,failover,frozen,small,saves,large,beside,tree \
        --headline-svg "$output/peers.svg" "${compare_options[@]}"
    say "The plot of the comparison is in $output/peers.svg"
}

output=$build_dir/bench
directory=$output # not /tmp, which is a tmpfs on many systems
plot=$output/latency.svg
only=
default_cases=commits,file/1KiB,file/64KiB,file/16MiB,file/beside-tree # the other files can take minutes
options=() compare_options=()
with_peers=false lists_only=false
compare_fd=1 # 2 if the standard output is meant for a program

while [ $# -gt 0 ]; do
    option=$1
    shift
    case $option in
        --directory | --svg | --only)
            [ $# -gt 0 ] || refuse "$option needs a value"
            option+="=$1"
            shift
            ;;
    esac
    case $option in
        -h | --help)
            usage
            exit
            ;;
        --directory=*)
            directory=${option#*=}
            [[ -d $directory && -w $directory ]] || refuse "--directory $directory: want a writable directory"
            ;;
        --svg=*)
            plot=${option#*=}
            [[ -n $plot && ! -d $plot && -w $(dirname -- "$plot") ]] || refuse "--svg $plot: cannot be written"
            ;;
        --only=*) only=${option#*=} ;;
        --peers) with_peers=true ;;
        --quick) options+=("$option") compare_options=(--turns 1 --failovers 1 --seconds 0.5 --large 4M --saves 5 --tree "$here") ;;
        --json | --benchmark_format=*) options+=("$option") compare_fd=2 ;;
        --benchmark_list_tests | --benchmark_list_tests=true) options+=("$option") default_cases=commits,files lists_only=true ;;
        --benchmark_filter=*) options+=("$option") default_cases=commits,files ;;
        --benchmark_*) options+=("$option") ;;
        *) refuse "unknown option $option; see --help" ;;
    esac
done

if $with_peers; then
    install_peers
    build_targets "the latency benchmark and the program lockstep" bench_replication_latency lockstep_main
else
    build_targets "the latency benchmark" bench_replication_latency
fi

latency=("$output/replication_latency" --directory "$directory" --only "${only:-$default_cases}" "${options[@]}")
if $lists_only; then exec "${latency[@]}"; fi
say "Measuring. With the default options, this takes about two minutes."
"${latency[@]}" --svg "$plot"
say "The plot is in $plot"
if $with_peers; then compare >&"$compare_fd"; fi

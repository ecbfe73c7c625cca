#!/usr/bin/env bash
# sim/coverage.sh [SEEDS]: measures which lines and branches of include/ the seeds of `lockstep-sim all` reach.
# The default is 0..999. Needs the packages clang-22, llvm-22 and libclang-rt-22-dev. See docs/internals/simulator.md.
set -euo pipefail
cd "$(dirname "$(readlink -f "$0")")/.."
seeds=${1:-0..999}
jobs=${LOCKSTEP_JOBS:-$(nproc)}
simulator=build/coverage/lockstep-sim
out=build/coverage/report

usage="usage: sim/coverage.sh [FIRST..LAST]; shows the code that these seeds of \`all\` reach (default: 0..999)"
case ${1:-} in -h | --help) echo "$usage"; exit ;; esac
[[ $# -le 1 && $seeds =~ ^([0-9]{1,9})\.\.([0-9]{1,9})$ ]] && [ "${BASH_REMATCH[1]}" -le "${BASH_REMATCH[2]}" ] ||
    { echo "$usage" >&2; exit 2; }
hash clang++-22 llvm-cov-22 llvm-profdata-22 || { echo "Install clang-22, llvm-22 and libclang-rt-22-dev." >&2; exit 2; }
cmake --preset coverage >/dev/null
cmake --build build/coverage --parallel "$jobs" --target lockstep-sim >&2
rm -rf "$out"
mkdir "$out"

# With %c, the counters are a mapped file, so they include the child process of each run. They are not atomic, so each
# shard has its own file, and one run at a time.
echo "Running the seeds $seeds." >&2
status=0
seq 0 $((jobs - 1)) | xargs -P "$jobs" -I{} env "LLVM_PROFILE_FILE=$out/{}%c.profraw" \
    "$simulator" all --seeds "$seeds" --shard "{}/$jobs" --jobs 1 --keep-going >"$out/runs.txt" || status=1
llvm-profdata-22 merge --sparse "$out"/*.profraw -o "$out/all.profdata"

cov() { llvm-cov-22 "$@" --instr-profile "$out/all.profdata" "$simulator" include; }
cov show --show-branches=count --show-instantiations=false --output-dir "$out"
mv "$out/coverage$PWD/include" "$out"
rm -r "$out/coverage"

cov export --format=lcov --summary-only | awk -F: '
    function share(hit, all) { return all ? sprintf("%.1f%%", 100 * hit / all) : "-" }
    function row(name) {
        return sprintf(format, name, sum[name, "LF"], share(sum[name, "LH"], sum[name, "LF"]),
                       sum[name, "BRF"], share(sum[name, "BRH"], sum[name, "BRF"]))
    }
    BEGIN { format = "%-20s %8s %8s %9s %8s"; printf format "\n", "folder", "lines", "reached", "branches", "reached"; fflush() }
    $1 == "SF" { folder = $0; sub(/.*include\/lockstep\//, "", folder)
                 match(folder, /^(cluster|folder)\/[^\/]*\/|^[^\/]*/); folder = substr(folder, 1, RLENGTH); sub(/\/$/, "", folder)
                 folders[folder] }
    $1 ~ /^(L|BR)[FH]$/ { sum[folder, $1] += $2; sum["total", $1] += $2 }
    END { for (folder in folders) print row(folder) | "sort"; close("sort"); print row("total") }'

echo "Each file: $out/index.txt. Sources with counts: $out/include."
[ $status = 0 ] || echo "Some runs failed: see $out/runs.txt." >&2
exit $status

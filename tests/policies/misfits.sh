#!/bin/bash
# misfits.sh COMPILER [FLAG...]: a policy that does not fit gives one error, which names the policy and its page.
set -u
cases=(
    "transport does not fit: see docs/concepts/transport.md|using transport = nothing;"
    "transport needs a constructor|using transport = without_constructor<standard_policies::transport>;"
    "log_storage does not fit: see docs/concepts/log_storage.md|using log_storage = nothing;"
    "log_storage needs a constructor|using log_storage = without_constructor<standard_policies::log_storage>;"
    "watcher does not fit: see docs/concepts/watcher.md|using watcher = nothing;"
    "watcher needs a constructor|using watcher = without_constructor<standard_policies::watcher>;"
    "keep its runtime and its observer|using observer = nothing;"
)

# All cases share one source, since the headers take most of the time.
source_text() {
    echo '#include <lockstep/shared_folder.hpp>'
    echo 'struct nothing {};'
    echo 'template <class Fitting> struct without_constructor : Fitting { without_constructor(); };'
    for i in "${!cases[@]}"; do
        echo "struct misfit_$i : lockstep::standard_policies { ${cases[i]#*|} };"
        echo "void use_$i(boost::asio::any_io_executor on) { lockstep::shared_folder<misfit_$i> folder(on, {}); }"
    done
}

without_bodies=(-DLOCKSTEP_SEPARATE_COMPILATION -DLOCKSTEP_SEPARATE_DISK_JOBS -DBOOST_ASIO_SEPARATE_COMPILATION)
output=$(source_text | LC_ALL=C "$@" "${without_bodies[@]}" -std=c++20 -fsyntax-only -x c++ - 2>&1)
errors=$(grep 'error:' <<<"$output")
fail() {
    printf '%s\n%s\n' "$output" "$1" >&2
    exit 1
}
for case in "${cases[@]}"; do
    [[ $(grep -cF "${case%|*}" <<<"$errors") == 1 ]] || fail "expected one error with: ${case%|*}"
done
[[ $(wc -l <<<"$errors") == "${#cases[@]}" ]] || fail "further errors follow"
(($(wc -l <<<"$output") <= 25 * ${#cases[@]})) || fail "the messages are too long"

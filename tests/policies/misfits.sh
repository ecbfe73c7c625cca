#!/bin/bash
# misfits.sh COMPILER [FLAG...]: a policy, a machine or a callback that does not fit gives one error, which names the part and its page.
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
opens='explicit machine(const std::filesystem::path&);'
commits='void commit(const lockstep::shared_bytes&, bool);'
tells='lockstep::shared_bytes bookmark() const;'
copies='void checkpoint(const std::filesystem::path&) const;'
saves='void serialize(auto&) {}'
machines=(
    "on disk needs a constructor|$commits $tells $copies"
    "on disk needs \`void commit|$opens $tells $copies"
    "on disk needs \`shared_bytes bookmark() const|$opens $commits ${tells/ const/} $copies"
    "on disk needs \`checkpoint|$opens $commits $tells ${copies/void/int}"
    "in memory needs a default constructor, serialize()|"
    "timers need both|$saves void on_time(const lockstep::apply_context&);"
    "needs \`answer apply|$saves int apply(int, int);"
    "command and answer need|$saves using answer = nothing; nothing apply(int);"
)
# Each is the type of a field, in which `bare` lacks serialize().
fields=('bare' 'lockstep::feed<bare>' 'std::variant<int, bare>' 'std::expected<int, bare>' 'bare*' 'std::span<bare>')
programs=(
    "void(lockstep::error_code, Result)|counting.async_apply(1, [](lockstep::error_code) {});"
    "signature void(lockstep::error_code)|counting.async_start([] {});"
)

# All cases share one source, since the headers take most of the time.
source_text() {
    echo '#include <lockstep/shared_folder.hpp>'
    echo '#include <lockstep/cluster.hpp>'
    echo '#include <lockstep/feed.hpp>'
    echo '#include <cereal/types/variant.hpp>'
    echo 'struct nothing {};'
    echo 'struct adding { using command = int; using answer = int; int apply(int); };'
    echo 'template <class Fitting> struct without_constructor : Fitting { without_constructor(); };'
    for i in "${!cases[@]}"; do
        echo "struct misfit_$i : lockstep::standard_policies { ${cases[i]#*|} };"
        echo "void use_$i(boost::asio::any_io_executor on) { lockstep::shared_folder<misfit_$i> folder(on, {}); }"
    done
    for i in "${!machines[@]}"; do
        echo "namespace misfit_machine_$i { struct machine : adding { ${machines[i]#*|} };"
        echo "void use(boost::asio::any_io_executor on) {"
        echo "    lockstep::cluster<machine>(on, {}).async_apply(1, [](lockstep::error_code, machine::answer) {}); } }"
    done
    echo "struct saving : adding { $saves };"
    for i in "${!fields[@]}"; do
        echo "namespace misfit_field_$i { struct bare { int number; };"
        echo "struct machine : adding { ${fields[i]} field; void serialize(auto& ar) { ar(field); } };"
        echo "void use(boost::asio::any_io_executor on) { lockstep::cluster<machine> node(on, {}); } }"
    done
    for i in "${!programs[@]}"; do
        echo "void call_$i(boost::asio::any_io_executor on, lockstep::cluster<saving>& counting) { ${programs[i]#*|} }"
    done
}

without_bodies=(-DLOCKSTEP_SEPARATE_COMPILATION -DLOCKSTEP_SEPARATE_DISK_JOBS -DBOOST_ASIO_SEPARATE_COMPILATION)
output=$(source_text | LC_ALL=C "$@" "${without_bodies[@]}" -std=c++23 -fsyntax-only -x c++ - 2>&1)
errors=$(grep 'error:' <<<"$output")
fail() {
    printf '%s\n%s\n' "$output" "$1" >&2
    exit 1
}
cases+=("${machines[@]}" "${programs[@]}")
for case in "${cases[@]}"; do
    [[ $(grep -cF "${case%|*}" <<<"$errors") == 1 ]] || fail "expected one error with: ${case%|*}"
done
[[ $(grep -c 'a field cannot be serialized' <<<"$errors") == "${#fields[@]}" ]] || fail "expected one for each field"
count=$((${#cases[@]} + ${#fields[@]}))
[[ $(wc -l <<<"$errors") == "$count" ]] || fail "further errors follow"
(($(wc -l <<<"$output") <= 30 * ${#cases[@]} + 50 * ${#fields[@]})) || fail "the messages are too long"

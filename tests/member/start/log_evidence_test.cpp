#include <lockstep/cluster/member/start/log_evidence.hpp>

#include <tests/catch.hpp>

#include <cstdint>

using namespace lockstep;

namespace {

/// Entries 4 to 9, of term 2.
recovered_log cut_log() { return {term(2), no_node, {log_index(3), term(1)}, {{log_index(4), term(2)}}, log_index(9)}; }

}  // namespace

TEST_CASE("a log has lost an applied entry if it ends before it, or has another in its place") {
    const auto [index, in_term, is_lost] = GENERATE(table<std::uint64_t, std::uint64_t, bool>({
        {2, 1, false},  // dropped
        {9, 2, false},
        {9, 0, false},  // the term is unknown
        {10, 2, true},
        {7, 3, true},
    }));
    lockstep::detail::log_evidence evidence;
    evidence.add_logged({log_index(index), term(in_term)});
    evidence.add_logged({log_index(1), term(1)});
    CHECK(evidence.proves_loss_in(cut_log()) == is_lost);
}

TEST_CASE("a crash after the installation of a snapshot proves no loss") {
    const log_position installed{log_index(20), term(3)};
    lockstep::detail::log_evidence evidence;
    evidence.add_state(installed, installed);
    CHECK(!evidence.proves_loss_in(cut_log()));
    evidence.add_state({log_index(21), term(3)}, installed);
    CHECK(evidence.proves_loss_in(cut_log()));
}

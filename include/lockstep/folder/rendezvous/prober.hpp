// Sends a probe to several names at once, and collects what it finds there.
#pragma once

#include <lockstep/folder/rendezvous/decision.hpp>
#include <lockstep/folder/rendezvous/proofs.hpp>
#include <lockstep/transport/join_call.hpp>

#include <chrono>
#include <cstddef>
#include <memory>
#include <string>
#include <utility>
#include <vector>

namespace lockstep::rendezvous {

/// The pause between two rounds of probes.
inline constexpr duration probe_interval = std::chrono::seconds(1);

/// Runs on the event loop. All objects passed by reference must outlive it. Destroying it drops the callback.
template <class Runtime, class Streams>
class prober {
public:
    prober(Runtime& rt, Streams& streams, const settings& own) : rt_(rt), streams_(streams), own_(own) {}
    prober(const prober&) = delete;
    prober& operator=(const prober&) = delete;

    /// Asks each listed name what it is. `key` is the one that the streams have.
    void look(const public_key& key, unique_function<void(const sightings&)> done) {
        ask(own_.names, key, {.role = own_.is_reader ? newcomer_role::reader : newcomer_role::member}, std::move(done));
    }

    /// Calls `done` once each name has answered or failed. Precondition: `names` is not empty, and no round runs.
    void ask(const std::vector<std::string>& names, const public_key& key, const probe_query& query,
             unique_function<void(const sightings&)> done) {
        LOCKSTEP_ASSERT(!names.empty() && calls_.empty());
        done_ = std::move(done);
        constexpr stream_transport_options limits;
        const duration timeout =
            limits.handshake_timeout + (query.joins ? limits.join_timeout : limits.handshake_timeout);
        for (std::size_t i = 0; i < names.size(); ++i) {
            round_.push_back({names[i]});
            auto request = [this, i, key, query](const public_key& met) -> result<shared_bytes> {
                round_[i].key = met;
                probe_query proven = query;
                proven.proof = proof_of(own_.secret, query_label, {key, met});
                return encode(proven);
            };
            auto answered = [this, i, key](const result<shared_bytes>& bytes) { take(round_[i], key, bytes); };
            calls_.push_back(std::make_shared<call>(rt_, std::move(request), std::move(answered)));
            calls_.back()->start(streams_, names[i], timeout);
        }
    }

private:
    using call = framing::join_call<Runtime, Streams>;

    void take(sighting& seen, const public_key& key, const result<shared_bytes>& bytes) {
        if (!bytes) seen.silence = explain(bytes.error());
        else if (auto answer = decode_answer(bytes->view()))
            seen.answer = believed(std::move(*answer), {key, seen.key}, own_.secret);
        else seen.silence = "it runs without a secret";
        if (!std::ranges::all_of(calls_, [](const auto& c) { return c->finished(); })) return;
        calls_.clear();
        std::exchange(done_, {})(std::exchange(round_, {}));
    }

    static std::string explain(const error_code& error) {
        const bool is_foreign = error == errc::end_of_stream || error == errc::corrupt;
        return is_foreign ? "it does not answer like a node with a key" : error.message();
    }

    Runtime& rt_;
    Streams& streams_;
    const settings& own_;
    sightings round_;
    std::vector<std::shared_ptr<call>> calls_;
    unique_function<void(const sightings&)> done_;
};

}  // namespace lockstep::rendezvous

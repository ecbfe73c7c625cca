// Passes every call on to another machine. A wrapper overrides those that it changes or watches.
#pragma once

#include <lockstep/cluster/machine/any_machine.hpp>

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <utility>

namespace lockstep::sim {

class relayed_machine : public any_machine {
public:
    explicit relayed_machine(std::unique_ptr<any_machine> inner) : inner_(std::move(inner)) {}

    void apply(const apply_context& at, const shared_bytes& command, std::uint32_t version,
               byte_sink& answer) override {
        inner_->apply(at, command, version, answer);
    }
    std::uint64_t digest() const override { return inner_->digest(); }
    const void* get() const noexcept override { return inner_->get(); }
    std::optional<cluster_time> next_due() const override { return inner_->next_due(); }
    void on_time(const apply_context& at) override { inner_->on_time(at); }
    frozen_machine freeze() const override { return inner_->freeze(); }
    void save(byte_sink& to, std::uint32_t version) const override { inner_->save(to, version); }
    void load(byte_source& from, std::uint32_t version) override { inner_->load(from, version); }
    void commit(const shared_bytes& mark, bool durable) override { inner_->commit(mark, durable); }
    shared_bytes bookmark() const override { return inner_->bookmark(); }
    checkpoint_rest checkpoint(const std::string& directory) const override { return inner_->checkpoint(directory); }

private:
    std::unique_ptr<any_machine> inner_;
};

}  // namespace lockstep::sim

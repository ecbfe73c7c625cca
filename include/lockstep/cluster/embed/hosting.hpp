// Implements hosted_node for a real node, which is a machine_node or a folder_node.
#pragma once

#include <lockstep/base/time.hpp>
#include <lockstep/cluster/embed/hosted_node.hpp>
#include <lockstep/cluster/member/start_result.hpp>

#include <string>
#include <utility>

namespace lockstep {

/// The observer of standard_policies.
struct handler_observer {
    report_handler handler;
    void observe(const report& r) const { handler(r); }
};

namespace embed {

/// `members` is the name of the option that lists the members.
inline std::string name_of(start_option option, const std::string& members) {
    switch (option) {
        case start_option::directory: return "directory";
        case start_option::state_directory: return "state_directory";
        case start_option::listen: return "listen";
        case start_option::peers: return members;
        case start_option::watcher: return "watcher";
        case start_option::join: return "join";
        case start_option::advertise: return "advertise";
        case start_option::found_anew: return "found_anew";
        case start_option::reader:
        case start_option::none: break;
    }
    return {};
}

inline void tell_start(const start_result& r, const std::string& members,
                       const unique_function<void(error_code, std::string)>& tell) {
    const std::string name = name_of(r.option, members);
    const bool is_misspelt = r.code == errc::address_invalid;
    tell(is_misspelt ? errc::invalid_argument : r.code, name.empty() ? r.text : name + ": " + r.text);
}

/// `Interface` derives from hosted_node. `Parts` holds the policy objects, and the node as its last member `node`.
template <class Interface, class Parts>
class hosting : public Interface {
public:
    template <class... Arguments>
    explicit hosting(std::string members_option, Arguments&&... for_parts)
        : members_option_(std::move(members_option)), parts_(std::forward<Arguments>(for_parts)...) {}

    void start(unique_function<void(error_code, std::string)> started) override {
        node().start([this, tell = std::move(started)](const start_result& r) { end_start(r, tell); });
    }
    void hand_over(unique_function<void()> done) override { node().hand_over(std::move(done)); }
    void stop() override { node().stop(); }
    error_code failure() const override { return parts_.node.failure(); }

    std::uint64_t change_members(const member_change& change, duration timeout,
                                 unique_function<void(change_result)> done) override {
        std::string refusal = this->refusal_of_address ? this->refusal_of_address(change.address) : std::string();
        if (refusal.empty()) return node().change_members(change, timeout, std::move(done));
        done({change_result::what::refused, std::move(refusal)});
        return 0;
    }
    void give_up_change(std::uint64_t number) override { node().give_up_change(number); }
    invite_result invite(node_id replaces, newcomer_role role) override { return node().invite(replaces, role); }

protected:
    auto& parts(this auto& self) noexcept { return self.parts_; }
    auto& node() noexcept { return parts_.node; }
    void end_start(const start_result& r, const unique_function<void(error_code, std::string)>& tell) const {
        tell_start(r, members_option_, tell);
    }

private:
    std::string members_option_;
    Parts parts_;
};

}  // namespace embed
}  // namespace lockstep

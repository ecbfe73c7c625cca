// Parses a scenario from text. Stops at the first error and reports it with its line number.
#pragma once

#include <sim/core/impl/scenario.ipp>
#include <sim/core/scenario_examples.hpp>
#include <sim/folder/rendezvous/draw_rendezvous.hpp>
#include <sim/folder/users/rights_edits.hpp>

#include <lockstep/base/parse_number.hpp>

#include <algorithm>
#include <bit>
#include <functional>
#include <iterator>
#include <optional>
#include <set>
#include <type_traits>
#include <utility>

namespace lockstep::sim {
namespace detail {

template <std::unsigned_integral Number>
bool parse(std::string_view text, Number& out) {
    std::uint64_t wide = 0;
    if (!parse_into(text, wide) || !std::in_range<Number>(wide)) return false;
    out = static_cast<Number>(wide);
    return true;
}
inline bool parse(std::string_view text, bool& out) {
    out = text == "yes";
    return out || text == "no";
}
inline bool parse(std::string_view text, duration& out) { return parse_duration(text, out); }

/// Returns the index of `word` in `names`, or nullopt if it is absent.
template <std::size_t N>
std::optional<std::size_t> place_of(std::string_view word, const std::string_view (&names)[N]) {
    for (std::size_t i = 0; i < N; ++i)
        if (names[i] == word) return i;
    return std::nullopt;
}

class scenario_parser {
public:
    parsed_scenario run(std::string_view text) {
        while (!text.empty() && out_.wrong.empty()) {
            const auto end = std::min(text.find('\n'), text.size());
            ++line_number_;
            words_of(text.substr(0, end));
            text.remove_prefix(std::min(end + 1, text.size()));
            if (words_.empty()) continue;
            if (const std::string wrong = line(); !wrong.empty()) refuse(line_number_, wrong);
        }
        if (begun_ && !out_.wrong.empty() && !out_.wrong.ends_with(" twice")) out_.example = example_like(words_);
        if (out_.wrong.empty() && !begun_) out_.wrong = "line 1: \"scenario 1\" expected";
        check();
        return std::move(out_);
    }

private:
    void refuse(std::uint64_t number, const std::string& why) {
        out_.wrong = "line " + std::to_string(number) + ": " + why;
    }
    void words_of(std::string_view line) {
        words_.clear();
        at_ = 0;
        line = line.substr(0, std::min(line.find('#'), line.size()));
        while (true) {
            const auto from = line.find_first_not_of(" \t\r");
            if (from == line.npos) return;
            line.remove_prefix(from);
            const auto to = std::min(line.find_first_of(" \t\r"), line.size());
            words_.push_back(line.substr(0, to));
            line.remove_prefix(to);
        }
    }
    std::string_view next() { return at_ < words_.size() ? words_[at_++] : std::string_view{}; }
    std::string_view peek() const { return at_ < words_.size() ? words_[at_] : std::string_view{}; }

    std::string line() {
        const std::string_view what = next();
        const std::string value(peek());
        scenario& s = out_.what;
        bool ok = true;
        if (what != "at" && what != "then" && what != "step" && !is_expectation(what) &&
            !said_.insert(what == "set" ? "set " + value : std::string(what)).second)
            return what == "set" ? value + " is set twice" : std::string(what) + " is given twice";
        if (what == "scenario") {
            if (value != std::to_string(scenario_version))
                return "scenario " + value + ": this program reads version 1";
            begun_ = true;
            ok = (next(), true);
        } else if (!begun_) {
            return "\"scenario 1\" expected";
        } else if (what == "workload") {
            const auto kind = place_of(next(), workload_names);
            ok = kind.has_value();
            s.workload = static_cast<workload_kind>(kind.value_or(0));
            check_later([this] { return is_rendezvous() || has_groups() ? beyond_workload() : ""; });
            check_later([this] { return has_turns() ? beyond_turns() : ""; });
            check_later([this] { return has_service() ? beyond_service() : ""; });
        } else if (what == "seed") {
            ok = parse_into(next(), s.seed);
        } else if (what == "seeds") {
            return seeds();
        } else if (what == "nodes") {
            ok = parse_into(next(), s.nodes) && s.nodes >= 1 && s.nodes <= 9;
        } else if (what == "keys") {
            s.keys = true;
            check_later([this] { return has_clients() ? unavailable("keys:") : ""; });
        } else if (what == "founders") {
            ok = parse_into(next(), s.founders) && s.founders >= 1;
            check_later([this] {
                if (is_consensus() || out_.what.keys)
                    return "founders: not available with \"keys\" or \"workload consensus\"";
                return out_.what.founders > out_.what.nodes ? "founders: more than there are nodes" : "";
            });
        } else if (what == "faulty") {
            ok = parse_duration(next(), s.faulty);
        } else if (what == "calm") {
            ok = parse_duration(next(), s.calm);
        } else if (what == "without") {
            return without();
        } else if (what == "idle") {
            ok = parse_duration(next(), s.idle);
        } else if (what == "alone") {
            ok = parse_into(next(), s.alone) && s.alone <= scenario_alone_max;
            needs_machine("alone");
        } else if (what == "state-machine") {
            s.state_machine = next();
            ok = !s.state_machine.empty();
            needs_machine("state-machine");
        } else if (what == "step") {
            return script_step_line();
        } else if (what == "set") {
            return set();
        } else if (what == "quiet") {
            make_quiet(s.tuned);
            return rest();
        } else if (is_expectation(what)) {
            return expect_of_run(std::string(what));
        } else if (what == "at") {
            return at();
        } else if (what == "then") {
            return then();
        } else {
            return "\"" + std::string(what) + "\" is not a known keyword";
        }
        if (!ok) return std::string(what) + " " + value + ": bad value";
        return rest();
    }

    std::string rest() const {
        return at_ == words_.size() ? std::string{} : "\"" + std::string(peek()) + "\" is unexpected here";
    }

    static bool is_expectation(std::string_view word) { return word == "expect" || word == "require"; }

    void needs_machine(const std::string& word) {
        check_later([this, word] {
            return out_.what.workload == workload_kind::machine ? "" : word + ": needs \"workload machine\"";
        });
    }

    std::string script_step_line() {
        const auto step = parse_script_line(std::span(words_).subspan(at_));
        if (!step) return "step: want a line such as \"step apply 7 0 1 x2a00\", \"step time 8 5000\" or \"step load\"";
        out_.what.script.push_back(*step);
        needs_machine("step");
        check_later([this] {
            const scenario& s = out_.what;
            const bool has_more = s.alone != 0 || !s.faults.empty() || !s.operations.empty() || !s.expected.empty();
            return has_more ? "step: not available with \"at\", \"expect\" or \"alone\"" : "";
        });
        return {};
    }

    std::string seeds() {
        const std::string_view range = next();
        const auto dots = range.find("..");
        std::uint64_t first = 0, last = 0;
        if (dots == range.npos || !parse_into(range.substr(0, dots), first) ||
            !parse_into(range.substr(dots + 2), last) || last < first || last - first >= scenario_seeds_max)
            return "seeds: want a range such as 0..19, of at most " + std::to_string(scenario_seeds_max) + " seeds";
        out_.what.seed = first;
        out_.what.more_seeds = last - first;
        check_later([this] { return said_.contains("seed") ? "give \"seed\" or \"seeds\", not both" : ""; });
        return rest();
    }

    /// Parses a list of node ids, optionally followed by `down`.
    std::string without() {
        scenario& s = out_.what;
        for (node_id id; at_ < words_.size() && parse_into(peek(), id.value); next()) s.without.insert(id);
        if (s.without.empty()) return "without: want node ids";
        if (peek() == "down") s.without_power = (next(), true);
        check_later([this] {
            const scenario& all = out_.what;
            if (!is_node(*all.without.begin()) || !is_node(*all.without.rbegin())) return no_such_node;
            return 2 * all.without.size() < all.nodes ? "" : "without: the remaining nodes are not a majority";
        });
        return rest();
    }

    /// Returns the one value that a tunable accepts outside its range: one with a meaning of its own, or else its
    /// default. Returns an empty string if there is no such value.
    template <class Value>
    static std::string beside_range(std::string_view name, Value low, Value high) {
        if (name.ends_with("-one-in")) return "0";
        if (name == "rescan-interval") return "0s";
        if (name == "bulk-queue-bytes") return "1";  // one frame at a time
        std::string usual;
        const tunables all;
        for_each_tunable(all, [&](std::string_view n, const auto& v, auto, auto) {
            if constexpr (std::is_same_v<std::remove_cvref_t<decltype(v)>, Value>)
                if (n == name && (v < low || v > high)) usual = to_text(v);
        });
        return usual;
    }

    std::string set() {
        const std::string_view name = next(), value = next();
        bool known = false;
        std::string wanted;
        for_each_tunable(out_.what.tuned, [&](std::string_view n, auto& v, auto low, auto high) {
            if (n != name) return;
            known = true;
            const std::string beside = beside_range(n, low, high);
            if (parse(value, v) && ((v >= low && v <= high) || to_text(v) == beside)) return;
            if (std::is_same_v<decltype(low), bool>) wanted = "yes or no";
            else
                wanted = to_text(low) + " to " + to_text(high) +
                         (beside.empty() || beside == to_text(low) ? "" : ", or " + beside);
        });
        if (!known) return "unknown setting \"" + std::string(name) + "\"";
        if (!wanted.empty()) return "set " + std::string(name) + " " + std::string(value) + ": want " + wanted;
        if (name == "state-disk" && out_.what.tuned.state_disk)
            check_later(
                [this]() -> std::string { return out_.what.tuned.state_apart ? "" : "state-disk needs state-apart"; });
        if (name == "preferred-leader")
            check_later([this]() -> std::string {
                return can_prefer_leader(out_.what) ? ""
                                                    : "preferred-leader needs the workload folder, machine or groups";
            });
        if (name == "learners" || name == "readers" || name == "witnesses" || name == "takers" || name == "parts")
            check_later([this]() -> std::string { return out_.what.keys ? "" : "roles need the line \"keys\""; });
        return rest();
    }

    std::string at() {
        check_later([this] { return has_turns() ? unavailable("at:") : ""; });
        duration when{};
        const std::string text(next());
        if (!parse_duration(text, when)) return "at " + text + ": want a time such as 1.5s";
        const std::string_view what = next();
        if (what == "edit") return edit(when);
        if (is_expectation(what)) return expect(std::string(what), when);
        if (const auto kind = place_of(what, operation_names))
            return operation(when, static_cast<operation_kind>(*kind));
        fault f;
        f.at = when;
        if (what != "when") return named_fault(what, f);
        if (node_id giver; parse_into(peek(), giver.value)) {
            f.cue_from.ids = {giver};
            next();
        }
        const auto verb = place_of(next(), cue_verb_names);
        if (verb) f.when = cue_named(static_cast<cue_verb>(*verb), next());
        if (!f.when) return "when: want sends MESSAGE, gets MESSAGE, reaches PROBE or meets MOMENT";
        check_later([this] { return is_rendezvous() ? unavailable("when:") : ""; });
        return named_fault(next(), f);
    }

    std::string named_fault(std::string_view what, fault f) {
        if (what == "fail-call") return failed_call(f);
        if (what == "break-link") return broken_link(f);
        for (std::size_t k = 0; k < fault_kind_count; ++k) {
            if (what != fault_grammars[k].name) continue;
            f.kind = static_cast<fault_kind>(k);
            return read(f);
        }
        return "\"" + std::string(what) + "\" is not a known fault or action";
    }

    /// Parses a node id and a number prefixed with `letter`, such as "2 n17".
    bool node_and_number(char letter, node_id& node, std::uint64_t& number) {
        const bool who = parse_into(next(), node.value);
        const std::string_view which = next();
        return who && which.starts_with(letter) && parse_into(which.substr(1), number);
    }

    std::string edit(duration when) {
        planned_edit e;
        e.at = when;
        if (!node_and_number('n', e.node, e.number)) return "edit: want a node id and an edit number, such as 1 n7";
        if (at_ < words_.size())
            if (const std::string wrong = order(e); !wrong.empty()) return wrong;
        check_later([this, e]() -> std::string {
            if (has_clients()) return unavailable("edit:");
            if (!is_node(e.node)) return no_such_node;
            return e.at < out_.what.faulty ? "" : after_the_end;
        });
        out_.what.edits.push_back(e);
        return rest();
    }

    /// Parses an explicit edit: an optional `call N`, a verb and its arguments.
    std::string order(planned_edit& e) {
        if (peek() == "call") {
            next();
            if (!parse_into(next(), e.call) || e.call == 0)
                return "edit: call wants a number; calls are counted from 1";
        }
        const auto verb = std::ranges::find(edit_grammars, next(), &edit_grammar::name);
        if (verb == std::begin(edit_grammars) || verb == std::end(edit_grammars))
            return "edit: want a verb such as write or move";
        const std::string name(verb->name);
        e.what.verb = static_cast<edit_verb>(verb - std::begin(edit_grammars));
        e.what.path = next();
        if (!is_edited_path(e.what.path)) return name + ": want a path below the directory";
        if (verb->to) e.what.to = next();
        if (!verb->example.empty()) {
            if (!rights_after(e.what, file_type::directory, {}))
                return name + ": want a value such as " + std::string(verb->example);
        } else if (verb->to) {
            const bool anything = e.what.verb == edit_verb::symlink;  // links may lead anywhere
            if (anything ? e.what.to.empty() : !is_edited_path(e.what.to)) return name + ": want a second path";
        }
        constexpr std::uint64_t saved_bytes_max = 2 * ordered_bytes_max;  // a drawn copy on a slow link is larger
        if (verb->number == edit_number::bytes &&
            (!parse_into(next(), e.what.number) || e.what.number > saved_bytes_max))
            return name + ": want a number of bytes, up to " + std::to_string(saved_bytes_max);
        if (verb->number == edit_number::mode && (!parse_into(next(), e.what.number, 8) || e.what.number > 07777))
            return name + ": want a mode such as 644";
        e.what.synced = verb->may_sync && peek() == "synced" && (next(), true);
        if (verb->opens && peek() == "held") {
            if (e.call != 0) return name + ": held cannot be combined with call";
            if (next(); !parse_duration(next(), e.what.held) || e.what.held == duration::zero())
                return name + ": held wants a time";
        }
        return {};
    }

    std::string then() {
        check_later([this] { return has_turns() ? "" : "then: needs \"workload turns\""; });
        const auto verb = place_of(next(), story_verb_names);
        if (!verb) return "then: want a step such as edit, barrier or crash";
        story_step& step = out_.what.story.emplace_back();
        step.verb = static_cast<story_verb>(*verb);
        if (step.verb == story_verb::wait) return parse_duration(next(), step.time) ? rest() : "wait: want a time";
        if (!story_node(step.node)) return std::string(story_verb_names[*verb]) + ": want a node id";
        std::string wrong;
        if (step.verb == story_verb::crash) wrong = story_crash(step);
        if (step.verb == story_verb::edit) wrong = story_edit(step.edit);
        if (step.verb == story_verb::race) wrong = story_race(step);
        return wrong.empty() ? rest() : wrong;
    }
    bool story_node(node_id& id) {
        if (!parse_into(next(), id.value)) return false;
        check_later([this, id] { return is_node(id) ? "" : no_such_node; });
        return true;
    }
    std::string story_crash(story_step& step) {
        const auto how = place_of(next(), outage_names);
        if (!how) return "crash: want process, power, or a word such as power-keeping-names";
        step.how = static_cast<outage>(*how);
        if (peek() != "call" && peek() != "sync") return {};
        step.at_sync = next() == "sync";
        return parse_into(next(), step.call) && step.call != 0 ? "" : "crash: call and sync want a number from 1 on";
    }
    std::string story_edit(edit_order& what) {
        planned_edit e;
        if (std::string wrong = order(e); !wrong.empty()) return wrong;
        what = e.what;
        return e.call == 0 && is_story_edit(what) ? "" : "this edit is not available in a story";
    }
    std::string story_race(story_step& step) {
        check_later([this] { return out_.what.nodes < 3 ? "race: needs three nodes" : ""; });
        if (std::string wrong = story_edit(step.edit); !wrong.empty()) return wrong;
        if (next() != "|" || !story_node(step.rival) || step.rival == step.node)
            return "race: want |, another node and its edit";
        if (std::string wrong = story_edit(step.rival_edit); !wrong.empty()) return wrong;
        while (peek() == ";") {
            next();
            if (std::string wrong = story_edit(step.later_edits.emplace_back()); !wrong.empty()) return wrong;
        }
        step.restarts = peek() == "restarting";
        if (step.restarts) next();
        return {};
    }

    std::string operation(duration when, operation_kind kind) {
        planned_operation o{when, {}, 0, kind};
        if (!node_and_number('o', o.node, o.number))
            return std::string(name_of(kind)) + ": want a node id and an operation number, such as 1 o7";
        check_later([this, o] {
            if (!has_clients()) return "client operations need \"workload consensus\" or \"workload machine\"";
            if (!is_node(o.node)) return no_such_node;
            return o.at < out_.what.faulty ? "" : after_the_end;
        });
        out_.what.operations.push_back(o);
        return rest();
    }

    /// Parses an expectation about the whole run.
    std::string expect_of_run(const std::string& word) {
        const auto what = place_of(next(), expectation_names);
        const std::string name(next());
        expectation e;
        e.is_required = word == "require";
        e.kind = static_cast<expectation::what>(what.value_or(0));
        const auto place = probe_named(name);
        const bool is_whole = e.of_probe() ? place.has_value() : parse_into(name, e.number);
        if (!what || !e.of_run() || !is_whole) return word + ": want reached PROBE, not-reached PROBE or events LIMIT";
        if (e.of_probe()) e.place = *place;
        out_.what.expected.push_back(e);
        return rest();
    }

    /// Parses an expectation about an operation or a node at time `when`.
    std::string expect(const std::string& word, duration when) {
        expectation e;
        e.is_required = word == "require";
        e.at = when;
        std::string_view who = next();
        const bool of_operation = who.starts_with('o');
        if (of_operation) who.remove_prefix(1);
        const bool named = parse_into(who, of_operation ? e.number : e.node.value);
        const auto what = place_of(next(), expectation_names);
        e.kind = static_cast<expectation::what>(what.value_or(0));
        if (!named || !what || e.of_run() || of_operation != e.of_operation())
            return word + ": want a node or an operation and its state, such as \"2 leads\" or \"o7 answered\"";
        if (e.has_number() && !parse_into(next(), e.number))
            return word + " " + std::string(expectation_names[*what]) + ": want a number";
        if (e.kind == expectation::what::has) {
            e.path = next();
            if (!is_edited_path(e.path)) return word + " has: want a path below the directory";
            if (peek() == "mode") {
                next();
                if (!parse_into(next(), e.mode.emplace(), 8) || *e.mode > 07777)
                    return word + " has: want a mode such as 644";
            }
        }
        check_later([this, e, word]() -> std::string {
            if (e.of_operation() && !has_clients())
                return word + ": client operations need \"workload consensus\" or \"workload machine\"";
            if (!e.of_operation() && !is_node(e.node)) return no_such_node;
            const bool of_folder =
                e.kind == expectation::what::synced || e.kind == expectation::what::has || e.counts_files();
            if (of_folder && has_clients())
                return unavailable(word + " " + std::string(expectation_names[static_cast<std::size_t>(e.kind)]) + ":");
            return e.at <= out_.what.faulty + out_.what.calm
                       ? ""
                       : word + ": the time must not exceed \"faulty\" plus \"calm\"";
        });
        out_.what.expected.push_back(e);
        return rest();
    }

    std::optional<some_nodes> nodes() {
        some_nodes who;
        for (std::uint64_t id = 0; at_ < words_.size(); ++at_) {
            if (peek() == "leader") who.leader = true;
            else if (peek() == "next") who.next = true;
            else if (peek() == "it") who.it = true;
            else if (peek() == "others") who.others = true;
            else if (parse_into(peek(), id)) who.ids.insert(node_id(id));
            else break;
        }
        if (who.ids.contains(no_node) || (who.others && (who.leader || who.next || who.it || !who.ids.empty())))
            return std::nullopt;
        return who;
    }

    /// Whether the fault's duration is valid. Zero is allowed only if it means an immediate restart.
    static bool may_last(const fault& f) {
        return f.lasts > duration::zero() || f.kind == fault_kind::wipe || f.kind == fault_kind::older;
    }

    bool one_node(some_nodes& who) {
        who = nodes().value_or(some_nodes{});
        return is_one_node(who);
    }
    static bool is_one_node(const some_nodes& who) { return who.ids.size() == 1 && who == some_nodes{.ids = who.ids}; }

    /// Parses a kind of call and a class of file, such as "write users".
    std::string call_step(const std::string& name, fault& f) {
        const std::string_view kind = next(), file = next();
        for (auto c = std::to_underlying(fs_call{}); c <= std::to_underlying(fs_call::check_untouched); ++c)
            if (to_string(fs_call{c}) == kind) f.step = step_kind{fs_call{c}, std::string(file)};
        if (!f.step) return name + ": want a kind of call, such as write, rename or sync_file";
        const bool is_class =
            file == users_files || (file.starts_with('/') && file.find_first_of("0123456789") == file.npos);
        return is_class ? "" : name + ": want \"users\", or an absolute path without its numbers";
    }

    std::string failed_call(fault f) {
        f.kind = fault_kind::fail_calls;
        if (!one_node(f.who)) return "fail-call: want one node id";
        if (next() != "call" || !parse_into(next(), f.call) || f.call == 0)
            return "fail-call: want \"call\" and a number from 1 on";
        if (std::string wrong = call_step("fail-call", f); !wrong.empty()) return wrong;
        const auto error = next() == "with" ? place_of(next(), call_error_names) : std::nullopt;
        if (!error) return "fail-call: want \"with\" and EIO, ENOSPC, EMFILE or ENOMEM";
        f.by = static_cast<std::int64_t>(*error);
        if (peek() == "after") {
            next();
            if (!is_write(f.step->call) || !parse_into(next(), f.written.emplace()))
                return "fail-call: \"after\" wants a write, and a number of bytes";
        }
        return accept(std::move(f));
    }

    std::string broken_link(fault f) {
        f.kind = fault_kind::break_links;
        if (!one_node(f.who) || next() != ">" || !one_node(f.from_whom))
            return "break-link: want two node ids, with > between them";
        if (next() != "delivery" || !parse_into(next(), f.call) || f.call == 0)
            return "break-link: want \"delivery\" and a number from 1 on";
        std::uint64_t bytes = 0;
        if (next() != "of" || !parse_into(next(), bytes)) return "break-link: want \"of\" and a number of bytes";
        f.step = step_kind{.bytes = std::bit_floor(bytes)};
        const auto how = place_of(next(), link_break_names);
        if (!how) return "break-link: want in-frame, at-sender, at-receiver or hanging";
        f.by = static_cast<std::int64_t>(*how);
        if (is_hanging(f) && (next() != "for" || !parse_duration(next(), f.lasts)))
            return "break-link: want \"for\" and a time";
        return accept(std::move(f));
    }

    /// Parses what follows the nodes of a crash.
    std::string crash(fault& f) {
        const std::string_view how = next();
        f.keeps_nothing = how == "power-keeping-nothing";
        f.how = how == "process" ? crash_kind::process : crash_kind::power;
        if (how != "power" && how != "process" && !f.keeps_nothing) return "crash: want process or power";
        if (peek() == "call" || peek() == "sync") {
            f.at_sync = next() == "sync";
            if (!parse_into(next(), f.call)) return "crash: call and sync want a number";
            if (f.call == 0) return "crash: calls are counted from 1";
        }
        const bool names_call = f.call != 0 && !f.at_sync && peek() != "down" && at_ + 2 < words_.size();
        if (names_call) {
            if (std::string wrong = call_step("crash", f); !wrong.empty()) return wrong;
            if (!is_one_node(f.who)) return "crash: a kind of call needs one node id";
        }
        if (f.keeps_nothing && f.call != 0 && !f.step) return "crash: power-keeping-nothing needs the kind of the call";
        return next() == "down" && parse_duration(next(), f.lasts) ? "" : "crash: want \"down\" and a time";
    }

    std::string read(fault f) {
        auto who = nodes();
        if (!who) return "invalid nodes: ids start at 1, and \"others\" must be used alone";
        f.who = *who;
        if (f.kind == fault_kind::cut) {
            const std::string_view how = next();
            f.one_way = how == ">";
            who = nodes();
            if ((how != "|" && how != ">") || !who) return "cut: want two sides, with | or > between them";
            f.from_whom = *who;
            if (next() != "for" || !parse_duration(next(), f.lasts) || !may_last(f))
                return "cut: want \"for\" and a time";
            if (f.who == some_nodes{} || f.from_whom == some_nodes{})
                return "cut: want two sides, with | or > between them";
            if (f.who.others && f.from_whom.others) return "cut: only one side can be \"others\"";
            if (f.who == f.from_whom && f.who.ids.size() + f.who.leader + f.who.next + f.who.it == 1)
                return "cut: both sides are the same node";
        } else if (f.kind == fault_kind::crash) {
            if (std::string wrong = crash(f); !wrong.empty()) return wrong;
        } else if (f.kind == fault_kind::reset && peek() == "|") {
            next();
            if (!is_one_node(f.who) || !one_node(f.from_whom)) return "reset: want one node id on each side of |";
        } else {
            const fault_grammar& g = fault_grammars[static_cast<std::size_t>(f.kind)];
            if (g.by && (next() != "by" || !parse_into(next(), f.by)))
                return std::string(g.name) + ": want \"by\" and a number";
            if (g.by && (f.by < g.low || f.by > g.high))
                return std::string(g.name) + ": want a number from " + std::to_string(g.low) + " to " +
                       std::to_string(g.high);
            if (g.lasts && (next() != "for" || !parse_duration(next(), f.lasts) || !may_last(f)))
                return std::string(g.name) + ": want \"for\" and a time";
        }
        return accept(std::move(f));
    }

    /// Checks a fault whose words are parsed, and adds it to the scenario.
    std::string accept(fault f) {
        if (f.step && f.when) return "a fault cannot wait both for a cue and for a call or a delivery";
        if ((f.who.it || f.from_whom.it) && !f.when) return "\"it\" needs \"when\" before the fault";
        if (f.kind == fault_kind::come_back && f.who != some_nodes{}) return "come-back takes no target";
        if (f.kind == fault_kind::readdress && f.who != some_nodes{}) return "readdress takes no target";
        if (f.kind == fault_kind::erase_group && f.who != some_nodes{}) return "erase-group takes no target";
        if (!fault_grammars[static_cast<std::size_t>(f.kind)].anybody && f.who == some_nodes{})
            return "the fault needs a target, such as a node id or \"leader\"";
        check_later([this, f]() -> std::string {
            const auto there = [&](const some_nodes& whom) {
                return std::ranges::all_of(whom.ids, [&](node_id id) { return is_node(id); });
            };
            if (!there(f.who) || !there(f.from_whom) || !there(f.cue_from)) return no_such_node;
            if (is_rendezvous() && !is_of_rendezvous(f.kind)) return unavailable("this fault is");
            const bool is_copy_of_node =
                f.kind == fault_kind::copy_host && out_.what.workload == workload_kind::machine;
            if (has_groups() ? !is_of_hosts(f.kind) : is_of_groups(f.kind) && !is_copy_of_node)
                return unavailable("this fault is");
            if (is_rendezvous() || has_groups()) return f.at < out_.what.faulty ? "" : after_the_end;
            if (is_consensus() || has_service() ? is_of_folders(f.kind) : has_clients() && !is_of_machines(f.kind))
                return unavailable("this fault is");
            if ((f.kind == fault_kind::readdress || f.kind == fault_kind::lose_store) && !has_clients())
                return unavailable("this fault is");
            if (f.kind == fault_kind::restore && has_clients() && f.by != 1)
                return "a machine has only a state: want \"by 1\"";
            if (needs_connections(f.kind) && out_.what.tuned.messages)
                return std::string(fault_grammars[static_cast<std::size_t>(f.kind)].name) +
                       " needs the shipped transport, which \"set messages\" replaces";
            if (needs_keys(f.kind) && !out_.what.keys) return "this fault needs the line \"keys\"";
            if (needs_spares(f.kind) && !out_.what.keys && out_.what.founders == 0)
                return "this fault needs the line \"keys\" or \"founders\"";
            return f.at < out_.what.faulty ? "" : after_the_end;
        });
        out_.what.faults.push_back(std::move(f));
        return rest();
    }

    /// Defers a check of the current line until all lines are parsed. `wrong` returns an error message, or "".
    template <class F>
    void check_later(F wrong) {
        later_.emplace_back(line_number_, std::move(wrong));
    }
    bool is_consensus() const { return out_.what.workload == workload_kind::consensus; }
    bool is_rendezvous() const { return out_.what.workload == workload_kind::rendezvous; }
    bool has_groups() const { return out_.what.workload == workload_kind::groups; }
    bool has_turns() const { return out_.what.workload == workload_kind::turns; }
    bool has_service() const { return out_.what.workload == workload_kind::service; }
    std::string beyond_service() const {
        for (const char* word : {"founders", "without", "idle"})
            if (said_.contains(word)) return unavailable(word + std::string(":"));
        return out_.what.operations.empty() ? "" : unavailable("operations are");
    }
    std::string beyond_turns() const {
        for (const char* word : {"founders", "without", "idle", "set state-apart", "set mounts", "set coarse-disks"})
            if (said_.contains(word)) return unavailable(word + std::string(":"));
        return {};
    }
    std::string beyond_workload() const {
        for (const char* word : {"founders", "without", "idle", "set messages"})
            if (said_.contains(word)) return unavailable(word + std::string(":"));
        const bool has_only_faults = out_.what.operations.empty() && out_.what.expected.empty();
        return has_only_faults || has_groups() ? "" : unavailable("operations and expectations are");
    }
    bool has_clients() const { return out_.what.workload != workload_kind::folder; }
    std::string unavailable(const std::string& what) const {
        return what + " not available with \"workload " + std::string(name_of(out_.what.workload)) + "\"";
    }
    bool is_node(node_id id) const { return id != no_node && id.value <= out_.what.nodes; }
    static constexpr const char* no_such_node = "there is no such node";
    static constexpr const char* after_the_end =
        "the time must be before the end of the fault period, which \"faulty\" sets";

    void check() {
        for (const auto& [number, wrong] : later_) {
            if (!out_.wrong.empty()) return;
            if (const std::string why = wrong(); !why.empty()) refuse(number, why);
        }
        if (!out_.wrong.empty()) return;
        order_by_time(out_.what.faults);
        order_by_time(out_.what.edits);
        order_by_time(out_.what.operations);
        order_by_time(out_.what.expected);
        make_legal(out_.what.tuned);
    }

    parsed_scenario out_;
    std::vector<std::string_view> words_;
    std::size_t at_ = 0;
    std::uint64_t line_number_ = 0;
    bool begun_ = false;
    std::set<std::string> said_;
    std::vector<std::pair<std::uint64_t, std::function<std::string()>>> later_;
};

}  // namespace detail

LOCKSTEP_DECL parsed_scenario parse_scenario(std::string_view text) { return detail::scenario_parser().run(text); }

}  // namespace lockstep::sim

// The files of the trace viewer and the playground (sim/view) by name. sim/view/embed.cmake embeds them.
#pragma once

#include <map>
#include <string_view>
#include <vector>

namespace lockstep::sim::commands {

extern const std::map<std::string_view, std::string_view> view_page;
/// The scenarios that the playground offers as stories.
extern const std::vector<std::string_view> play_stories;

}  // namespace lockstep::sim::commands

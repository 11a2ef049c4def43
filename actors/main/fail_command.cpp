#include "actors/main/fail_command.hpp"

#include <algorithm>
#include <string_view>
#include <vector>

#include "actors/observe/logger.hpp"
#include "actors/reactor/fault_targets.hpp"
#include "actors/workers/lane_board.hpp"
#include "config/subcommands.hpp"
#include "protocol/client/go_quote.hpp"

namespace troupe {
namespace {

result<std::string> fail_lane(const std::string& name, lane_fault fault, std::string_view effect) {
  if (auto done = lane_board::inject(name, fault); !done) return done.error();
  log::warn("By the operator's order, lane {} {}", name, effect);
  return std::format("Lane {} {}\n", name, effect);
}

} // namespace

result<std::string> answer_fail(const std::string& argument,
                                const std::function<bool()>& fail_monitor) {
  if (!are_actor_failures_allowed())
    return error{errc::unavailable, "the server was not started with --allow_actor_failures"};
  const size_t end = std::min(argument.find('\0'), argument.size());
  const std::string kind = argument.substr(0, end);
  const std::string name = argument.substr(std::min(end + 1, argument.size()));
  if (kind == "lane") return fail_lane(name, lane_fault::throw_once, "throws in its next job");
  if (kind == "hang") return fail_lane(name, lane_fault::hang, "holds its jobs until --release");
  if (kind == "release") return fail_lane(name, lane_fault::none, "works again");
  log::warn("The operator asks for the failure of an actor: {}",
            go_quote(name.empty() ? kind : kind + " " + name));
  if (kind == "monitor" && fail_monitor()) return std::string("The monitor's next request fails\n");
  std::vector<std::string_view> actors;
  for (const config::actor_kind& one : config::actor_kinds())
    if (one.word == kind) actors = one.actors;
  const result<std::string> label = fail_actor(actors, name);
  if (!label) return label.error();
  return "Injected a failure into " + kind + " " + go_quote(*label) + "\n";
}

} // namespace troupe

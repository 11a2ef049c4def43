#include "test/sim/jetstream/catalog_checker.hpp"

#include <algorithm>
#include <optional>
#include <set>
#include <utility>

namespace troupe::test {
namespace {

using catalog_step = catalog_history::step;

/// The label after the step; nothing if it cannot happen now.
std::optional<uint64_t> label_after(const catalog_step& step, uint64_t label) {
  using enum catalog_history::action;
  const bool exists = label != catalog_history::absent;
  const bool is_shown = step.label == label || (exists && step.label == catalog_history::any_label);
  if (step.what == read || step.what == leader_read)
    return is_shown ? std::optional{label} : std::nullopt;
  const bool is_possible = step.what == create ? !exists || is_shown : exists;
  return is_possible ? std::optional{step.label} : std::nullopt;
}

bool may_show_deleted_stream(const catalog_history& history, const catalog_step& info) {
  using enum catalog_history::action;
  const auto write = std::ranges::find(history.steps, info.label, &catalog_step::label);
  return info.what == leader_read && (write->what == create || write->what == update)
         && std::ranges::any_of(history.steps, [&](const catalog_step& one) {
              return one.what == remove && one.span.began < info.span.ended
                     && one.span.ended > write->span.began;
            });
}

} // namespace

std::string check_catalog(const catalog_history& history) {
  std::vector<catalog_step> steps = history.steps;
  std::erase_if(steps, [&](const auto& one) { return may_show_deleted_stream(history, one); });
  using state = std::pair<uint64_t, uint64_t>; // a bit for each step that is done; the label
  std::set<state> seen;
  std::vector<state> open;
  const auto reach = [&](uint64_t done, uint64_t label) {
    if (seen.emplace(done, label).second) open.emplace_back(done, label);
  };
  for (reach(0, catalog_history::absent); !open.empty();) {
    const auto [done, label] = open.back();
    open.pop_back();
    moment next_end = not_yet;
    for (size_t i = 0; i < steps.size(); ++i)
      if ((done >> i & 1) == 0) next_end = std::min(next_end, steps[i].span.ended);
    if (next_end == not_yet) return {};
    for (size_t i = 0; i < steps.size(); ++i) {
      const std::optional<uint64_t> next = label_after(steps[i], label);
      if ((done >> i & 1) != 0 || steps[i].span.began > next_end || !next) continue;
      if (steps[i].what == catalog_history::action::create) reach(done, *next);
      reach(done | uint64_t{1} << i, *next);
    }
  }
  return "the answers about a stream's existence fit no order: stream " + history.name;
}

} // namespace troupe::test

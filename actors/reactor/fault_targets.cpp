#include "actors/reactor/fault_targets.hpp"

#include <caf/send.hpp>

#include <algorithm>
#include <atomic>
#include <functional>
#include <future>
#include <map>
#include <mutex>
#include <optional>
#include <utility>

#include "actors/reactor/pinned_actor.hpp"

namespace troupe {
namespace {

struct fault_target_list {
  std::atomic<bool> is_allowed{false};
  std::mutex mutex;
  std::vector<fault_target> all;
  std::size_t sweep_at = 0;
};

fault_target_list& fault_targets() {
  static fault_target_list list;
  return list;
}

auto targets_by_home(const std::vector<std::string_view>& kinds) {
  std::map<reactor*, std::vector<fault_target>> out;
  const std::lock_guard lock(fault_targets().mutex);
  for (const fault_target& one : fault_targets().all)
    if (std::ranges::count(kinds, one.kind) != 0) out[one.home].push_back(one);
  return out;
}

/// Makes one call on its reactor, and ends.
class fault_errand final : public pinned<caf::event_based_actor> {
public:
  fault_errand(caf::actor_config& cfg, std::function<void()> call)
      : pinned(cfg), call_(std::move(call)) {}

protected:
  caf::behavior make_behavior() override {
    call_();
    return {};
  }

private:
  std::function<void()> call_;
};

/// Nothing: the reactor has not answered in time, and may still make the call.
template <class F>
auto call_at_home(reactor* home, F call) -> std::optional<decltype(call())> {
  if (home == nullptr) return call();
  const auto task = std::make_shared<std::packaged_task<decltype(call())()>>(std::move(call));
  auto answer = task->get_future();
  spawn_pinned<fault_errand>(*home, [task] { (*task)(); });
  if (answer.wait_for(std::chrono::seconds(10)) != std::future_status::ready) return std::nullopt;
  return answer.get();
}

std::string label_if_serving(const fault_target& target) {
  const auto actor = caf::actor_cast<caf::strong_actor_ptr>(target.actor);
  if (!actor || actor->get()->getf(caf::abstract_actor::is_cleaned_up_flag)) return {};
  if (target.label != nullptr) return target.label(*actor->get());
  return target.home != nullptr ? "reactor " + std::to_string(target.home->index()) : target.kind;
}

bool has_whole_words(std::string_view label, std::string_view words) {
  const auto is_gap = [&](std::size_t at) {
    return at >= label.size() || std::string_view(" :\"").find(label[at]) != label.npos;
  };
  for (std::size_t at = label.find(words); at != label.npos; at = label.find(words, at + 1))
    if ((at == 0 || is_gap(at - 1)) && is_gap(at + words.size())) return true;
  return words.empty();
}

bool inject_into(const fault_target& target) {
  const auto actor = caf::actor_cast<caf::actor>(target.actor);
  if (!actor || label_if_serving(target).empty()) return false;
  try {
    if (target.inject == nullptr) throw injected_failure();
    target.inject(*caf::actor_cast<caf::abstract_actor*>(actor));
  } catch (const std::exception&) {
    caf::anon_send(actor, caf::exit_msg{target.actor, error_of(std::current_exception())});
  }
  return true;
}

} // namespace

void allow_actor_failures() { fault_targets().is_allowed = true; }

void forbid_actor_failures() {
  fault_target_list& list = fault_targets();
  const std::lock_guard lock(list.mutex);
  list.is_allowed = false;
  list.all.clear();
}

bool are_actor_failures_allowed() { return fault_targets().is_allowed; }

void add_fault_target(fault_target target) {
  fault_target_list& list = fault_targets();
  if (!list.is_allowed) return;
  const std::lock_guard lock(list.mutex);
  if (list.all.size() >= list.sweep_at) {
    // Without a strong reference: the last one would destroy the actor on this thread.
    std::erase_if(list.all, [](const fault_target& one) {
      return caf::actor_cast<caf::actor_control_block*>(one.actor)->strong_refs == 0;
    });
    list.sweep_at = 2 * list.all.size() + 64;
  }
  list.all.push_back(std::move(target));
}

result<std::string> fail_actor(const std::vector<std::string_view>& kinds, std::string_view name) {
  using by_label = std::map<std::string, fault_target>;
  const error silent{errc::io_failed, "a reactor does not answer: see the server's log"};
  by_label fitting;
  for (auto& at : targets_by_home(kinds)) {
    auto found = call_at_home(at.first, [all = std::move(at.second), words = std::string(name)] {
      by_label out;
      for (const fault_target& one : all)
        if (auto label = label_if_serving(one); !label.empty() && has_whole_words(label, words))
          out.emplace(std::move(label), one);
      return out;
    });
    if (!found) return silent;
    fitting.merge(*found);
  }
  for (const auto& at : fitting) {
    const auto done = call_at_home(at.second.home, [one = at.second] { return inject_into(one); });
    if (!done) return silent;
    if (*done) return at.first;
  }
  return error{errc::not_found, "no such actor runs on this server: /actorz lists them"};
}

std::size_t fail_actors_here(std::string_view kind, const std::function<bool()>& is_chosen) {
  auto all = targets_by_home({kind});
  std::size_t failed = 0;
  for (const fault_target& one : all[reactor::current()])
    if (!label_if_serving(one).empty() && is_chosen() && inject_into(one)) ++failed;
  return failed;
}

} // namespace troupe

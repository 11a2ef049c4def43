#include "actors/jetstream/consumer/consumer_supervisor.hpp"

#include <caf/send.hpp>

#include <utility>

#include "actors/observe/logger.hpp"
#include "protocol/subject/account_functions.hpp"

namespace troupe::jetstream {
namespace {

constexpr std::int64_t slice_budget = 512 * consumer_core::cost_of_message;

} // namespace

consumer_supervisor::consumer_supervisor(const stream_setup& stream, stream_bus& bus,
                                         stream_turns& turns,
                                         std::function<void(std::string_view)> confirm)
    : stream_(stream), turns_(turns),
      tools_{bus,
             *stream.tools->hubs.at(turns.home().index()),
             {stream.config.name, stream.facts.domain, account_hash(stream.account->name()),
              stream.tools->formats, stream.tools->max_payload, stream.group.has_value(),
              [&stream](const consumer_config& of) { return cluster_of_consumer(stream, of); },
              [&tell = stream.facts.on_consumer_created](const std::string& name) {
                if (tell) tell(name);
              },
              stream.tools->cluster != nullptr},
             [this](consumer_actor& actor) {
               schedule(actor);
               turns_.soon();
             },
             std::move(confirm)} {}

std::string consumer_supervisor::label(const consumer_core& consumer) const {
  return "Consumer '" + stream_.account->name() + " > " + settings().stream + " > "
         + consumer.name() + "'";
}

void consumer_supervisor::on_added(consumer_core& consumer) {
  const client_id id{stream_.tools->next_id->fetch_add(1)};
  auto handle = spawn_pinned<consumer_actor, caf::lazy_init>(turns_.home(), &tools_, &consumer, id);
  auto* actor = static_cast<consumer_actor*>(caf::actor_cast<caf::abstract_actor*>(handle));
  children_.emplace(&consumer, child{std::move(handle), actor});
  actor->start();
  if (!consumer.config().is_push()) return;
  actor->hold();
  unanswered_[actor] = UINT64_MAX;
}

void consumer_supervisor::on_answered(std::uint64_t taken, std::uint64_t finished,
                                      const std::multiset<std::string>& parked) {
  for (auto& [actor, unit] : unanswered_) {
    if (unit == UINT64_MAX && (&actor->core() == delayed_ || parked.contains(actor->core().name())))
      continue;
    unit = std::min(unit, taken);
    if (unit <= finished) actor->release();
  }
  std::erase_if(unanswered_, [finished](const auto& one) { return one.second <= finished; });
}

void consumer_supervisor::on_updated(consumer_core& consumer) {
  children_.at(&consumer).actor->follow_config();
}

void consumer_supervisor::on_removed(consumer_core& consumer) {
  if (delayed_ == &consumer) delayed_ = nullptr;
  const auto at = children_.find(&consumer);
  if (at == children_.end()) return;
  consumer_actor* actor = at->second.actor;
  actor->stop();
  if (actor->is_scheduled) std::erase(ready_, actor);
  if (actor->awaits_commit) std::erase(awaiting_commit_, actor);
  unanswered_.erase(actor);
  children_.erase(at);
}

void consumer_supervisor::stop_all() {
  for (const auto& [core, one] : std::exchange(children_, {}))
    one.actor->stop();
  ready_.clear();
  unanswered_.clear();
  delayed_ = nullptr;
  awaiting_commit_.clear();
}

void consumer_supervisor::schedule(consumer_actor& actor) {
  if (!std::exchange(actor.is_scheduled, true)) ready_.push_back(&actor);
}

void consumer_supervisor::on_committed() {
  for (consumer_actor* actor : awaiting_commit_) {
    actor->awaits_commit = false;
    schedule(*actor);
  }
  awaiting_commit_.clear();
}

void consumer_supervisor::run(consumer_set& consumers, std::int64_t& budget, std::int64_t now) {
  while (budget > 0 && !ready_.empty()) {
    consumer_actor& actor = *ready_.front();
    ready_.pop_front();
    actor.is_scheduled = false;
    consumer_core& core = actor.core();
    try {
      run_slice(actor, consumers, budget, now);
    } catch (const std::exception& e) {
      if (!children_.contains(&core)) throw;
      const bool restarts = consumers.count_failure(core, e.what(), turns_.home().now());
      log::error("{} has failed and is {}: {}", label(core),
                 restarts ? "restarted"
                          : "offline until its stream restarts or gets another leader",
                 e.what());
      core.end_requests(pull_statuses::leadership_change); // clients then pull again
      consumers.restart(core, restarts ? "" : e.what());
    }
  }
}

void consumer_supervisor::run_slice(consumer_actor& actor, consumer_set& consumers,
                                    std::int64_t& budget, std::int64_t now) {
  consumer_core& core = actor.core();
  budget -= consumer_core::cost_of_message;
  if (!core.on_time(now)) {
    consumers.remove(std::string(core.name()));
    return;
  }
  tools_.bus.flush_notices(); // a heartbeat names the last delivery before it
  const std::int64_t granted = std::clamp<std::int64_t>(budget, 1, slice_budget);
  std::int64_t slice = granted;
  const delivery_step step = actor.run(slice, now);
  budget -= granted - slice;
  switch (step.what) {
  case delivery_step::outcome::waits:
    break;
  case delivery_step::outcome::uncommitted:
    if (!std::exchange(actor.awaits_commit, true)) awaiting_commit_.push_back(&actor);
    break;
  case delivery_step::outcome::needs_read:
    turns_.read_elsewhere(consumers.stream().store(), step.sequence, [to = actor.address()] {
      if (const auto alive = caf::actor_cast<consumer_handle>(to))
        caf::anon_send(alive, message_was_read{});
    });
    break;
  case delivery_step::outcome::damaged:
    // A replica commits nothing of this turn, and is repaired.
    if (!stream_.group)
      log::error("{} passes over message {}, which is damaged; run troupe store check", label(core),
                 value(step.sequence));
    [[fallthrough]];
  case delivery_step::outcome::untaken:
    budget = 0;
    [[fallthrough]];
  case delivery_step::outcome::more:
    schedule(actor);
    break;
  }
}

} // namespace troupe::jetstream

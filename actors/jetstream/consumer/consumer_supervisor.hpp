// The actors of a stream's consumers: starts and ends them with their cores, gives them slices in
// turn, and restarts one that fails. After five failures in a minute a consumer goes offline; the
// stream and its other consumers go on.
//
// Part of the stream's actor.
#pragma once

#include <deque>
#include <functional>
#include <map>
#include <set>
#include <string>
#include <unordered_map>
#include <vector>

#include "actors/jetstream/consumer/consumer_actor.hpp"
#include "actors/jetstream/consumer/consumer_set.hpp"
#include "actors/jetstream/stream/stream_spawn.hpp"

namespace troupe::jetstream {

class consumer_supervisor final : public consumer_listener {
public:
  consumer_supervisor(const stream_setup& stream, stream_bus& bus, stream_turns& turns,
                      std::function<void(std::string_view reply)> confirm);

  const consumer_settings& settings() const { return tools_.settings; }
  /// Adapts the settings to the stream's role, while it has no consumers.
  void follow_role() { tools_.settings.logs_all = stream_.group.has_value(); }
  bool has_work() const { return !ready_.empty(); }
  consumer_actor& actor_of(consumer_core& consumer) const { return *children_.at(&consumer).actor; }
  /// Returns nullptr if the consumer is missing or stopped.
  consumer_actor* find_actor(consumer_core* consumer) const {
    const auto at = children_.find(consumer);
    return at == children_.end() ? nullptr : at->second.actor;
  }
  std::size_t ready() const { return ready_.size(); }
  /// Runs consumers until the budget is spent.
  void run(consumer_set& consumers, std::int64_t& budget, std::int64_t now);
  void on_committed();
  /// After each write and each commit, with the numbers of the last units. A new push consumer
  /// starts once its creation has been answered; clients rely on that order.
  /// `parked`: the consumers whose responses wait for the catalog.
  void on_answered(std::uint64_t taken, std::uint64_t finished,
                   const std::multiset<std::string>& parked);
  void stop_all();
  template <class F>
  void for_each(F visit) const {
    for (const auto& [core, one] : children_)
      visit(*one.actor);
  }

  void on_added(consumer_core& consumer) override;
  void on_updated(consumer_core& consumer) override;
  void on_removed(consumer_core& consumer) override;
  void on_answer_delayed(consumer_core* consumer) override { delayed_ = consumer; }

private:
  struct child {
    consumer_handle handle;
    consumer_actor* actor;
  };

  void schedule(consumer_actor& actor);
  void run_slice(consumer_actor& actor, consumer_set& consumers, std::int64_t& budget,
                 std::int64_t now);
  std::string label(const consumer_core& consumer) const;

  const stream_setup& stream_;
  stream_turns& turns_;
  consumer_tools tools_;
  std::unordered_map<consumer_core*, child> children_;
  std::deque<consumer_actor*> ready_;
  std::vector<consumer_actor*> awaiting_commit_;
  std::map<consumer_actor*, std::uint64_t> unanswered_; // with the unit that each waits for
  const consumer_core* delayed_ = nullptr;              // does not wait for a unit yet
};

} // namespace troupe::jetstream

#include "actors/jetstream/migrate/failed_jobs_core.hpp"

#include <algorithm>
#include <format>
#include <map>
#include <utility>

#include "actors/observe/units.hpp"
#include "protocol/client/go_quote.hpp"

namespace troupe::jetstream {
namespace {

class position_search {
public:
  position_search(retention_policy retention, const message_index& index, std::int64_t now)
      : retention_(retention), index_(index), now_(now) {}

  result<found_positions> run(std::span<const moved_consumer> consumers) {
    for (const moved_consumer& one : consumers)
      if (auto ok = add(one); !ok) return error_of(one, ok.error());
    if (retention_ == retention_policy::interest) {
      list_claims();
      for (const entry& one : entries_)
        if (auto ok = count_waiting(one); !ok) return error_of(*one.of, ok.error());
      // Each consumer that drops its claims may settle those of another one.
      for (int pass = 0; pass < most_passes; ++pass)
        for (entry& one : entries_)
          drop_disproved(one);
    }
    found_positions out;
    for (entry& one : entries_)
      conclude(one, out);
    return out;
  }

private:
  using sequences = std::vector<std::uint64_t>;
  struct entry {
    const moved_consumer* of = nullptr;
    consumer_config config;
    found_position position{};
    sequences failed{};
    std::uint64_t at_floor = 0; // this failed job holds the ack floor

    const consumer_summary& summary() const { return of->summary; }
    bool has_count() const { return config.max_deliver != 1; }
    /// The count includes pending messages that were delivered again.
    std::uint64_t least_failed() const {
      return summary().redelivered - std::min(summary().redelivered, summary().pending);
    }
  };
  /// The numbers of consumers for which an interest stream may be keeping a message.
  struct claims {
    std::uint32_t failed = 0, waiting = 0;
  };
  static constexpr int most_passes = 3;
  static constexpr std::uint64_t longest_checked_gap = 10'000;

  static error error_of(const moved_consumer& of, const error& why) {
    const std::string consumer = "consumer " + go_quote(of.name) + ": ";
    if (why.code != errc::limit_exceeded) return {why.code, consumer + why.context};
    return {errc::unavailable,
            consumer + "more than a million messages may lack its ack. Acknowledge or terminate "
                + "its oldest delivery, and let all consumers of an interest stream catch up"};
  }

  /// Before its first ack nats-server shows a floor of 0, wherever the consumer has begun.
  result<std::uint64_t> first_above_floor(const entry& one) const {
    if (one.summary().floor.stream > 0) return one.summary().floor.stream + 1;
    if (one.config.deliver == deliver_policy::new_messages) return index_.first_at(one.of->created);
    if (one.config.opt_start_time) return index_.first_at(one.config.opt_start_time->unix_ns());
    return std::max<std::uint64_t>(one.config.opt_start_seq, 1);
  }

  result<void> add(const moved_consumer& of) {
    auto config = read_consumer_config(of.config);
    if (!config) return config.error();
    entry& one = entries_.emplace_back(entry{&of, std::move(*config)});
    const auto from = first_above_floor(one);
    if (!from) return from.error();
    const std::uint64_t end = of.summary.pending > 0 ? of.summary.delivered.stream : 0;
    auto kept = index_.matching(one.config.filters(), {*from, end});
    // The servers' clocks differ.
    if (kept && of.summary.floor.stream == 0 && *from > 1 && kept->size() < of.summary.pending)
      kept = index_.matching(one.config.filters(), {1, end});
    if (!kept) return kept.error();
    one.position = find_position(of, one.config.ack, std::move(*kept), now_);
    if (!may_have_failed_jobs(one.config, of.summary)) return {};
    if (of.summary.pending == 0)
      if (auto ok = find_above_floor(one, *from); !ok && ok.error().code != errc::limit_exceeded)
        return ok;
    const bool is_cumulative = one.config.ack != ack_policy::explicit_acks;
    return retention_ == retention_policy::limits || is_cumulative ? result<void>{}
                                                                   : find_retained(one);
  }

  /// Nothing is pending, so the first delivery above the floor has failed: its ack would have
  /// raised the floor.
  result<void> find_above_floor(entry& one, std::uint64_t from) const {
    const consumer_summary& summary = one.summary();
    auto above = index_.matching(one.config.filters(), {from, summary.delivered.stream});
    if (!above) return above.error();
    const std::uint64_t first = above->empty() ? 0 : above->front();
    const std::uint64_t deliveries = deliveries_above_floor(summary);
    sequences open = without_seen_acks(*one.of, one.config.ack, std::move(*above), deliveries);
    if (one.config.ack != ack_policy::explicit_acks) {
      one.failed = std::move(open);
      return {};
    }
    const bool has_skipped =
        one.config.deliver == deliver_policy::last_per_subject
        || (one.config.deliver == deliver_policy::last && summary.floor.stream == 0);
    if (open.empty() || open.front() != first || has_skipped || first - from > longest_checked_gap)
      return {};
    const auto before = index_.matching({}, {from, first - 1});
    if (!before) return before.error();
    if (before->size() < first - from) return {}; // that delivery may be among the removed ones
    one.at_floor = first;
    const bool have_all_failed =
        one.config.max_deliver > 1 && open.size() <= summary.redelivered
        && (summary.floor.stream == 0
            || deliveries / static_cast<std::uint64_t>(one.config.max_deliver) >= open.size());
    if (!have_all_failed) open.resize(1);
    one.failed = std::move(open);
    return {};
  }

  /// A start time does not narrow the search: a wrong clock would cost a job.
  result<void> find_retained(entry& one) const {
    const storage::consumer_state& state = one.position.state;
    auto passed =
        index_.matching(one.config.filters(), {std::max<std::uint64_t>(one.config.opt_start_seq, 1),
                                               value(state.ack_floor.stream)});
    if (!passed) return passed.error();
    one.failed = without_seen_acks(*one.of, one.config.ack, std::move(*passed),
                                   value(state.delivered.consumer) - state.pending.size());
    return {};
  }

  // An interest stream may keep a message for another consumer.

  void list_claims() {
    for (const entry& one : entries_) {
      for (const std::uint64_t sequence : one.failed)
        ++claims_[sequence].failed;
      if (one.position.surplus > 0)
        for (const storage::pending_message& m : one.position.state.pending)
          claims_.try_emplace(value(m.stream));
    }
  }

  result<void> count_waiting(const entry& one) {
    if (claims_.empty()) return {};
    auto waiting = index_.matching(
        one.config.filters(), {std::max(one.summary().delivered.stream + 1, claims_.begin()->first),
                               claims_.rbegin()->first});
    if (!waiting) return waiting.error();
    for (const storage::pending_message& m : one.position.state.pending)
      waiting->push_back(value(m.stream));
    for (const std::uint64_t sequence : *waiting)
      if (const auto at = claims_.find(sequence); at != claims_.end()) ++at->second.waiting;
    return {};
  }

  bool has_one_claim(std::uint64_t sequence) const {
    const claims& of = claims_.at(sequence);
    return of.failed + of.waiting == 1;
  }

  bool is_proven(const entry& one, std::uint64_t sequence) const {
    return one.config.ack != ack_policy::explicit_acks || sequence == one.at_floor
           || has_one_claim(sequence);
  }

  /// The last claim to a message is proven, so this frees none.
  void drop_disproved(entry& one) {
    sequences proven, others;
    for (const std::uint64_t sequence : one.failed)
      (is_proven(one, sequence) ? proven : others).push_back(sequence);
    if (!one.has_count() || proven.size() != one.summary().redelivered) return;
    for (const std::uint64_t sequence : others)
      --claims_.at(sequence).failed;
    one.failed = std::move(proven);
  }

  // The result.

  /// A stream that keeps a message for this consumer alone has not got its ack.
  std::uint64_t acknowledged_surplus(const entry& one) const {
    if (retention_ == retention_policy::workqueue || one.position.surplus == 0) return 0;
    if (retention_ == retention_policy::limits || !may_have_failed_jobs(one.config, one.summary()))
      return one.position.surplus;
    const auto shared = std::ranges::count_if(one.position.state.pending, [this](const auto& m) {
      return !has_one_claim(value(m.stream));
    });
    return std::min(one.position.surplus, static_cast<std::uint64_t>(shared));
  }

  failed_jobs count_failed(const entry& one) const {
    failed_jobs out{one.of->name, one.failed.size()};
    if (one.config.ack != ack_policy::explicit_acks) return out;
    if (retention_ == retention_policy::limits) {
      const std::uint64_t most = one.has_count() ? one.summary().redelivered
                                                 : value(one.position.state.delivered.consumer)
                                                       - one.position.state.pending.size();
      out.unnamed = most - std::min(most, out.kept);
    } else if (retention_ == retention_policy::interest && out.kept > one.least_failed()) {
      for (const std::uint64_t sequence : one.failed)
        if (!is_proven(one, sequence))
          ++(claims_.at(sequence).waiting > 0 ? out.awaited : out.shared);
    }
    return out;
  }

  void conclude(entry& one, found_positions& out) const {
    storage::consumer_state& state = one.position.state;
    if (const std::uint64_t surplus = acknowledged_surplus(one); surplus > 0)
      out.repeats.push_back({one.of->name, surplus, value(state.pending.front().stream)});
    if (may_have_failed_jobs(one.config, one.summary()))
      if (failed_jobs jobs = count_failed(one); jobs.kept + jobs.unnamed > 0)
        out.failed.push_back(std::move(jobs));
    add_failed_jobs(state, one.failed, one.config.max_deliver);
    out.states.push_back(std::move(state));
  }

  const retention_policy retention_;
  const message_index& index_;
  const std::int64_t now_;
  std::vector<entry> entries_;
  std::map<std::uint64_t, claims> claims_; // by sequence
};

} // namespace

bool may_have_failed_jobs(const consumer_config& config, const consumer_summary& summary) {
  if (config.ack == ack_policy::none) return false;
  if (config.max_deliver == 1) return summary.delivered.consumer > summary.pending;
  // Without a limit the jobs have failed under an earlier configuration.
  return summary.redelivered > (config.max_deliver > 0 ? 0 : summary.pending);
}

result<found_positions> find_positions(retention_policy retention,
                                       std::span<const moved_consumer> consumers,
                                       const message_index& index, std::int64_t now) {
  return position_search(retention, index, now).run(consumers);
}

std::vector<move_remark> position_remarks(std::span<const repeated_messages> repeats,
                                          std::span<const failed_jobs> failed) {
  const auto messages = [](std::uint64_t n) { return observe::format_count(n, "message"); };
  std::vector<move_remark> out;
  for (const repeated_messages& one : repeats)
    out.push_back(
        {std::format("consumer {} gets {} again that it has acknowledged", go_quote(one.consumer),
                     messages(one.count)),
         std::format("Its {} has no ack, and nats-server does not tell which later ones have. "
                     "Acknowledge or terminate its open deliveries",
                     one.oldest > 0 ? std::format("delivery of sequence {}", one.oldest)
                                    : "oldest delivery")});
  for (const failed_jobs& one : failed) {
    const std::string consumer = "consumer " + go_quote(one.consumer);
    if (one.awaited > 0)
      out.push_back({std::format("{} keeps {} as failed that it may have acknowledged", consumer,
                                 messages(one.awaited)),
                     "nats-server does not name its failed jobs, and other consumers still need "
                     "those messages. Let them catch up"});
    if (one.shared > 0)
      out.push_back({std::format("{} keeps {} as failed that may have failed at another consumer "
                                 "only: nats-server does not tell",
                                 consumer, messages(one.shared))});
    if (one.unnamed > 0)
      out.push_back({std::format("{} may have up to {} that nats-server does not name. The stream "
                                 "keeps them, but they become dead letters only after a move with "
                                 "a stop",
                                 consumer, observe::format_count(one.unnamed, "failed job"))});
  }
  return out;
}

std::string failed_jobs_text(std::span<const failed_jobs> failed) {
  std::uint64_t kept = 0;
  for (const failed_jobs& one : failed)
    kept += one.kept;
  return kept > 0 ? ", " + observe::format_count(kept, "failed job") : "";
}

} // namespace troupe::jetstream

// A stream and its consumers for monitoring, gathered in slices so that no turn visits them all.
//
// Pure. Consumers may come and go between slices.
#pragma once

#include <cstddef>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "actors/jetstream/consumer/consumer_set.hpp"
#include "actors/observe/jetstream_snapshot.hpp"

namespace troupe::jetstream {

class stream_report {
public:
  static constexpr std::size_t consumers_at_once = 256;

  explicit stream_report(stream_info info,
                         std::shared_ptr<const observe::group_snapshot> member = {},
                         bool only_busy = false)
      : only_busy_(only_busy) {
    out_->info = std::move(info);
    out_->member = std::move(member);
  }

  /// True once it has all consumers.
  bool add_some(consumer_set& consumers) {
    const auto& all = consumers.all();
    if (!only_busy_) out_->consumers.reserve(all.size());
    auto at = all.lower_bound(next_);
    for (std::size_t n = 0; at != all.end() && n < consumers_at_once; ++at, ++n) {
      const consumer_core& one = at->second;
      if (one.config().direct) {
        if (!only_busy_)
          out_->direct_consumers.push_back(
              consumers.find(at->first)->info(out_->info.ts.unix_ns()));
        continue;
      }
      const bool has_jobs = add_jobs(one);
      if (!only_busy_ || !one.is_idle() || one.has_ignored_options() || has_jobs)
        out_->consumers.push_back(consumers.find(at->first)->info(out_->info.ts.unix_ns()));
    }
    if (at != all.end()) {
      next_ = at->first;
      return false;
    }
    for (const auto& [name, one] : consumers.offline()) {
      if (out_->offline_consumers.size() == consumers_at_once) break;
      out_->offline_consumers.emplace(name, one.reason);
    }
    for (const auto& [name, one] : consumers.failures()) {
      if (out_->restarted_consumers.size() == consumers_at_once) break;
      out_->restarted_consumers[name] = {one.restarts.total(), one.last_error};
    }
    return true;
  }
  /// Adds one consumer with its oldest message. Returns the miss that has kept that unknown; the
  /// next report goes on from there.
  [[nodiscard]] std::optional<stream_seq> add_one(consumer_set& consumers, std::string_view name) {
    using outcome = storage::search_result::outcome;
    consumer_core* const one = consumers.find(name);
    if (one == nullptr) return std::nullopt;
    out_->consumers.push_back(one->info(out_->info.ts.unix_ns()));
    add_jobs(*one);
    if (one->order() != nullptr) out_->keys = one->order()->notable_keys();
    const storage::search_result oldest = one->oldest_message();
    if (oldest.what == outcome::needs_read) return oldest.sequence;
    if (oldest.what != outcome::found) return std::nullopt;
    out_->oldest.sequence = value(oldest.sequence);
    const storage::stream_store& store = consumers.stream().store();
    if (oldest.sequence < store.cold_end()) { // no page waits for the cold store
      if (!store.contains(oldest.sequence)) return std::nullopt;
      const auto ends_before = [&](const auto& in) { return in->gaps->end() <= oldest.sequence; };
      const storage::segment& in =
          **std::ranges::partition_point(store.cold_segments(), ends_before);
      out_->oldest.read_time = [time = in.cold->first_time] { return time; };
      return std::nullopt;
    }
    out_->oldest.read_time = [locate = store.place_later(oldest.sequence)] {
      const result<storage::place> at = locate();
      std::string buffer;
      const auto message = at ? at->read(buffer, storage::wait_mode::may_wait) : at.error();
      return message ? message->time : 0;
    };
    return std::nullopt;
  }
  void add(std::vector<consumer_info> consumers) { out_->consumers = std::move(consumers); }
  std::shared_ptr<const observe::stream_snapshot> take() { return std::move(out_); }

private:
  /// False if it has no such figures, or a survey does not need them.
  bool add_jobs(const consumer_core& one) {
    if (one.letters() == nullptr && one.order() == nullptr) return false;
    observe::job_snapshot jobs;
    if (one.letters() != nullptr) one.letters()->describe(jobs);
    if (one.order() != nullptr) one.order()->describe(jobs);
    if (only_busy_ && !jobs.lacks_letter_target && (one.order() == nullptr || jobs.has_seen_key))
      return false;
    out_->jobs[one.name()] = jobs;
    return true;
  }

  std::shared_ptr<observe::stream_snapshot> out_ = std::make_shared<observe::stream_snapshot>();
  std::string next_;
  bool only_busy_;
};

} // namespace troupe::jetstream

#include "test/sim/jetstream/history_checker.hpp"

#include <algorithm>
#include <format>
#include <utility>

namespace troupe::test {
namespace {

class history_checker {
public:
  explicit history_checker(const stream_history& history) : h_(history) {}

  std::string run() {
    for (const sighting& seen : h_.sightings)
      check_content(seen);
    std::map<std::string, uint64_t> earlier_copy;
    for (const auto& [sequence, seen] : messages_) {
      check_durability(*seen);
      const auto write = h_.writes.find(seen->body);
      if (write == h_.writes.end()) continue;
      check_order(*seen, write->second);
      const uint64_t copy = std::exchange(earlier_copy[seen->body], sequence);
      require(copy == 0, "a message was stored twice", sequence);
    }
    for (const stream_history::last_read& read : h_.last_reads)
      check_last_read(read);
    for (const stream_history::sequence_read& read : h_.sequence_reads)
      check_sequence_read(read);
    check_consumer();
    check_runs();
    for (const stream_history::copy& backup : h_.backups)
      check_backup(backup);
    return violation_;
  }

private:
  using sighting = stream_history::sighting;

  void require(bool holds, const char* violation, uint64_t sequence) {
    if (!holds && violation_.empty())
      violation_ = std::format("{}: stream {}, sequence {}", violation, h_.name, sequence);
  }

  void check_content(const sighting& seen) {
    const auto write = h_.writes.find(seen.body);
    require(write != h_.writes.end() && write->second.subject == seen.subject
                && write->second.began < seen.at,
            "a client saw a message that nobody had published", seen.sequence);
    const sighting*& first = messages_.try_emplace(seen.sequence, &seen).first->second;
    require(first->body == seen.body, "a message has changed", seen.sequence);
    if (seen.at < first->at) first = &seen;
  }

  void check_durability(const sighting& seen) {
    const uint64_t sequence = seen.sequence;
    if (!h_.remaining.contains(sequence)) {
      const auto newer = std::count_if(h_.remaining.upper_bound(sequence), h_.remaining.end(),
                                       [&](const auto& one) { return one.second == seen.subject; });
      const bool is_displaced =
          h_.most_per_subject != 0 && static_cast<uint64_t>(newer) >= h_.most_per_subject;
      return require(is_displaced || may_be_removed(sequence, not_yet), "a message was lost",
                     sequence);
    }
    require(!is_removed(sequence, not_yet), "a removed message is back", sequence);
    require(!h_.is_work_queue || !is_acked(sequence, not_yet) || may_be_half_removed(sequence),
            "a work queue has kept an acknowledged message", sequence);
  }

  void check_order(const sighting& seen, const stream_history::write& write) {
    require(seen.sequence > last_known({}, write.began),
            "a write is ordered before one that had ended when it began", seen.sequence);
    require(!write.has_failed_compare, "a refused compare-and-set was stored", seen.sequence);
    if (!write.expected) return;
    uint64_t before = 0;
    for (const auto& [sequence, other] : messages_)
      if (sequence < seen.sequence && other->subject == seen.subject) before = sequence;
    for (const stream_history::last_read& read : h_.last_reads)
      if (read.sequence < seen.sequence && read.subject == seen.subject)
        before = std::max(before, read.sequence);
    require(before == *write.expected, "a compare-and-set has overwritten another value",
            seen.sequence);
  }

  void check_runs() {
    std::map<moment, moment> latest; // by run
    for (const auto& [sequence, seen] : messages_) {
      const auto write = h_.writes.find(seen->body);
      if (write == h_.writes.end() || write->second.run == 0) continue;
      const moment sent = write->second.began;
      require(std::exchange(latest[write->second.run], sent) < sent,
              "the publishes of one connection are out of order", sequence);
    }
  }

  void check_last_read(const stream_history::last_read& read) {
    require(read.sequence >= last_known(read.subject, read.span.began), "a read was stale",
            read.sequence);
    const auto named = messages_.find(read.sequence);
    if (named == messages_.end()) return;
    const auto write = h_.writes.find(named->second->body);
    require(write == h_.writes.end()
                || (write->second.began < read.span.ended
                    && (read.subject.empty() || read.subject == write->second.subject)),
            "a read has named a message that was taken back", read.sequence);
  }

  void check_sequence_read(const stream_history::sequence_read& read) {
    const uint64_t sequence = read.sequence;
    if (!read.was_found)
      return require(sequence > last_known({}, read.span.began)
                         || may_be_removed(sequence, read.span.ended),
                     "a read has missed a message", sequence);
    const auto found_it_gone = [&](const stream_history::sequence_read& other) {
      return other.sequence == sequence && !other.was_found && other.span.ended < read.span.began
             && sequence <= last_known({}, other.span.began);
    };
    require(!is_removed(sequence, read.span.began)
                && (h_.has_one_replica || std::ranges::none_of(h_.sequence_reads, found_it_gone)),
            "a read has found a removed message", sequence);
  }

  void check_consumer() {
    for (const stream_history::consumer_step& delivery : h_.deliveries)
      require(!is_acked(delivery.sequence, delivery.span.began), "a confirmed ack was undone",
              delivery.sequence);
    if (!h_.has_consumer) return;
    for (const auto& [sequence, subject] : h_.remaining)
      require((!h_.is_work_queue && may_be_acked(sequence, not_yet))
                  || may_be_half_removed(sequence),
              "the consumer has passed over a message", sequence);
  }

  void check_backup(const stream_history::copy& backup) {
    const auto& saved = backup.messages;
    require(backup.consumers == (h_.has_consumer ? 1U : 0U), "a backup has other consumers", 0);
    for (const auto& [sequence, m] : saved) {
      const auto write = h_.writes.find(m.body);
      const auto seen = messages_.find(sequence);
      require(write != h_.writes.end() && write->second.subject == m.subject
                  && (seen == messages_.end() || seen->second->body == m.body),
              "a backup has a message that its stream never had", sequence);
      require(!is_removed(sequence, backup.span.began), "a backup has a removed message", sequence);
    }
    const uint64_t last =
        std::max(last_known({}, backup.span.began), saved.empty() ? 0 : saved.rbegin()->first);
    for (const auto& [sequence, seen] : messages_) {
      if (sequence > last || saved.contains(sequence)) continue;
      const auto newer =
          std::count_if(saved.upper_bound(sequence), saved.end(),
                        [of = seen](const auto& one) { return one.second.subject == of->subject; });
      require((h_.most_per_subject != 0 && static_cast<uint64_t>(newer) >= h_.most_per_subject)
                  || may_be_removed(sequence, backup.span.ended),
              "a backup lacks a message", sequence);
    }
  }

  /// The highest sequence that any client knew before that moment.
  uint64_t last_known(const std::string& subject, moment before) const {
    uint64_t last = 0;
    for (const auto& [sequence, seen] : messages_)
      if (seen->at < before && (subject.empty() || seen->subject == subject)) last = sequence;
    for (const stream_history::last_read& read : h_.last_reads)
      if (read.span.ended < before && (subject.empty() || read.subject == subject))
        last = std::max(last, read.sequence);
    return last;
  }

  bool has_removal(uint64_t sequence, moment call_span::* end, moment before) const {
    return std::ranges::any_of(h_.removals, [&](const stream_history::removal& one) {
      return one.first <= sequence && sequence <= one.last && one.span.*end < before;
    });
  }
  bool has_ack(uint64_t sequence, moment call_span::* end, moment before) const {
    return std::ranges::any_of(h_.acks, [&](const stream_history::consumer_step& one) {
      return one.sequence == sequence && one.span.*end < before;
    });
  }
  bool is_acked(uint64_t sequence, moment before) const {
    return has_ack(sequence, &call_span::ended, before);
  }
  bool may_be_acked(uint64_t sequence, moment before) const {
    return has_ack(sequence, &call_span::began, before);
  }
  bool is_removed(uint64_t sequence, moment before) const {
    return has_removal(sequence, &call_span::ended, before);
  }
  bool may_be_removed(uint64_t sequence, moment before) const {
    return has_removal(sequence, &call_span::began, before)
           || (h_.is_work_queue && may_be_acked(sequence, before));
  }
  bool may_be_half_removed(uint64_t sequence) const {
    const auto is_unconfirmed_ack = [&](const stream_history::consumer_step& one) {
      return one.sequence == sequence && one.span.ended == not_yet;
    };
    return h_.has_one_replica
           && (h_.is_work_queue ? std::ranges::any_of(h_.acks, is_unconfirmed_ack)
                                : may_be_removed(sequence, not_yet));
  }

  const stream_history& h_;
  std::map<uint64_t, const sighting*> messages_; // the first sighting of each
  std::string violation_;
};

} // namespace

std::string check_history(const stream_history& history) { return history_checker(history).run(); }

} // namespace troupe::test

// A channel's conversation with its store: numbers the operations, keeps them until they are
// confirmed, and repeats them after a new greeting. Pure; times are those of the steady clock.
//
// Only a gap leads to a new greeting, never a timeout, so a slow disk causes no repetitions. A
// channel that waits sends empty batches, which show a gap at the end.
#pragma once

#include <chrono>
#include <cstdint>
#include <deque>
#include <functional>
#include <string>
#include <string_view>
#include <utility>

#include "actors/mqtt/store/parcel.hpp"

namespace troupe::mqtt {

class channel_core {
public:
  using nanos = std::chrono::nanoseconds;

  static constexpr nanos repeat_after = std::chrono::milliseconds(250);
  static constexpr nanos heartbeat_every = std::chrono::seconds(5);

  struct news {
    /// `too_old`: the store has chosen a level below the floor, so the channel goes on greeting.
    enum class kind : uint8_t { nothing, welcome, answers, unknown, too_old } what = kind::nothing;
    outcomes done{};            // of a welcome
    std::string_view answers{}; // a row of `store_answer`
  };

  channel_core(channel_id id, std::function<void(std::string_view)> send)
      : id_(id), send_(std::move(send)) {}

  /// Begins to greet, unless it has.
  void start(uint32_t part_bytes, nanos now);
  /// Forgets the store and all operations.
  void reset();
  void say_goodbye();

  /// Returns its number.
  uint64_t add(const operation& op);
  void confirm(uint64_t through);
  /// The answers may point into `keeper`.
  news on_parcel(parcel in, std::string& keeper, nanos now);
  /// Sends what is due.
  void flush(nanos now);
  nanos next_due() const;

  /// It has been welcomed since its start.
  bool is_known() const { return is_known_; }
  /// For how long it has waited without an answer.
  nanos silence(nanos now) const { return is_waiting_ ? now - waiting_since_ : nanos{}; }
  /// Whether it has had no answer for so long, or has lately ended such a silence with an answer
  /// that may be an old one.
  bool was_silent_for(nanos span, nanos now) const {
    return now - heard_at_ >= span || (gap_ >= span && now - gap_ended_at_ < span);
  }
  nanos heard_at() const { return heard_at_; }
  bool is_open() const { return phase_ == phase::open; }
  uint64_t confirmed() const { return confirmed_; }
  size_t backlog_bytes() const { return kept_bytes_ + open_.view().size(); }
  /// As the welcome has chosen it.
  level_number level() const { return level_; }
  uint64_t life() const { return life_; }
  uint32_t part_bytes() const { return part_bytes_; }

private:
  static constexpr size_t batch_bytes = size_t{128} * 1024;
  static constexpr size_t window_bytes = size_t{4} << 20;
  static constexpr uint64_t batch_operations = 2048, window_operations = 128 * 1024;
  static constexpr uint64_t tells_heard_after = 512 * 1024;

  enum class phase : uint8_t { off, greeting, open };
  struct batch {
    uint64_t first = 0, last = 0;
    std::string bytes;
  };

  void greet(nanos now);
  news on_welcome(const parcel& in, nanos now);
  void seal();
  void send_batch(const batch& which, nanos now);
  void send(parcel_kind kind, uint64_t number, std::string_view body, nanos now);

  channel_id id_;
  std::function<void(std::string_view)> send_;
  phase phase_ = phase::off;
  uint64_t greeting_ = 0, life_ = 0;
  level_number level_ = first_level;
  field_writer open_{own_release().level}; // the next store may have another level
  std::deque<batch> batches_;
  size_t sent_ = 0; // of `batches_`
  size_t kept_bytes_ = 0, sent_bytes_ = 0;
  uint64_t last_ = 0, sealed_ = 0, sent_through_ = 0, confirmed_ = 0; // operations
  uint64_t answers_ = 0, heard_bytes_ = 0, told_bytes_ = 0;           // since the greeting
  parcel_joiner joiner_;
  nanos sent_at_{}, waiting_since_{}, heard_at_{};
  nanos gap_{},
      gap_ended_at_{}; // the last one between two answers that was longer than two heartbeats
  uint32_t own_part_bytes_ = 0, part_bytes_ = 0;
  bool is_known_ = false, is_waiting_ = false;
};

} // namespace troupe::mqtt

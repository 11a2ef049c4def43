// Rebuilds the consumers of a stream from their log.
//
// Damage behind the last place that a later record vouches for is a write that a crash interrupted:
// it was never confirmed, and the log ends there. Other damage costs the changes of one record. If
// these moved a consumer on, its next change shows it; then nobody knows which messages wait, and
// the consumer starts again behind its ack floor.
//
// Pure. Safe on any bytes.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "protocol/raft/ids.hpp"
#include "protocol/result.hpp"
#include "storage/consumer/consumer_format.hpp"
#include "storage/consumer_state.hpp"

namespace troupe::storage {

/// Messages that wait for acks, sorted. Appending is O(1), looking up O(log n).
class pending_list {
public:
  /// Adds the message, or renews the time and number of deliveries of one that is there.
  void put(const pending_message& message);
  /// Returns how many of these messages were there.
  size_t remove(stream_seq first, uint64_t count);
  void clear();
  /// Null if nothing waits.
  const pending_message* first();
  std::vector<pending_message> take();
  std::vector<pending_message> copy() const;

private:
  static constexpr uint32_t removed = ~uint32_t{0}; // as number of deliveries

  size_t find(stream_seq stream) const;
  void compact();

  std::vector<pending_message> entries_;
  size_t alive_ = 0;
  size_t head_ = 0; // all before it are removed
  size_t next_ = 0; // behind the last one that was looked up
};

class consumer_replay {
public:
  /// The whole content of a log. Fails only if a newer release wrote it (`unsupported`), or if it
  /// needs a key and there is none (`unauthorized`).
  result<void> run(std::string_view log, const data_key* key = nullptr);

  const format::log_header& header() const { return header_; }
  /// Where the next record belongs.
  size_t end() const { return end_; }
  /// The file was durable up to here, at least.
  size_t durable() const { return durable_; }
  /// Something behind end() has to be cut off.
  bool is_torn() const { return torn_; }
  /// Something before end() was passed over: see notes().
  bool is_damaged() const { return !notes_.empty(); }
  /// Each damage with its offset, and each consumer that it hit.
  const std::vector<std::string>& notes() const { return notes_; }

  /// In the order of the numbers. Once.
  std::vector<stored_consumer> take();
  /// The last one in the log.
  raft::log_position mark() const { return mark_; }

  // In place of run(): the current state of a replicated stream's consumers.

  void adopt(std::vector<stored_consumer> consumers);
  /// The changes of one entry. Errors, which leave a part applied: `malformed`; `unavailable` if a
  /// newer release wrote them; `io_failed` if they begin from another state.
  result<void> apply_entry(std::string_view changes);
  /// In the order of the numbers. O(pending messages).
  std::vector<stored_consumer> copy() const;
  /// visit(const stored_consumer&) for each, without its pending messages.
  template <class F>
  void visit(F&& visit) const {
    for (const auto& [number, of] : consumers_)
      visit(of.stored);
  }

private:
  struct loaded {
    stored_consumer stored;
    pending_list pending;
    uint64_t record = 0;               // that has told its position
    bool created = false;              // false if that was damaged
    std::optional<stream_seq> restart; // changes are missing: what is known to be acked
  };

  result<void> read_header(std::string_view log);
  /// How far the records behind `at` say that the file was durable.
  size_t vouched(std::string_view log, size_t at) const;
  void note(size_t from, std::string_view what);

  enum class outcome : uint8_t { done, malformed, unknown, diverged };
  void begin_record();
  outcome apply(std::string_view changes);
  outcome apply(uint8_t first, std::string_view& rest);
  outcome apply_to_all(format::change what, std::string_view& rest);
  outcome select(uint8_t flags, std::string_view& rest);
  outcome create(std::string_view& rest);
  outcome deliver(uint8_t flags, std::string_view& rest);
  outcome ack(uint8_t flags, std::string_view& rest);
  outcome move(format::change what, std::string_view& rest);

  std::map<consumer_number, loaded> consumers_;
  std::vector<std::string> notes_;
  format::log_header header_;
  size_t end_ = 0;
  size_t durable_ = 0;
  raft::log_position mark_;
  bool torn_ = false;
  bool is_entry_ = false; // the changes come from a leader, not from the file
  uint64_t record_ = 0;   // number of the record that is read
  int64_t time_ = 0;      // of the last delivery in it
  loaded* selected_ = nullptr;
};

} // namespace troupe::storage

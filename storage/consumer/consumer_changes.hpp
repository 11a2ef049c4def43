// Encodes what happens to consumers as the body of a record of their log.
//
// A change is told relative to what its consumer has delivered, so the usual ones take a byte or
// two. Each record begins from what it says itself: one that is damaged takes no other with it, and
// the next one shows which consumers are affected.
//
// Owned by the log, or by the maker of a snapshot. No I/O.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <unordered_map>
#include <vector>

#include "protocol/raft/ids.hpp"
#include "storage/consumer/consumer_format.hpp"
#include "storage/consumer_state.hpp"

namespace troupe::storage {

/// Appends a mark to changes. Those behind it begin from what they say themselves, as a record
/// does.
void append_mark(std::string& changes, raft::log_position at);

class consumer_changes {
public:
  consumer_changes() { begin({}); }

  /// A consumer that the log has already.
  void know(consumer_number number, const consumer_position& delivered);
  bool knows(consumer_number number) const { return cursors_.contains(number); }

  void create(consumer_number number, std::string_view name, std::string_view config,
              int64_t created);
  void update(consumer_number number, std::string_view config);
  void remove(consumer_number number);
  void delivered(consumer_number number, const pending_message& message);
  void acked(consumer_number number, stream_seq stream);
  void acked_up_to(consumer_number number, const consumer_position& floor);
  /// Nothing waits, and nothing was delivered behind `floor`.
  void restart(consumer_number number, const consumer_position& floor);
  /// Moves on what was delivered, without a message that waits.
  void advance(consumer_number number, const consumer_position& delivered);

  bool empty() const { return record_.size() == format::log_record_bytes && holding_.empty(); }
  /// A message among them waits for its key. Its file then needs a mark, if only an empty one:
  /// the releases that would misread the message refuse a mark.
  bool has_held_message() const { return has_held_message_; }
  size_t bytes() const { return record_.size(); }
  /// The changes since the last call, behind room for the head of a record; empty if there are
  /// none. `spare` gives its memory to the next record.
  std::string take(std::string spare = {});

private:
  /// What waits for a neighbour before it is written.
  enum class held : uint8_t { nothing, acks, floor };

  struct cursor {
    consumer_position delivered;
    uint64_t record = 0; // that has told its position
    uint64_t listed = 0; // the record in which it is in holding_
    held what = held::nothing;
    stream_seq first{}; // of the acks; or the floor
    uint64_t count = 0; // of the acks
    consumer_seq floor{};
  };

  cursor* find(consumer_number number);
  void hold(consumer_number number, cursor& of, held what, stream_seq first);
  void write_held(consumer_number number, cursor& of);
  /// Writes what the consumer holds and makes it the selected one.
  cursor* select(consumer_number number);
  void select(consumer_number number, cursor& of);
  void begin(std::string spare);
  void put(format::change what, uint8_t flags = 0);
  void put_distance(uint64_t from, uint64_t to);
  void put_text(std::string_view text);

  std::unordered_map<consumer_number, cursor> cursors_;
  std::vector<consumer_number> holding_; // those that may hold something
  std::string record_;
  uint64_t number_ = 0; // of the record
  int64_t time_ = 0;    // of the last delivery in the record
  consumer_number selected_{};
  bool is_selected_ = false, has_held_message_ = false;
};

} // namespace troupe::storage

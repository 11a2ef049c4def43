// Gives a store the pages of its paged segments without waiting: from the node's cache, or from
// what the system has cached. It notes each miss for the next prefetch, and keeps the last fetched
// pages itself, so that other streams cannot evict them before their reader's turn.
//
// Owned by its store.
#pragma once

#include <array>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <vector>

#include "storage/index/index_file.hpp"
#include "storage/index/message_index.hpp"
#include "storage/store_outcomes.hpp"

namespace troupe::storage {

class page_reader {
public:
  page_reader(std::shared_ptr<const stream_files> files, const message_index& index)
      : files_(std::move(files)), index_(index) {}

  const message_index& index() const { return index_; }

  /// Returns null at a miss. The segment may have another index file then.
  page_ptr page(segment& in, const page_request& request);
  /// Finds the record of a message, resident or paged. `in` is null if there is no such message.
  attempt<record_spot> locate(stream_seq sequence);
  /// Finds a record that the segment's index has, also a removed one. Returns nothing at a miss.
  std::optional<record_spot> stored_record(segment& in, stream_seq sequence);
  /// Has the segment's index built anew, since a page with a right sum makes no sense. That is a
  /// miss.
  void reject(segment& in);
  /// Keeps the segment's present index readable through an erasure. Returns false at a miss.
  bool keep_index(segment& in);
  /// Does so if a descriptor is spare. Otherwise the next reader has the index built anew.
  void try_to_keep_index(const segment& in);
  /// Notes a miss that needs no page, of a call that has used up its steps.
  void yield() {
    ++waits_;
    last_miss_ = only_pages;
  }
  /// Notes a miss that only the cold store can end, of this message or of its segment's index.
  void note_cold_miss(const segment& in, stream_seq sequence) {
    in.cold->is_awaited = true;
    last_miss_ = sequence;
  }
  /// Returns the sequence that a call has to name for the miss that was noted last.
  stream_seq last_miss() const { return last_miss_; }
  /// Gives the segment a newer index. Returns false if that lacks a message that the store counts.
  bool adopt(segment& in, index_file_ptr newer) const;
  /// Does so with the successor of its index, and notes a failure(). Returns false if there is
  /// none.
  bool adopt_successor(segment& in);

  enum class holding : uint8_t {
    off,
    collects, // keeps each page that is read, until release_pages()
    relies,   // uses those pages, so no segment gets another index
  };
  void hold_pages(holding how) { holding_ = how; }
  void release_pages();

  /// Returns work for a thread that may wait: it fetches the pages that were missed.
  std::function<result<void>()> take_misses();
  /// Counts the misses, but not those in an index whose last fetch has failed.
  uint64_t waits() const { return waits_; }
  /// An index that was built anew contradicts the store, which has to be opened again.
  const std::optional<error>& failure() const { return failure_; }
  void fail(error why) { failure_ = std::move(why); }

  /// Closes the files of indexes that are gone.
  void close_removed();
  /// Lets go of all files and recent pages.
  void rest();

private:
  static constexpr size_t max_open_files = 16;
  /// An entry of a replicated stream has fewer removals that need a page.
  static constexpr size_t max_misses = 4096;
  static constexpr size_t fetched_bytes = 512 * 1024;

  struct miss {
    index_file_ptr index;
    std::optional<page_request> request; // nothing: the index was rejected, or is to be kept
    stream_seq first{};                  // of its segment
    bool keeps = false;                  // for keep_index()
    bool is_written = false;
  };
  struct open_index {
    std::weak_ptr<const index_file> of;
    uint64_t number = 0;
    std::shared_ptr<file> handle;
    open_permit permit;
  };
  /// A page of slots, and the distances that it would have.
  struct recent_slots {
    uint64_t index = 0, low = 0, high = 0;
    page_ptr page;
    slot_reader slots{std::string_view{}};
    bool is_held = false;
  };

  slot_reader* slots_of(segment& in, uint64_t distance);
  slot_reader* read_slots(segment& in, uint64_t distance);
  result<std::shared_ptr<file>> file_of(const index_file_ptr& index);
  void note_miss(segment& in, const std::optional<page_request>& request, bool keeps = false);

  std::shared_ptr<const stream_files> files_;
  const message_index& index_;
  std::array<recent_slots, 4> recent_; // these need no lock
  size_t next_recent_ = 0;
  std::vector<open_index> open_;                      // the oldest first
  std::vector<std::weak_ptr<const index_file>> kept_; // by try_to_keep_index()
  std::map<page_cache::key, miss> misses_;
  std::map<page_cache::key, page_ptr> held_;
  std::shared_ptr<page_cache> fetched_; // null until a page is missed
  holding holding_ = holding::off;
  uint64_t waits_ = 0;
  stream_seq last_miss_ = only_pages;
  std::optional<error> failure_;
  std::optional<error> unkept_; // why keep_index() has missed, for the next prefetch
};

} // namespace troupe::storage

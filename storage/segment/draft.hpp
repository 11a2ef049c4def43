// A *draft* is a replica's next segment, which the node's log writes before the commit. The log
// then needs no copy of those messages, and the stream *adopts* the file instead of writing it
// again.
//
// The log and the stream encode the same messages, each for itself. The stream keeps its own bytes
// until the adoption. It writes them as usual unless both have the same outline, so giving up a
// draft needs no further step, at any time.
//
// Thread: any. The stream's reactor makes it, the log's thread fills it, and a job takes it.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <utility>

#include "protocol/raft/ids.hpp"
#include "storage/data_key.hpp"
#include "storage/files/file_system.hpp"
#include "storage/segment/segment_format.hpp"

namespace troupe::storage {

/// A server never changes them. Tests switch one off to show that they notice.
struct draft_rules {
  bool syncs_before_log = true;
  bool compares_outlines = true;
  bool spares_linked_files = true; // in an erasure
};
inline constinit thread_local draft_rules draft_rules_in_force;

/// Where the messages of a draft stand. Equal last entries imply equal entries before them.
struct draft_outline {
  uint64_t end = format::header_bytes;
  uint64_t places = 0;     // a hash of all sequences and offsets
  raft::log_position last; // the last entry with a message

  void add(stream_seq sequence, uint64_t offset, size_t size) {
    constexpr uint64_t odd = 0x9e3779b97f4a7c15;
    places = (places * odd + value(sequence)) * odd + offset;
    end = offset + size;
  }
  bool operator==(const draft_outline&) const = default;
};

class draft {
public:
  struct content {
    std::string path;
    std::shared_ptr<file> handle; // open since the first write, so its sync reports any error
    draft_outline outline;
  };

  /// `own_salt` is not 0. The stream begins at `first_live` or later when the draft does.
  draft(uint64_t own_salt, stream_seq first_live, data_key_ptr stream_key)
      : salt(own_salt), live(first_live), key(std::move(stream_key)) {}

  /// Withdraws the content before the log adds to it. Returns false if a job has taken it.
  bool reopen() {
    const std::lock_guard lock{mutex_};
    if (!is_taken_) content_.reset();
    return !is_taken_;
  }
  void offer(content written) {
    const std::lock_guard lock{mutex_};
    content_ = std::move(written);
  }
  /// Returns the content if it has this outline. The log adds nothing more then.
  std::optional<content> take(const draft_outline& expected) {
    const std::lock_guard lock{mutex_};
    if (!content_ || (content_->outline != expected && draft_rules_in_force.compares_outlines))
      return std::nullopt;
    is_taken_ = true;
    return content_;
  }

  const uint64_t salt; // of its frames and of the segment; also the name of its file
  const stream_seq live;
  const data_key_ptr key;

private:
  std::mutex mutex_; // of what follows
  std::optional<content> content_;
  bool is_taken_ = false;
};

} // namespace troupe::storage

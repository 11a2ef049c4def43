// A stream's entry in two parts: its messages as frames of a draft, and the *thin entry* for the
// log, which has the other effects and the place of those frames.
// README.md has the bytes.
//
// Pure, but for the nonces of a key. Decoders are safe on any bytes.
#pragma once

#include <sys/uio.h>

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "protocol/raft/ids.hpp"
#include "storage/log/splice.hpp"
#include "storage/segment/draft.hpp"

namespace troupe::storage {

/// The size of the largest segment.
inline constexpr uint64_t max_draft_bytes = 32 << 20;

struct thin_entry {
  uint64_t salt = 0;             // of its draft
  uint64_t offset = 0, size = 0; // of its frames there
  uint64_t whole_bytes = 0;      // of the entry
  uint32_t sum = 0;              // of its records' sums
  std::string_view secret;       // of the records; empty if they are plain
  std::string_view effects;      // texts, each followed by a number of messages
};

/// The views point into `body`.
std::optional<thin_entry> decode_thin_entry(std::string_view body);
/// Returns the whole entry, or nothing if `frames` are not those that it was split into.
std::optional<std::string> join_entry(const thin_entry& thin, std::string frames);

/// Splits consecutive entries for one write to a draft. Copies only small or encrypted messages.
class entry_splitter {
public:
  /// The draft outlives it.
  entry_splitter(const draft& into, const draft_outline& so_far)
      : draft_(into), outline_(so_far), offset_(so_far.end) {}

  /// Returns the thin entry, which is empty if there are no messages. Returns nothing and adds
  /// nothing if a draft cannot take the entry. The entry's body has to outlive the pieces.
  std::optional<std::string> add(const raft::log_entry& entry);

  const draft_outline& outline() const { return outline_; }
  /// Returns where the pieces belong.
  uint64_t offset() const { return offset_; }
  uint64_t bytes() const { return outline_.end - offset_; }
  std::vector<iovec> pieces() const { return spliced_pieces(own_, shared_); }

private:
  bool can_take(std::string_view entry) const;
  /// Returns the sum of its record.
  uint32_t add_message(const message_view& message);
  void close_frame();

  const draft& draft_;
  draft_outline outline_;
  uint64_t offset_;
  std::string own_;
  std::vector<spliced_body> shared_;
  std::optional<format::frame_header> frame_; // the open one
  size_t frame_at_ = 0;                       // in `own_`
};

} // namespace troupe::storage

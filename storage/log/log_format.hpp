// The bytes of the node's log: parts, frames, records and the files of members and key.
// README.md lists them.
//
// Pure, but for the nonces of a key. Decoders are safe on any bytes.
#pragma once

#include <sys/uio.h>

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "protocol/result.hpp"
#include "storage/data_key.hpp"
#include "storage/log/log_records.hpp"
#include "storage/log/splice.hpp"

namespace troupe::storage {

struct log_key {
  uint64_t id = 0; // 0: no encryption
  data_key_ptr key;
};

namespace log_format {

/// The unit that a disk writes as a whole. A part's header is one, a frame a multiple.
inline constexpr size_t sector_bytes = 512;
inline constexpr size_t frame_head_bytes = 64, record_head_bytes = 44;
inline constexpr uint64_t most_write_bytes = uint64_t{1} << 30, most_part_bytes = uint64_t{1} << 31;

std::string encode_part_header(uint64_t number, uint64_t salt);
/// The salt. Errors: `malformed` if it is damaged, `unsupported` if its format is too new.
result<uint64_t> decode_part_header(std::string_view bytes, uint64_t number);

using members_by_group = std::map<raft::group_id, raft::membership>;
/// `has_drafts`: the parts may have records of format 2, which earlier releases would take for
/// damage. They refuse this file then.
std::string encode_members(const members_by_group& all, bool has_drafts = false);
/// Errors as above.
result<members_by_group> decode_members(std::string_view bytes);

std::string encode_key(const log_key& own, const store_keys& keys);
/// The same, and `unauthorized` if neither of `keys` fits.
result<log_key> decode_key(std::string_view bytes, const store_keys& keys);

enum class record_kind : uint8_t {
  entry = 1,       // replaces the entries from its index on
  moved_entry = 2, // the copy of an entry whose part is retired: replaces no other
  vote = 3,
  checkpoint = 4,
  drop_entries = 5,
  forget_entries = 6,
  drop_group = 7,
  thin_entry = 8, // an entry whose messages stand in a draft: see thin_entry.hpp
  committed = 9,
};

struct record {
  record_kind kind = record_kind::entry;
  raft::group_id group{};
  uint64_t first = 0, second = 0, third = 0; // their meaning depends on the kind
  uint8_t detail = 0;
  bool is_encrypted = false;
  uint32_t body_bytes = 0; // without a seal
  uint32_t offset = 0;     // in its frame
  /// Decrypted. In the records of a frame only checkpoints, changes of members and thin entries
  /// have it.
  std::shared_ptr<const std::string> body{};

  uint32_t stored_bytes() const {
    return record_head_bytes + body_bytes + (is_encrypted ? seal_bytes : 0);
  }
};

record record_of(raft::group_id group, const vote_record& vote);
record record_of(raft::group_id group, const checkpoint_record& checkpoint);
record record_of(raft::group_id group, const raft::log_entry& entry, raft::term_number before);
vote_record vote_of(const record& from);
std::optional<checkpoint_record> checkpoint_of(const record& from);
raft::log_entry entry_of(const record& from);

/// One record with its body; nothing if `bytes` are not exactly that.
std::optional<record> decode_record(std::string_view bytes, const data_key* key);

struct frame_head {
  uint64_t salt = 0;   // of its part
  uint64_t number = 0; // from 1, without a gap across parts
  /// The log begins with this part, whose first frame has this number.
  uint64_t oldest_part = 0, oldest_frame = 0;
  uint64_t key_id = 0; // 0: not encrypted
  uint32_t record_bytes = 0, zero_sectors = 0;
  uint32_t unsynced_bytes = 0; // of the lazy frames right before it

  uint64_t frame_bytes() const;
};

std::optional<frame_head> decode_frame_head(std::string_view bytes);
/// `frame` has the size that its head states. Nothing if it has any flaw. Without a key, records
/// that are encrypted have no body.
std::optional<std::vector<record>> decode_frame(std::string_view frame, const frame_head& head,
                                                const data_key* key);
/// For a frame with a flaw: some of its bytes never reached the file.
bool is_unfinished(std::string_view frame, const frame_head& head);

/// The bodies of the entries that are stored thin.
using thin_bodies = std::map<const raft::log_entry*, std::shared_ptr<const std::string>>;

/// Collects the records of one frame. Large bodies are not copied unless they are encrypted.
class frame_builder {
public:
  explicit frame_builder(const data_key* key);

  void add(record one);
  void add(const log_write& write, const thin_bodies& thin = {});
  const std::vector<record>& records() const { return records_; }
  uint64_t frame_bytes() const;
  /// Once. Fills in the sizes of `head`. The pieces are valid as long as the builder.
  std::vector<iovec> finish(frame_head head);

private:
  const data_key* key_;
  std::string bytes_;
  std::vector<spliced_body> shared_;
  std::vector<record> records_;
  uint64_t end_ = frame_head_bytes;
};

/// About the size of the write's records, and rather more.
uint64_t estimated_bytes(const log_write& write);

} // namespace log_format
} // namespace troupe::storage

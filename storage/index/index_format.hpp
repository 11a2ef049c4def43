// The bytes of an index file, which describes one full segment in pages that are read one by one.
// docs/internals/index-files.md specifies them.
//
//   slots     each message's offset, size and header bit, by sequence
//   list      the sorted subjects, in *runs*: some neighbouring messages of one subject
//   postings  the sequences between the first and the last one of a run
//   head      the segment's totals, marks and removals, and where the two directories are
//
// The file is a function of the segment's bytes alone, so it also has the messages that were
// removed since. Sequences in pages are distances from the segment's first one.
//
// Pure. Decoders are safe on any bytes.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "storage/bytes.hpp"
#include "storage/data_key.hpp"
#include "storage/index/gap_set.hpp"
#include "storage/segment/segment_file.hpp"
#include "storage/segment/segment_summary.hpp"

namespace troupe::storage {

struct page_place {
  uint32_t offset = 0, size = 0;
};

/// The first bytes of the file, which are never encrypted.
struct index_prefix {
  static constexpr size_t identity_bytes = 45, bytes = 53;
  std::string identity; // of the segment's life and of the file's content; each page is bound to it
  page_place head;
};

struct index_head {
  page_place slot_directory, list_directory;
  uint64_t record_bytes = 0, with_headers = 0; // of all messages
  std::shared_ptr<const gap_set> stored;       // the messages that have a slot
  bool is_group = false;                       // a group list, which has only `list_directory`
};

struct index_slot {
  uint32_t distance = 0, offset = 0, size = 0;
  bool has_headers = false;
};

enum class page_kind : uint8_t { slot_directory, slots, list_directory, list, postings };

/// Returns whether a cold segment has such pages in its list file too.
inline bool is_of_list(page_kind kind) {
  return kind == page_kind::list_directory || kind == page_kind::list;
}

/// A page that was checked and decoded. Its kind says which members it uses.
struct index_page {
  struct child {
    page_place place;
    uint32_t first = 0;       // of slots
    std::string_view subject; // the first one of a list; in `bytes`
  };

  std::string bytes;
  std::vector<child> children;      // of a directory; ascending
  std::vector<page_place> postings; // of the list's directory

  size_t memory() const;
};
using page_ptr = std::shared_ptr<const index_page>;

/// Reads one page of slots, which stays encoded: that takes a sixth of the memory, and a get needs
/// only one of them.
class slot_reader {
public:
  explicit slot_reader(std::string_view page) : at_{format::byte_reader{page}} {}

  /// Moves to the next slot. Returns false at the end, and at bytes that make no sense.
  bool next() { return at_.next(); }
  /// Moves to the slot with that distance, or returns false. O(1) near the present one. Not
  /// after next().
  bool seek(uint64_t distance);
  bool is_malformed() const { return !at_.fields.ok(); }
  const index_slot& slot() const { return at_.slot; }

private:
  struct position {
    format::byte_reader fields;
    uint32_t passed = 0;
    index_slot slot{};
    bool next();
    /// Passes up to `count` slots without a gap before them. Only next() makes `slot` right again.
    void pass(uint64_t count);
  };
  static constexpr uint32_t slots_per_mark = 64;

  bool search(uint64_t distance);

  position at_;
  std::vector<position> marks_; // from which seek() has gone on, ascending
};

/// Reads the runs of one page of the list: by subject, then by sequence.
class run_reader {
public:
  explicit run_reader(std::string_view page, bool is_group = false)
      : fields_(page), is_group_(is_group) {}

  /// Moves to the next run. Returns false and stays at the end, and at bytes that make no sense.
  bool next();
  bool is_malformed() const { return !fields_.ok(); }

  std::string_view subject() const { return {buffer_.data(), size_}; }
  /// Returns whether count, first and last leave its sequences open.
  bool has_postings() const { return count > 2 && last - first != count - 1; }
  /// Replaces `out` by the run's sequences. Returns false if the page does not have them.
  bool read_sequences(std::string_view postings_page, std::vector<uint32_t>& out) const;

  uint32_t count = 0, first = 0, last = 0;
  uint32_t postings_page = 0; // its number, if it has postings
  uint64_t members = 0;       // in a group list: a bit for each segment with the subject

private:
  format::byte_reader fields_;
  bool is_group_;
  std::string buffer_;
  size_t size_ = 0;
  uint64_t postings_offset_ = 0;
};

/// Returns the whole file; nothing if the summary contradicts itself.
std::optional<std::string> encode_index(const segment_summary& summary, const segment_file& segment,
                                        const data_key* key);

/// Returns nothing unless the bytes begin an index of just this segment.
std::optional<index_prefix> decode_index_prefix(std::string_view bytes,
                                                const segment_file& segment);
/// Checks and decrypts the page that stood at `offset`. Returns false if it is damaged.
bool open_page(std::string& page, uint32_t offset, const index_prefix& prefix, const data_key* key);
/// Decodes an opened head. Fills `summary`, but for its messages and subjects.
std::optional<index_head> decode_index_head(std::string_view page, const segment_file& segment,
                                            segment_summary& summary);
/// Decodes any other opened page; null if it is malformed. Only a directory is checked at once.
page_ptr decode_page(page_kind kind, std::string page);

// The parts that a group list shares.

/// Returns the size of the pages for so many bytes of a segment: small segments get small pages.
size_t index_page_bytes(uint64_t segment_bytes);
/// A page behind a long subject is larger, so that the directory stays a small part.
inline size_t list_page_bytes(size_t page_bytes, std::string_view first_subject) {
  return std::max(page_bytes, 8 * first_subject.size());
}
void put_place(std::string& out, page_place place);
page_place take_place(format::byte_reader& in);
/// Returns the prefix of a file, for append_page() and end_index().
std::string begin_index(std::string_view identity);
page_place append_page(std::string& file, std::string_view content, const data_key* key);
/// Appends the head, and puts its place into the prefix.
void end_index(std::string& file, std::string_view head, const data_key* key);
/// Returns nothing unless the bytes have a prefix that starts with `expected`.
std::optional<index_prefix> decode_prefix(std::string_view bytes, std::string_view expected);

/// Decodes a whole file, for a segment whose index stays in memory.
std::optional<segment_summary> decode_index(std::string_view bytes, const segment_file& segment,
                                            const data_key* key);

} // namespace troupe::storage

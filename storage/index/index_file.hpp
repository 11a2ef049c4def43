// One version of a segment's index: its head, and the way to its pages. The pages are on the disk,
// or in memory until a compaction has written them.
//
// A page that is damaged or missing is never an answer. The thread that finds it gives this object
// a *successor*: the newer file, or an index that it builds from the segment. The store takes the
// successor over at its next miss. A group list is read in the same way, but is lost instead.
//
// The index of a cold segment is in its object. A *list file* on the disk repeats its head and its
// list, and a bad one is lost: the next start fetches it again.
//
// Any thread. Only read() with `no_wait` and the accessors are for a reactor.
#pragma once

#include <atomic>
#include <cstdint>
#include <memory>
#include <mutex>
#include <optional>
#include <string>

#include "protocol/result.hpp"
#include "storage/index/index_format.hpp"
#include "storage/index/page_cache.hpp"

namespace troupe::storage {

class cold_object;
class index_file;
using index_file_ptr = std::shared_ptr<const index_file>;

struct page_request {
  page_kind kind = page_kind::slots;
  page_place place;
  page_use use = page_use::lookup;
};

/// Returns the child of a directory of slots that has this distance, if any has; null otherwise.
const index_page::child* slots_child(const index_page& directory, uint64_t distance);

/// Reads and opens the head's page, with which the file has to end. Errors: `malformed`, and those
/// of the file.
result<std::string> read_head_page(file& from, const index_prefix& prefix, const data_key* key);

class index_file {
public:
  enum class home : uint8_t { disk, memory };

  /// Reads the head into `summary`. Returns null unless the segment has an index file of its own.
  /// `files` has a cache, here and below.
  static index_file_ptr open(const stream_files& files, const segment_file& segment,
                             segment_summary& summary);
  /// Takes the result of encode_index(). With `disk` the caller writes those bytes.
  static index_file_ptr of_bytes(const stream_files& files, const segment_file& segment,
                                 std::string bytes, home where);
  /// Scans the segment, through `from` if that is given, and keeps the index in memory.
  static result<index_file_ptr> build(const stream_files& files, const segment_file& segment,
                                      file* from = nullptr);
  /// Takes the content of a list file, and reads its head into `summary`. Null if it is malformed.
  static index_file_ptr of_list(const stream_files& files, std::shared_ptr<cold_object> object,
                                std::string bytes, home where, segment_summary& summary);
  /// The same from the file, or else from the object; then it writes the file anew.
  static result<index_file_ptr> open_list(const stream_files& files,
                                          const std::shared_ptr<cold_object>& object,
                                          segment_summary& summary);
  /// Returns the same index for a list file that was written meanwhile.
  index_file_ptr on_disk(const stream_files& files) const {
    return std::make_shared<index_file>(files, segment_, prefix_, head_, std::string{}, object_);
  }

  index_file(const stream_files& files, segment_file segment, index_prefix prefix, index_head head,
             std::string bytes, std::shared_ptr<cold_object> object = nullptr);
  ~index_file();
  index_file(const index_file&) = delete;
  index_file& operator=(const index_file&) = delete;

  const index_head& head() const { return head_; }
  /// Returns the messages that have a slot.
  const gap_set& stored() const { return *head_.stored; }
  bool is_in_memory() const { return !bytes_.empty(); }
  /// Returns a number that no other index in this process has.
  uint64_t number() const { return number_; }
  /// A directory may name any place, so a page is known by its kind too.
  page_cache::key key_of(const page_request& page) const {
    return {number_, uint64_t{page.place.offset} << 8 | static_cast<uint8_t>(page.kind)};
  }

  std::string path(const stream_files& files) const {
    return object_ ? files.list_path(segment_.header.salt)
                   : files.index_path(segment_.header.number);
  }
  /// Returns the content of its file. Waits for the disk.
  result<std::string> bytes(const stream_files& files) const {
    return is_in_memory() ? bytes_ : read_file(*files.system, path(files));
  }
  /// Opens the file for read(); null if the index is in memory.
  result<std::shared_ptr<file>> open_file(const stream_files& files) const;
  /// Keeps the pages readable after an erasure has removed the file.
  result<void> keep_open(const stream_files& files, open_permit permit = nullptr) const;
  /// Does so for an index on the disk if that needs no waiting, and returns whether it has.
  bool keep_if_cached(const stream_files& files, open_permit permit = nullptr) const;
  /// Returns whether the pages do not depend on the file's name.
  bool is_kept() const;
  /// Reads a page into the cache. Errors: `malformed` for a damaged one, and those of the file.
  result<page_ptr> read(const stream_files& files, file* from, const page_request& request,
                        wait_mode mode) const;

  /// Brings a page into memory, and for a pass those behind it; or else makes the successor, and
  /// returns null. `is_written` says that a missing file is worth a report.
  result<page_ptr> fetch(const stream_files& files, const page_request& request,
                         bool is_written) const;
  /// Returns the page of slots that has the message, from this index or its successors. `malformed`
  /// if the record is damaged or erased. `segment` reads the segment, which may have lost its name.
  result<page_ptr> fetch_slots(const stream_files& files, stream_seq message, file& segment) const;
  /// Checks all pages on the disk, and makes the successor if one is damaged.
  void check(const stream_files& files) const;
  /// Makes the successor. Reports and removes a file that is still this version.
  result<void> replace(const stream_files& files, bool is_written, file* segment = nullptr) const;

  /// Returns null until there is one.
  index_file_ptr successor() const;
  /// Returns whether replace() has found neither the index nor its segment.
  bool is_lost() const;
  /// Returns whether the last fetch(), replace() or keep_open() has failed.
  bool is_failing() const { return is_failing_; }
  /// Makes a group list lost. Returns false if it was so before.
  bool give_up() const;

private:
  result<page_ptr> cached_or_read(const stream_files& files, const page_request& request) const;
  /// Returns null if the page has no such slot.
  result<page_ptr> own_slots(const stream_files& files, stream_seq message) const;
  /// build(), with pauses after it has failed.
  result<index_file_ptr> rebuild(const stream_files& files, file* segment) const;
  result<void> make_successor(const stream_files& files, bool is_written, file* segment) const;

  const uint64_t number_;
  const std::shared_ptr<page_cache> cache_;
  const segment_file segment_;
  const index_prefix prefix_;
  const index_head head_;
  const std::string bytes_;
  const std::shared_ptr<cold_object> object_;

  mutable std::mutex replacing_;             // one thread scans, and the others wait for it
  mutable std::optional<error> failed_scan_; // these two under that mutex
  mutable uint64_t retries_ = 0;
  mutable std::atomic<bool> is_failing_{false};
  mutable std::mutex mutex_; // for the members below
  mutable index_file_ptr successor_;
  mutable std::shared_ptr<file> kept_;
  mutable open_permit permit_;
  mutable bool is_lost_ = false;
};

} // namespace troupe::storage

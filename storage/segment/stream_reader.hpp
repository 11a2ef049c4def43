// Reads records on the store's thread without waiting, from blocks or from what the system has
// cached.
//
// A read close behind an earlier one belongs to somebody who reads in order. Each such reader gets
// a window, which grows while it reads on; any other read fetches its own record only.
//
// Owned by its store.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "storage/files/file_system.hpp"
#include "storage/index/page_reader.hpp"
#include "storage/message.hpp"
#include "storage/segment/segment_file.hpp"
#include "storage/segment/stream_writer.hpp"

namespace troupe::storage {

/// For reading, expanded. A segment that was given up can be opened until the next job runs. With
/// `files.opener` it never waits: the result may be a `deferred_file` that is still closed.
result<std::shared_ptr<file>> open_segment(const stream_files& files, const segment& in);

class stream_reader {
public:
  struct open_file {
    std::weak_ptr<shared_file> of;
    const shared_file* known = nullptr;
    std::weak_ptr<file> handle; // lives as long as `kept` or a place has it
    std::shared_ptr<file> kept; // only with a permit, or if it is deferred
    open_permit permit;
  };

  stream_reader(const stream_files& files, page_reader& pages, const stream_writer& writer,
                std::vector<open_file> awaited = {})
      : files_(files), index_(pages.index()), pages_(pages), writer_(writer),
        open_(std::move(awaited)) {}

  /// Errors of place::read(); `not_found` only if the index lacks the message. The views live until
  /// the next call.
  result<message_view> read(stream_seq sequence);
  /// The same for a message whose record is located.
  result<message_view> read(stream_seq sequence, const record_spot& at);
  /// The places of one segment share a descriptor.
  result<place> place_of(stream_seq sequence);
  /// Returns place_of() as work for a thread that may wait for a page. `files` are the reader's.
  std::function<result<place>()> place_later(stream_seq sequence,
                                             std::shared_ptr<const stream_files> files);
  /// Closes the files of segments that are gone, so that their space is free.
  void close_removed();
  void close_files() { open_ = take_awaited_files(); }
  /// Frees the windows into such segments.
  void forget_removed();
  /// Returns the files that a prefetch has yet to open, for the reader that replaces this one.
  /// Without them a read would miss for ever if opening takes longer than the time between rests.
  std::vector<open_file> take_awaited_files();

private:
  static constexpr size_t min_window_bytes = 4 * 1024;
  static constexpr size_t max_window_bytes = 64 * 1024;
  static constexpr size_t max_windows = 256;
  static constexpr size_t max_open_files = 64;

  /// An offset plus its segment's salt: records of different files are far apart.
  using position = uint64_t;
  struct window {
    uint64_t salt = 0;
    uint64_t number = 0;
    uint64_t offset = 0;
    uint64_t used = 0; // on the clock of searches_
    std::string bytes;

    bool reaches(const segment& in, uint64_t at, size_t beyond) const {
      return at - offset < bytes.size() + beyond && salt == in.salt && number == in.number;
    }
  };

  result<std::shared_ptr<file>> file_of(const segment& in);
  result<std::string_view> fetch(const segment& in, uint64_t offset, size_t size);
  window& window_for(const segment& in, uint64_t offset, size_t size);
  size_t free_window();
  result<message_view> read_cold(stream_seq sequence, const record_spot& at);
  bool follows_single_read(position begin, size_t size);

  const stream_files& files_;
  const message_index& index_;
  page_reader& pages_;
  const stream_writer& writer_;
  std::string buffer_; // for a decrypted record
  window single_;      // the last record that was read alone
  std::vector<window> windows_;
  size_t last_window_ = 0;
  uint64_t searches_ = 0;
  std::vector<position> single_ends_; // a ring
  size_t oldest_single_ = 0;
  std::vector<open_file> open_; // the oldest first
};

} // namespace troupe::storage

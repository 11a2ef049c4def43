// The life of an opened stream: when it holds publishers back, refuses messages, gives its files
// up, opens them again and may end.
//
//   serving <-> full          no space: removals and reads go on
//   both     -> failed        a write has failed, so memory and files may differ
//                             the same for a leader that was deposed with staged changes
//   failed  <-> reopening     each second; success leads to `serving`, or to `full`
//   both     -> stopped       the device has failed: until the server starts again
//   any      -> finishing     writes what it has; `abandoning` if it has no files to write to
//
// Pure; times are those of the steady clock.
#pragma once

#include <chrono>
#include <cstdint>

#include "protocol/result.hpp"

namespace troupe::jetstream {

enum class stream_phase : std::uint8_t {
  serving,
  full,
  failed,
  reopening,
  stopped,
  finishing,
  abandoning,
};

/// Staged and not committed.
struct stream_backlog {
  std::uint64_t messages = 0;
  std::uint64_t bytes = 0;
};

class lifecycle_core {
public:
  using nanos = std::chrono::nanoseconds;

  /// Beyond `most`, messages are refused. Files in memory cannot be opened again.
  lifecycle_core(stream_backlog most, bool can_reopen) : most_(most), can_reopen_(can_reopen) {}

  stream_phase phase() const { return phase_; }
  /// The files match the memory.
  bool is_sound() const {
    return phase_ == stream_phase::serving || phase_ == stream_phase::full
           || phase_ == stream_phase::finishing;
  }
  bool is_ending() const {
    return phase_ == stream_phase::finishing || phase_ == stream_phase::abandoning;
  }
  /// The last failure was one of space.
  bool lacks_space() const { return lacks_space_; }
  nanos next_due() const { return due_; }

  // Back-pressure.

  bool holds_publisher(const stream_backlog& waiting) const {
    return waiting.bytes > hold_bytes || waiting.messages > most_.messages / 4;
  }
  bool releases_publishers(const stream_backlog& waiting) const {
    return waiting.bytes < hold_bytes / 4 && waiting.messages <= most_.messages / 8;
  }
  /// Local publishers are held back in time; only other servers may go on regardless.
  bool is_overrun(const stream_backlog& waiting, bool is_remote) const {
    return (is_remote && waiting.messages >= most_.messages) || waiting.bytes >= most_.bytes;
  }

  // Space.

  /// True if the phase has changed, between `serving` and `full`.
  bool on_disk_state(bool is_full, nanos now);

  // Failures.

  void on_failure(errc cause, nanos now);
  /// The staged changes may never be committed: the files are opened again at once.
  void on_deposed(nanos now);
  /// True: open the files on another thread, then call on_reopened().
  bool begin_reopen(nanos now, bool has_open_writes = false);
  /// True: go on with the new files.
  bool on_reopened(bool has_succeeded, nanos now);

  // Work on the files by another thread. It delays a reopening and the end.

  void begin_compaction();
  bool is_compacting() const { return is_compacting_; }
  void end_compaction() { is_compacting_ = false; }

  // The end.

  void finish();
  /// It has finished and given up its files, but its actor stays for another role.
  void suspend() { phase_ = stream_phase::abandoning; }
  bool may_end(bool has_open_writes) const;

private:
  static constexpr std::uint64_t hold_bytes = 8 << 20;

  stream_backlog most_;
  bool can_reopen_;
  stream_phase phase_ = stream_phase::serving;
  nanos due_ = nanos::max(); // `full` looks for room, `failed` reopens
  bool lacks_space_ = false, is_compacting_ = false, is_opening_ = false;
};

} // namespace troupe::jetstream

// The options of `troupe migrate`, and what its thread in the server has to tell it.
//
// Thread: any.
#pragma once

#include <chrono>
#include <cstdint>
#include <deque>
#include <mutex>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "actors/observe/migration_progress.hpp"
#include "protocol/codec/field_codec.hpp"

namespace troupe::jetstream {

struct migration_options {
  std::string account, stream; // empty: all
  bool is_dry_run = false, is_forced = false, as_json = false;
};

/// The counts in an event's text, by their names in the output of `--json`.
using event_counts = std::vector<std::pair<std::string_view, std::uint64_t>>;

struct run_event {
  enum class kind : std::uint8_t {
    moved = 0,
    would_move = 1,
    warning = 2,
    failed = 3,
    summary = 4
  } what{};
  std::string account, stream, text;
  event_counts counts{};
  std::chrono::nanoseconds pause{};
};

struct journal_page {
  std::string lines;    // new ones, each with its line break
  std::string progress; // of the present step
  bool has_ended = false, has_failed = false;
};

void fields(auto& io, migration_options& x) {
  io(x.account, x.stream, x.is_dry_run, x.is_forced, x.as_json);
}
void fields(auto& io, journal_page& x) { io(x.lines, x.progress, x.has_ended, x.has_failed); }

class run_journal {
public:
  explicit run_journal(const migration_options& options);

  /// Goes to the log too.
  void add(const run_event& event);
  void set_progress(std::string text);
  void set_figures(std::uint64_t moved, std::uint64_t left, std::uint64_t bytes_left);
  observe::migration_run_progress progress() const;
  void end();
  bool has_ended() const;

  /// At most 24 KiB of lines.
  journal_page read();
  void interrupt();
  /// Also if nobody has read it for five seconds.
  bool is_interrupted() const;

private:
  const bool as_json_;
  mutable std::mutex mutex_;
  std::deque<std::string> lines_;
  observe::migration_run_progress progress_;
  std::chrono::nanoseconds read_at_;
  bool is_interrupted_ = false;
};

} // namespace troupe::jetstream

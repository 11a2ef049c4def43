// Decides whether a stream still has the history in which a reader has taken its position.
//
// An old disk image, a power cut under lazy syncs or the restart of a memory stream makes a stream
// use sequences a second time, while its time of creation stays. Two messages with one sequence
// differ in their times, so a reader keeps the sequence and the time of one message: its anchor.
//
// Sources, mirrors and incremental backups use it. Pure.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace troupe {

/// The sequence of a message and the time that its stream has given it.
struct history_anchor {
  uint64_t sequence = 0;
  int64_t time = 0; // 0: the reader has no anchor
  bool operator==(const history_anchor&) const = default;
};

/// How far a reader has come in a stream.
struct history_position {
  uint64_t sequence = 0;
  /// The newest message whose time the reader knows. An anchor beyond `sequence` names no message,
  /// and says only that the reader has seen nothing newer than its time.
  history_anchor anchor{};

  /// Returns whether the anchor names a message that the stream can be asked for.
  bool has_exact_anchor() const { return anchor.time != 0 && anchor.sequence <= sequence; }
  bool operator==(const history_position&) const = default;
};

/// What a stream says about a reader's position.
struct history_report {
  uint64_t last = 0;       // the stream's last sequence
  int64_t anchor_time = 0; // of its message at the anchor's sequence; 0: it has none
  int64_t now = 0;         // by its clock; 0: not known
  bool operator==(const history_report&) const = default;
};

/// A request for a source's consumer has the position, and Troupe's response has the report.
inline constexpr std::string_view history_position_header = "Troupe-Position";
inline constexpr std::string_view history_report_header = "Troupe-History";
/// Names the consumer that the requested one replaces. Troupe starts a new durable consumer at its
/// unconfirmed messages, which would otherwise stay in a work queue for good.
inline constexpr std::string_view replaced_consumer_header = "Troupe-Replaces";

std::string to_text(const history_position& at);
std::string to_text(const history_report& report);
std::optional<history_position> read_history_position(std::string_view text);
std::optional<history_report> read_history_report(std::string_view text);

/// Compares one position with observations of the stream. The first verdict is final.
class history_check {
public:
  enum class verdict : uint8_t { undecided, same, rewound };

  /// `starts_after`: the sequence behind which the calls of on_message() begin.
  explicit history_check(const history_position& at = {}, uint64_t starts_after = 0);

  void on_report(const history_report& report);
  /// Takes the stream's messages in order. Decides at the position at the latest.
  void on_message(const history_anchor& message);
  /// Decides, since the stream has no further message. `last` is its last sequence, unless a
  /// report has named that.
  void on_end(uint64_t last);
  /// Decides without the anchor. The messages before it count as old ones if their times say so,
  /// unless the stream's clock is behind the anchor.
  void conclude();

  verdict result() const { return verdict_; }
  bool is_rewound() const { return verdict_ == verdict::rewound; }
  /// Returns whether a message before the anchor was newer than it. Either the history is new, or
  /// the stream's clock has gone back; only the anchor can tell.
  bool has_seen_newer() const { return has_seen_newer_; }
  /// Returns the sequence up to which no message was in doubt: `starts_after`, or that of a
  /// message with the anchor's time.
  uint64_t undoubted() const { return undoubted_; }
  /// Returns whether a search by the anchor's time finds the first message of a new history. It
  /// does not without an anchor, or if the new history is known to have older times.
  bool are_times_usable() const { return are_times_usable_; }

private:
  void compare_anchor(int64_t time);

  history_position at_;
  uint64_t undoubted_;
  verdict verdict_;
  bool has_doubt_ = false; // a message before the anchor has come, and nothing has proved it old
  bool is_clock_behind_ = false;
  bool has_report_ = false, has_seen_newer_ = false, are_times_usable_;
};

} // namespace troupe

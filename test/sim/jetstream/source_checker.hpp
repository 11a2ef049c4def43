// Judges a stream that has copied an origin which was rewound, while its source was edited.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>

namespace troupe::test {

/// Each message has a subject of its own.
struct source_history {
  struct message {
    bool is_confirmed = false; // by a PubAck of the origin
    bool is_owed = false;      // the source has asked for its subject ever since
    bool is_undone = false;    // a rewind has removed it from the origin
    bool may_repeat = false;   // a rewind has brought it back, and no time proves that it is old
  };

  std::map<std::string, message> published;
  std::map<uint64_t, std::string> copies; // by their sequences in the copy
  std::set<std::string> left_in_origin;
  bool is_work_queue = false; // the origin: only the source's confirmations remove its messages
  bool was_reported = false;  // a log has named a new history
  bool must_be_reported = false;
};

/// Returns the first violation; empty if there is none.
inline std::string check_source(const source_history& history) {
  std::map<std::string, size_t> counts;
  for (const auto& [sequence, subject] : history.copies)
    if (++counts[subject] > 1 && !history.published.at(subject).may_repeat)
      return subject + " was copied again, as " + std::to_string(sequence);
  for (const auto& [subject, one] : history.published) {
    if (!one.is_confirmed || one.is_undone || counts.contains(subject)) continue;
    if (history.is_work_queue && !history.left_in_origin.contains(subject))
      return subject + " has left the work queue without a copy";
    if (one.is_owed) return subject + " was not copied";
  }
  return history.must_be_reported && !history.was_reported ? "no log names the rewind" : "";
}

} // namespace troupe::test

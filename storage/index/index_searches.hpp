// Searches that the index answers without a read. Each keeps its progress: call advance() with the
// same filters until it returns true. The index may change between the calls.
//
// message_count and first_search work from the nearer end. Each follows the chains from the front
// until that has cost the price of a backward_scan, and then scans. If the scan gives up, the walk
// goes on where it has paused.
//
// The forms of advance() that take the index are pure, and see only resident segments. Those that
// take a page_reader add the paged ones. Between their calls the store may be opened anew, with
// more or fewer paged segments.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "storage/index/backward_scan.hpp"
#include "storage/index/paged_search.hpp"
#include "storage/index/subject_walk.hpp"

namespace troupe::storage {

/// Counts the matching messages from a sequence on, in O(matching subjects + the lesser of their
/// messages before it and the sequences behind it). A filter such as `a.>` that covers all subjects
/// costs as much as message_index::messages_from(). With each change reported, the count is exact
/// at its end, but for the messages that settle_observer has yet to hear of.
class message_count {
public:
  /// Without reports it may count messages that go meanwhile and miss those that come, and a
  /// removal makes it walk over the later messages of one subject too.
  using changes = change_reports;

  explicit message_count(stream_seq from, changes told = changes::reported)
      : wanted_(from), from_(from), told_(told) {}

  bool advance(const message_index& index, const subject_filters& filters, size_t at_most);
  /// Counts by the table from the stream's front, and otherwise the resident part first.
  step_result advance(page_reader& pages, const subject_filters& filters, size_t at_most);
  // Changes of matching subjects since the first call of advance().
  void on_append(stream_seq sequence, std::string_view subject);
  void on_remove(stream_seq sequence, std::string_view subject);

  uint64_t messages() const { return paged_ ? paged_->counted().messages : messages_; }
  /// None of them is before it.
  stream_seq first() const { return paged_ ? paged_->counted().first : first_; }

private:
  bool walk(const message_index& index, const subject_filters& filters, size_t at_most);
  bool scan(const message_index& index, const subject_filters& filters, size_t at_most);

  void choose_parts(const message_index& index, const subject_filters& filters);

  stream_seq wanted_; // before from_ if a paged_count has to follow
  std::optional<paged_count> paged_;
  std::shared_ptr<const void> paging_hold_; // paging would make the resident part begin again
  std::weak_ptr<const void> opening_;       // tells the index from that of a reopened store
  stream_seq resident_from_{};
  bool is_from_front_ = false; // of paged segments
  subject_walk walk_;
  std::optional<backward_scan> scan_;
  uint64_t scanned_ = 0;       // the messages in the part that scan_ has passed
  stream_seq first_scanned_{}; // none of them is before it
  stream_seq from_, first_{};
  uint64_t messages_ = 0;
  uint64_t earlier_ = 0; // visited messages before from_, in the subject of the pause
  stream_seq end_{};     // of the stream, at the first step
  changes told_;
  // Without reports.
  uint64_t later_ = 0;           // the other visited messages of that subject
  std::optional<uint64_t> gone_; // sequences without a message at the last step, if it was settled
  bool is_stale_ = false;        // earlier_ may count removed messages
};

/// Finds the last message up to a sequence of each matching subject.
class last_search {
public:
  using finding = std::function<void(std::string_view subject, stream_seq last)>;

  explicit last_search(stream_seq up_to = stream_seq{UINT64_MAX}) : up_to_(up_to) {}
  bool advance(const message_index& index, const subject_filters& filters, size_t at_most,
               const finding& found);
  step_result advance(page_reader& pages, const subject_filters& filters, size_t at_most,
                      const finding& found);

private:
  struct paged_subject {
    std::string name;
    stream_seq before;    // as find_paged_before() has left it
    stream_seq visited{}; // the latest message of its chain that find_before() has seen
  };

  /// As find_paged_before(), but those segments may be resident since the store was opened anew.
  static walk_outcome find_before(page_reader& pages, paged_subject& one, uint64_t until);

  std::vector<paged_subject> paged_; // that the last step of the walk has left
  bool has_walked_ = false;
  subject_walk walk_;
  stream_seq up_to_, best_{};
};

/// Finds the first `most` matching messages of those that the stream has at its beginning.
class first_search {
public:
  first_search(const message_index& index, size_t most) : end_(index.marks.next), most_(most) {}
  /// Passes over messages before `from`, which may grow from call to call.
  bool advance(const message_index& index, const subject_filters& filters, stream_seq from,
               size_t at_most);

  /// At the end, each match before it has been found. Until then it may fall.
  stream_seq end() const { return end_; }
  /// Descending. Some may be removed, or there twice.
  std::vector<stream_seq> take();

private:
  bool walk(const message_index& index, const subject_filters& filters, stream_seq from,
            size_t at_most);
  bool scan(const message_index& index, const subject_filters& filters, stream_seq from,
            size_t at_most);
  void keep(stream_seq match);

  subject_walk walk_;
  std::optional<backward_scan> scan_;
  std::vector<stream_seq> found_; // a heap, the highest first
  stream_seq end_;
  size_t most_;
  bool has_begun_ = false;
};

} // namespace troupe::storage

#include "storage/segment/stream_recovery.hpp"

#include <algorithm>
#include <memory>
#include <set>
#include <span>
#include <utility>

#include "protocol/invariant.hpp"
#include "storage/cold/cold_object.hpp"
#include "storage/cold/cold_segments.hpp"
#include "storage/index/group_list.hpp"
#include "storage/index/index_builder.hpp"
#include "storage/index/paged_builder.hpp"
#include "storage/segment/segment_summary.hpp"
#include "storage/segment/segment_tail.hpp"
#include "storage/segment/segment_walk.hpp"

namespace troupe::storage {
namespace {

class stream_recovery {
public:
  stream_recovery(const stream_files& files, open_mode mode, message_index& index,
                  const message_visitor& known, page_reader* pages)
      : files_(files), mode_(mode), index_(index), builder_(index), known_(known), pages_(pages) {
    if (pages != nullptr) paged_.emplace(index, *pages);
  }

  result<recovery_report> run() {
    auto found = repair_tail(files_);
    if (!found) return found.error();
    report_.cut_bytes = found->cut_bytes;
    report_.is_vouched = found->is_vouched;
    if (!found->segments.empty())
      first_ = index_.marks.live = index_.marks.next = found->segments.front().header.first;
    for (segment_file& file : found->segments) {
      if (files_.key && mode_ == open_mode::serve && (file.header.cipher == 0 || !file.has_header))
        if (auto done = encrypt_segment(files_, file); !done) return done.error();
      if (auto done = add_segment(file, &file == &found->segments.back()); !done)
        return done.error();
    }
    if (auto done = read_cold_log(found->has_cold_log, found->lists); !done) return done.error();
    const stream_seq local_from = std::max(live_, report_.cold.boundary);
    if (found->segments.empty() && local_from == stream_seq{}) return std::move(report_);
    join_ranges(erased_);
    const auto again = [&](size_t position) {
      return summary_of(found->segments[position], *index_.segments[position]);
    };
    if (auto done = remove_paged({{}, value(local_from)}); !done) return done.error();
    const stream_seq cold_from = local_from > live_ ? live_ : format::max_sequence;
    if (auto done = builder_.finish(local_from, again, cold_from); !done) return done.error();
    report_.live = live_;
    report_damage();
    if (auto done = find_unerased(); !done) return done.error();
    if (auto done = add_cold_segments(found->lists); !done) return done.error();
    if (auto done = add_paged_subjects(found->groups); !done) return done.error();
    // After all pages: a bad one may call for another start, and the visitor hears of a message
    // once.
    if (auto done = visit_segments(); !done) return done.error();
    if (auto done = erase_again(); !done) return done.error();
    if (found->segments.empty()) return std::move(report_);
    const segment& last = *index_.segments.back();
    report_.needs_new_segment |= last.is_damaged || last.is_paged();
    return std::move(report_);
  }

private:
  struct visited_segment {
    const segment_file* file;
    const segment* in;
    stream_seq end;
    int64_t newest; // of its messages with headers
  };

  result<void> add_segment(segment_file& file, bool is_last) {
    if (known_.on_segment) known_.on_segment();
    const stream_seq next = index_.marks.next;
    const bool is_in_order = file.has_header && file.header.first >= next;
    if (!is_in_order) {
      report_.notes.push_back(file.path
                              + (file.has_header ? ": begins before the segment in front of it ends"
                                                 : ": the header is damaged"));
      file.header.first = next;
      file.header.last_time = index_.marks.last_time;
    }
    if (file.header.first > next) report_.lost.push_back({next, file.header.first - next});

    const auto in = std::make_shared<segment>(file.header, file.path);
    in->is_damaged = !is_in_order;
    auto summary = paged_ ? paged_summary_of(file, *in, is_last) : summary_of(file, *in);
    if (!summary) return summary.error();
    in->set_stored(file.is_compressed() ? file.size : summary->end);
    builder_.add(in, *summary);
    for (const sequence_range& range : summary->removed)
      if (auto done = remove_paged(range); !done) return done;
    report_.ends.push_back(summary->marks.next);
    report_.has_id_files |= summary->has_id_files;
    live_ = std::max(live_, summary->marks.live);
    report_.mark = summary->mark.value_or(report_.mark);
    cold_record_ = std::max(cold_record_, summary->cold_record);
    report_.cold_record_in_last_segment = summary->cold_record;
    report_.is_mark_in_last_segment = summary->mark.has_value();
    for (const segment_damage& damage : summary->damage)
      damage_.emplace_back(in.get(), damage);
    const bool has_losses = !damage_.empty() || !report_.lost.empty();
    for (const sequence_range& range : summary->removed)
      if (has_losses || range.first < first_) removed_.push_back(range);
    erased_.insert(erased_.end(), summary->erased.begin(), summary->erased.end());
    report_.needs_new_segment = summary->is_closed || file.is_compressed() || in->end != file.size;
    report_.is_last_linked = file.is_linked;
    const int64_t newest = summary->newest_with_headers;
    if (known_.visit && newest != segment_summary::never)
      with_headers_.push_back({&file, in.get(), summary->marks.next, newest});
    return {};
  }

  std::optional<segment_summary> stored_summary(const segment_file& file) const {
    if (const auto bytes = read_file(*files_.system, files_.index_path(file.header.number)))
      if (auto summary = decode_index(*bytes, file, files_.key.get())) return summary;
    auto bytes = read_file(*files_.system, files_.summary_path(file.header.number));
    return bytes ? decode_summary(std::move(*bytes), file, files_.key.get()) : std::nullopt;
  }

  result<segment_summary> summary_of(const segment_file& file, segment& in) {
    if (mode_ == open_mode::serve && !in.is_damaged)
      if (auto summary = stored_summary(file)) {
        in.has_summary = true;
        return std::move(*summary);
      }
    auto bytes = load_segment(files_, file);
    if (!bytes) return bytes.error();
    return scan_segment(*bytes, file, files_.key.get());
  }

  result<void> remove_paged(sequence_range range) {
    return paged_ ? paged_->remove(range) : result<void>{};
  }

  /// Goes on without the cold messages, which a peer has to send.
  void leave_cold_part(std::string why) {
    report_.notes.push_back(std::move(why));
    report_.lacks_cold_log = true;
    report_.cold.rows.clear();
    report_.cold.boundary = {};
    report_.cold.number = std::max(report_.cold.number, cold_record_);
    live_ = std::max(live_, first_);
  }

  /// A replica asks a peer for the lists that the cold store does not give.
  void fetch_missing_lists(const std::set<std::string>& lists) {
    for (const auto& [number, state] : report_.cold.rows)
      if (!lists.contains(files_.list_path(state.row.salt)))
        if (const auto in = open_cold_segment(files_, index_, state.row); !in)
          return leave_cold_part(in.error().context);
  }

  result<void> read_cold_log(bool is_there, const std::set<std::string>& lists) {
    if (!is_there && cold_record_ == 0) return {};
    const bool may_lack_end = index_.segments.empty() || !damage_.empty() || !report_.notes.empty()
                              || index_.marks.next <= files_.synced;
    auto content = open_cold_log(files_, {cold_record_, may_lack_end     ? format::max_sequence
                                                        : live_ < first_ ? first_
                                                                         : stream_seq{}});
    if (!content && content.error().code == errc::io_failed && files_.has_peers) {
      leave_cold_part(files_.cold_log_path() + " is damaged or was cut short");
      return {};
    }
    if (!content) return content.error();
    report_.cold = std::move(*content);
    cold_content& cold = report_.cold;
    std::erase_if(cold.rows, [&](const auto& one) {
      const cold_row& row = one.second.row;
      if (row.end <= live_) cold.orders.try_emplace(row.name, row.name, cold_stage::unused);
      return row.end <= live_;
    });
    if (files_.has_peers && paged_) fetch_missing_lists(lists);
    if (cold.rows.empty() || paged_ || mode_ == open_mode::inspect) return {};
    return error{errc::unsupported, files_.directory + " has cold messages, so it has to be paged"};
  }

  result<std::shared_ptr<segment>> open_row(const cold_content::row_state& state) {
    if (known_.on_segment) known_.on_segment();
    auto in = open_cold_segment(files_, index_, state.row);
    for (auto at = state.removals.begin(); in && at != state.removals.end(); ++at) {
      const auto ranges = ranges_of(*at, **in);
      if (!ranges)
        return error{errc::io_failed, files_.cold_log_path() + " does not fit " + state.row.name};
      take_off_cold(**in, *at, *ranges);
    }
    return in;
  }

  /// `lists` has the names of the list files that are there.
  result<void> add_cold_segments(std::set<std::string> lists) {
    if (report_.lacks_cold_log) return {};
    std::vector<std::shared_ptr<segment>> all;
    for (const auto& [number, state] : report_.cold.rows) {
      lists.erase(files_.list_path(state.row.salt));
      if (!paged_) continue;
      auto in = open_row(state);
      // The next attempt finds that list missing.
      if (!in && in.error().code == errc::unavailable && files_.has_peers
          && remove_file(*files_.system, files_.list_path(state.row.salt)))
        pages_->fail(in.error());
      if (!in) return in.error();
      if (!all.empty()) all.back()->cold->object->lead_to((*in)->cold->object);
      all.push_back(std::move(*in));
    }
    for (const std::string& path : lists)
      if (auto done = remove_file(*files_.system, path); !done) return done;
    if (report_.cold.boundary == stream_seq{}) return {};
    if (paged_) report_.cold.rows.clear();
    const size_t stored = index_.segments.size() + all.size();
    index_.open_cold(std::move(all), report_.cold.boundary, std::max(live_, stream_seq{1}));
    report_.ends.erase(report_.ends.begin(),
                       report_.ends.begin()
                           + static_cast<ptrdiff_t>(stored - index_.segments.size()));
    return {};
  }

  result<void> add_paged_subjects(std::span<const uint64_t> groups) {
    open_group_lists(files_, index_, groups);
    const auto added = paged_ ? paged_->add_subjects() : result<void>{};
    // Also after a failure, so that the next start does not meet a bad list again.
    const auto removed = remove_unused_group_lists(files_, index_, groups);
    return added ? removed : added;
  }

  /// Gives the segment its `pages`, unless it is the last one and takes more messages.
  result<segment_summary> paged_summary_of(const segment_file& file, segment& in, bool is_last) {
    if (segment_summary head; !is_last && !in.is_damaged) {
      in.pages = index_file::open(files_, file, head);
      in.has_summary = in.pages != nullptr;
      if (in.pages) return head;
    }
    auto summary = summary_of(file, in);
    if (!summary) return summary;
    const bool is_intact = !in.is_damaged && summary->damage.empty();
    if (is_last && is_intact) return summary;
    summary->end = std::min(summary->end, file.size);
    auto bytes = encode_index(*summary, file, files_.key.get());
    if (!bytes && in.has_summary) { // a summary with a right sum that makes no sense
      summary = scan_stored_segment(files_, file);
      if (!summary) return summary;
      bytes = encode_index(*summary, file, files_.key.get());
    }
    invariant(bytes.has_value());
    in.has_summary = !in.is_damaged && summary->damage.empty() && write_index(in.number, *bytes);
    const auto home = in.has_summary ? index_file::home::disk : index_file::home::memory;
    in.pages = index_file::of_bytes(files_, file, std::move(*bytes), home);
    return summary;
  }

  /// Returns false if the disk is full or fails. Without a sync: a torn page is not used.
  bool write_index(uint64_t number, std::string_view bytes) const {
    const std::string path = files_.index_path(number);
    const auto created = files_.system->create(path);
    if (created && write_part(**created, 0, bytes)) return true;
    static_cast<void>(remove_file(*files_.system, path));
    return false;
  }

  result<void> visit_segments() {
    constexpr uint64_t most_look_back_bytes = 32 << 20;
    const int64_t since = known_.earliest(index_.marks.last_time);
    uint64_t read = 0;
    for (const visited_segment& one : std::exchange(with_headers_, {})) {
      if (one.newest < (read < most_look_back_bytes ? since : known_.since)) continue;
      read += one.file->size;
      if (auto done = visit_messages(one, since); !done) return done;
    }
    return {};
  }

  result<void> visit_messages(const visited_segment& one, int64_t since) {
    if (known_.on_segment) known_.on_segment();
    const segment_file& file = *one.file;
    auto bytes = load_segment(files_, file);
    if (!bytes) return bytes.error();
    const data_key* const key = file.has_encrypted_records() ? files_.key.get() : nullptr;
    for (segment_walk walk{*bytes, file.header}; walk.next();) {
      // The summary hides this damage, and the segment may go before a read or the scrub finds it.
      if (walk.what == segment_walk::item::damage && one.in->has_summary
          && !(walk.claimed >= file.header.first && walk.claimed < one.end
               && in_ranges(erased_, *walk.claimed)))
        index_.suspect(*one.in);
      const message_view& message = walk.record.message;
      if (walk.what == segment_walk::item::record && !message.headers.empty()
          && message.time >= since
          && format::open_message(walk.record, &(*bytes)[walk.offset], key))
        known_.visit(message);
      if (walk.what == segment_walk::item::record && walk.record.kind == format::record_kind::ids)
        if (const auto ids = unpack_ids(message.body, files_.key.get()))
          report_.ids.insert(report_.ids.end(), ids->begin(), ids->end());
    }
    return {};
  }

  void report_damage() {
    for (const auto& [in, damage] : damage_) {
      // A flipped bit may have given the record the sequence of an erased message elsewhere.
      if (damage.claimed && in_ranges(erased_, *damage.claimed)
          && in_ranges({damage.lost}, *damage.claimed)) {
        unerased_.push_back({in->number, damage.offset, damage.size, *damage.claimed});
        continue;
      }
      in->is_damaged = true;
      report_.lost.push_back(damage.lost);
      report_.notes.push_back(in->file->path + ": damaged at " + std::to_string(damage.offset)
                              + " to " + std::to_string(damage.offset + damage.size));
    }
    // A segment is deleted only after a durable frame has moved the stream's beginning past it.
    if (live_ != stream_seq{} && live_ < first_) report_.lost.push_back({live_, first_ - live_});
    removed_.push_back({{}, value(std::max(live_, report_.cold.boundary))});
    join_ranges(removed_);
    join_ranges(report_.lost);
    report_.lost = subtract_ranges(report_.lost, removed_);
    if (!report_.lost.empty() && report_.notes.empty())
      report_.notes.push_back(files_.directory + ": a segment is missing or was cut short");
  }

  /// A crash may have come between a removal and the overwriting of its bytes, or in the middle of
  /// that. Overwritten messages have no bytes in the index.
  result<void> find_unerased() {
    const auto note = [this](stream_seq sequence, const record_spot& record) {
      if (record.size == 0) return;
      changed_.push_back(record.in);
      unerased_.push_back({record.in->number, record.offset, record.size, sequence});
    };
    for (const sequence_range& range : erased_) {
      index_.visit_slots(range, [&](segment& in, size_t slot) {
        note(in.index.sequence(slot), message_index::spot{&in, slot}.record());
      });
      if (paged_)
        if (auto done = paged_->visit_records(range, note); !done) return done;
    }
    return {};
  }

  result<void> erase_again() {
    for (segment* const in : changed_)
      in->has_summary = false;
    for (const message_bytes& message : unerased_) {
      if (const member_range members = members_of(files_, index_, message.segment);
          !members.empty())
        drop_group_list(members.front());
      if (auto done = erase(files_, message, false); !done) return done;
    }
    return {};
  }

  const stream_files& files_;
  open_mode mode_;
  message_index& index_;
  index_builder builder_;
  std::optional<paged_builder> paged_;
  const message_visitor& known_;
  page_reader* pages_;
  recovery_report report_;
  stream_seq first_{}; // of the first segment
  stream_seq live_{};
  uint64_t cold_record_ = 0;
  std::vector<std::pair<segment*, segment_damage>> damage_;
  std::vector<visited_segment> with_headers_;
  std::vector<sequence_range> removed_; // wherever messages may be missing: these are not lost
  std::vector<sequence_range> erased_;
  std::vector<message_bytes> unerased_;
  std::vector<segment*> changed_; // that have slots for those
};

} // namespace

result<recovery_report> recover_stream(const stream_files& files, open_mode mode,
                                       message_index& index, const message_visitor& known,
                                       page_reader* pages) {
  return stream_recovery{files, mode, index, known, pages}.run();
}

} // namespace troupe::storage

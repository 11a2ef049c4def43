#include "storage/stream_store.hpp"

#include <sodium.h>

#include <algorithm>
#include <stdexcept>
#include <string>
#include <string_view>
#include <utility>

#include "protocol/invariant.hpp"
#include "protocol/subject/subject.hpp"
#include "storage/cold/cold_object.hpp"
#include "storage/replica/entry_recorder.hpp"
#include "storage/store_snapshot.hpp"

namespace troupe::storage {
namespace {

constexpr size_t disk_segment_bytes = 32 << 20;
constexpr size_t memory_segment_bytes = 1 << 20;

/// A removal from the front reads the subjects of its first messages, so that nothing is left to
/// settle: those of a few, or of more if that costs less than a pass over all subjects.
constexpr size_t few_messages = 64, some_messages = 2048, subjects_per_read = 16;
constexpr size_t most_bytes_read = 4 << 20;

bool is_ready_to_page(const message_index& index, const segment& in) {
  // The index lacks an erased message, which an entry may count until it is settled.
  const bool may_lack_one =
      in.erasures > 0 && index.is_unsettled() && in.index.first() < index.marks.live;
  return in.new_pages && in.file && !may_lack_one;
}

uint64_t system_random() {
  uint64_t number;
  randombytes_buf(&number, sizeof number);
  return number;
}

std::shared_ptr<const cold_access> no_cold_store() {
  static const auto none =
      std::make_shared<const cold_access>(nullptr, std::make_shared<range_cache>(0));
  return none;
}

store_options completed(store_options options) {
  const bool in_memory = options.kind == medium::memory;
  if (options.segment_bytes == 0)
    options.segment_bytes = in_memory ? memory_segment_bytes : disk_segment_bytes;
  options.segment_bytes = std::min<size_t>(options.segment_bytes, disk_segment_bytes);
  if (in_memory) options.recent_bytes = 0;
  if (!options.random) options.random = system_random;
  return options;
}

} // namespace

stream_store::stream_store(file_system& files, store_options options)
    : files_(std::make_shared<stream_files>(stream_files{
          &files, options.directory, options.key, options.on_lost, options.synced,
          std::clamp<uint64_t>(options.group_size, 1, max_group_members), options.on_read_failure,
          options.cache, options.on_bad_index, life_, options.opener,
          options.cold ? options.cold : no_cold_store(), options.has_peers})),
      options_(completed(std::move(options))), index_(options_.kind) {}

stream_store::~stream_store() {
  for (store_snapshot* one : snapshots_)
    one->on_store_closed();
}

result<std::unique_ptr<stream_store>> stream_store::open(file_system& files, store_options options,
                                                         const message_visitor& known) {
  stream_marks extent;
  if (options.extent != extent_rule::none) {
    const auto stored = read_extent(files, options.directory);
    if (!stored) return stored.error();
    extent = stored->messages;
  }
  if (options.extent == extent_rule::skip) options.synced = extent.next - 1;
  // The store has removed an index that contradicts its segment, so the next start scans that one.
  for (size_t attempts = 1;; ++attempts) {
    std::unique_ptr<stream_store> store{new stream_store{files, options}};
    store->options_.pages = options.pages && options.kind == medium::disk;
    const auto done = store->recover(known, extent);
    constexpr size_t attempts_for_lists = 16; // a replica removes one bad list in each
    if (!done && store->pages_.failure()
        && attempts <= store->index_.segments.size() + (options.has_peers ? attempts_for_lists : 0))
      continue;
    if (!done) return done.error();
    store->set_paging(options.pages);
    return store;
  }
}

void stream_store::check_extent(const stream_marks& extent) {
  const stream_marks& found = index_.marks;
  const bool is_short = found.next < extent.next, lacks_removals = found.live < extent.live;
  if (is_short || lacks_removals)
    recovery_.notes.push_back(options_.directory
                              + ": the newest segment is missing or was cut short. The stream had "
                                "reached sequence "
                              + std::to_string(value(extent.next) - 1) + ", its files end at "
                              + std::to_string(value(found.next) - 1)
                              + ", and removed messages may return");
  if (is_short) {
    const stream_seq first = std::max(found.next, extent.live);
    recovery_.lost.push_back({first, extent.next - first});
    join_ranges(recovery_.lost);
  }
  // The entry has to stay until the skip is durable. A new stream has nothing durable yet.
  if (is_short ? options_.extent == extent_rule::skip : index_.segments.empty()) return;
  if (found.next != extent.next || recovery_.live != extent.live)
    (void)write_extent(*files_->system, options_.directory,
                       stream_marks{found.next, recovery_.live, found.last_time});
}

result<void> stream_store::recover(const message_visitor& known, const stream_marks& extent) {
  index_.marks.next = index_.marks.live = options_.first;
  auto report = recover_stream(*files_, options_.mode, index_, known,
                               pages() && options_.mode == open_mode::serve ? &pages_ : nullptr);
  if (!report) return report.error();
  recovery_ = std::move(*report);
  const bool keeps_extent = options_.extent != extent_rule::none;
  if (keeps_extent) check_extent(extent);
  if (keeps_extent && index_.messages() == 0 && recovery_.notes.empty())
    park_extent(*files_->system, options_.directory);
  if (options_.on_lost) std::ranges::for_each(recovery_.lost, options_.on_lost);
  if (options_.kind == medium::disk && (known.visit || options_.mode == open_mode::inspect)) {
    const int64_t since = known.visit ? known.earliest(index_.marks.last_time) : INT64_MAX;
    if (auto done = ids_.open(*files_, since, index_.marks.next - 1, recovery_); !done) return done;
  }
  cold_ledger_.open(recovery_.cold);
  writer_.emplace(files_,
                  writer_options{options_.stream_id, options_.segment_bytes, options_.recent_bytes,
                                 options_.random, options_.kind, keeps_extent},
                  index_, ids_, cold_ledger_);
  writer_->note_cold_record(recovery_.cold_record_in_last_segment);
  writer_->set_mark(recovery_.mark, recovery_.is_mark_in_last_segment);
  if (recovery_.is_last_linked) writer_->note_link();
  if (recovery_.needs_new_segment) writer_->begin_segment();
  if (!recovery_.is_vouched) writer_->vouch();
  if (options_.extent == extent_rule::skip && index_.marks.next < extent.next)
    skip(extent.next - index_.marks.next, std::max(extent.last_time, index_.marks.last_time));
  reader_.emplace(*files_, pages_, *writer_);
  cold_.emplace(
      cold_keeper::parts{*files_, index_, pages_, upkeep_, cold_ledger_, *writer_, reader_});
  if (index_.messages() == 0 || index_.marks.live < index_.cold_end()) return {};
  std::string buffer;
  const auto first = place_later(index_.marks.live)();
  if (!first && first.error().code != errc::malformed) return first.error();
  if (const auto message = first ? first->read(buffer, wait_mode::may_wait) : first.error()) {
    timed_ = message->sequence;
    first_time_ = message->time;
  }
  rest();
  return {};
}

std::function<result<void>()> stream_store::prefetch(stream_seq sequence) const {
  if (needs_cold_store(sequence)) return prefetch_cold(sequence);
  auto locate = place_later(sequence < index_.cold_end() ? only_pages : sequence);
  return [fetch_pages = pages_.take_misses(), locate = std::move(locate), files = files_,
          is_withheld = is_page_withheld_]() -> result<void> {
    if (is_withheld) *is_withheld = false;
    result<void> fetched = fetch_pages();
    if (!fetched && files->on_read_failure) files->on_read_failure(fetched.error());
    const result<place> where = locate(); // the failed page may be that of another reader
    std::string buffer;
    const auto message = where ? where->read(buffer, wait_mode::prefetch) : where.error();
    if (message) return fetched;
    const error& why = message.error();
    if (why.code == errc::not_found || why.code == errc::malformed) return fetched;
    if (files->on_read_failure) files->on_read_failure(why);
    return why;
  };
}

result<void>
stream_store::wait_for_reads(const std::function<std::optional<stream_seq>()>& call) const {
  while (const std::optional<stream_seq> missing = call())
    if (auto done = prefetch(*missing)(); !done) return done;
  return {};
}

// Pages.

void stream_store::set_paging(bool on) {
  options_.pages = on && options_.kind == medium::disk;
  if (on && options_.withholds_page && !is_page_withheld_)
    is_page_withheld_ = std::make_shared<std::atomic<bool>>(false);
}

bool stream_store::withholds_page() const {
  if (has_planned_pages_ || !(*is_page_withheld_ || options_.withholds_page())) return false;
  *is_page_withheld_ = true;
  ++page_waits_;
  return true;
}

std::optional<stream_seq> stream_store::with_pages_for(std::span<const planned_removal> removals,
                                                       const std::function<void()>& change) {
  if (!removals.empty() && lacks_page()) return only_pages;
  has_planned_pages_ = true;
  bool is_done = true;
  if (removals.empty() || !index_.has_paged_segments()) change(); // an exception ends the store
  else is_done = upkeep_.with_pages_for(removals, change);
  has_planned_pages_ = false;
  return is_done ? std::nullopt : std::optional{only_pages};
}

bool stream_store::can_page() const {
  constexpr ptrdiff_t most_held_segments = 8;
  if (!pages() || writer_->is_replacing() || !compaction_.expired()) return false;
  const auto first = index_.first_resident();
  const ptrdiff_t full = index_.segments.end() - first - 1;
  return full > 0 && is_ready_to_page(index_, **first)
         && (index_.paging_hold.use_count() == 1 || full > most_held_segments);
}

void stream_store::page_full_segments() {
  constexpr int most_at_once = 16;
  // A pass that began anew for each segment might never reach the last subjects.
  if (index_.is_unchaining() || !can_page()) return;
  // All at once, so that a count which has held them off gets the same time again.
  for (int count = 0; count < most_at_once; ++count) {
    segment& in = **index_.first_resident();
    if (!is_ready_to_page(index_, in)) break;
    for (store_snapshot* one : snapshots_)
      one->before_paging(in, in.new_pages);
    index_.page_next(std::exchange(in.new_pages, nullptr));
  }
}

void stream_store::adopt_new_pages() {
  for (const auto& in : index_.segments) {
    if (!in->is_paged()) break;
    if (in->new_pages && pages_.adopt(*in, in->new_pages)) in->new_pages = nullptr;
    else if (!in->new_pages) pages_.adopt_successor(*in);
  }
  pages_.close_removed();
}

/// The leader takes its entry at the end of each turn, so the caller finds room after its prefetch.
bool stream_store::defers_removal(stream_seq sequence) const {
  if (!recorder_) return false;
  // A follower plans the pages of local removals by the cold messages that it had before the entry.
  const bool follows_cold = recorder_->has_cold_removal() && sequence >= index_.cold_end();
  if (!follows_cold && (!recorder_->is_full_of_paged_removals() || !may_be_paged(sequence)))
    return false;
  pages_.yield();
  return true;
}

// Appending.

stream_seq stream_store::append(std::string_view subject, std::string_view headers,
                                std::string_view body, int64_t time) {
  const message_view message{index_.marks.next, time, subject, headers, body};
  const uint64_t offset = writer_->append(format::record_kind::message, message);
  index_.add(message, offset, format::record_size(message, options_.key.get()));
  if (recorder_) recorder_->on_append(message);
  if (observer_) observer_->on_append(message.sequence, subject);
  return message.sequence;
}

void stream_store::skip(uint64_t count, int64_t time) {
  if (count == 0) return;
  stream_marks& marks = index_.marks;
  writer_->append(format::record_kind::skip, {marks.next + (count - 1), time, {}, {}, {}});
  if (recorder_) recorder_->on_skip({marks.next, count}, time);
  marks.next = marks.next + count;
  marks.last_time = time;
  if (index_.messages() == 0) marks.live = marks.next;
}

uint64_t stream_store::size_of(size_t subject, size_t headers, size_t body) const {
  return index_.accounted(format::record_bytes + subject + headers + body, headers > 0);
}

// Removing.

std::optional<removed> stream_store::remove_known(stream_seq sequence, std::string_view subject,
                                                  bool erase) {
  if (defers_removal(sequence)) return std::nullopt;
  if (sequence < index_.cold_end()) return remove_cold(sequence, std::string{subject}, erase);
  const auto facts = upkeep_.prepare(sequence, subject);
  if (!facts) return std::nullopt;
  const bool needs_pages = may_be_paged(sequence) || facts->last_paged != stream_seq{};
  if (recorder_) recorder_->on_remove(sequence, subject, erase, needs_pages);
  return remove_unrecorded(sequence, subject, *facts, erase);
}

void stream_store::erase_record(stream_seq sequence, const record_spot& record) {
  ++erasures_;
  for (store_snapshot* one : snapshots_)
    one->before_erase(record, sequence);
  if (record.in->is_paged()) pages_.try_to_keep_index(*record.in);
  writer_->erase(sequence, record);
}

removed stream_store::remove_unrecorded(stream_seq sequence, std::string_view subject,
                                        const removal_facts& facts, bool erase) {
  if (observer_ || erase) subject = removed_subject_.assign(subject);
  if (erase) erase_record(sequence, facts.record);
  if (const auto at = snapshots_.empty() ? message_index::spot{} : index_.find(sequence))
    for (store_snapshot* one : snapshots_)
      one->before_remove(*at.in, at.slot);
  if (sequence != index_.marks.live) writer_->removed(sequence);
  const removed gone = index_.remove(sequence, subject, facts);
  if (observer_) observer_->on_remove(sequence, subject);
  return gone;
}

result<removed> stream_store::remove(stream_seq sequence, std::string_view subject, bool erase) {
  if (!contains(sequence)) return error{errc::not_found, "no message found"};
  if (const auto gone = lacks_page() ? std::nullopt : remove_known(sequence, subject, erase))
    return *gone;
  return error{errc::unavailable, "would wait"};
}

result<removed> stream_store::remove(stream_seq sequence, bool erase) {
  const auto message = read(sequence);
  if (!message && message.error().code != errc::malformed) return message.error();
  std::optional<removed> gone;
  if (message) gone = remove_known(sequence, message->subject, erase);
  else if (index_.find(sequence)) gone = remove_known(sequence, index_.subject_of(sequence), erase);
  else if (const auto subject = upkeep_.subject_of(sequence)) // the record is damaged
    gone = remove_known(sequence, *subject, erase);
  if (gone) return *gone;
  return error{errc::unavailable, "would wait"};
}

std::optional<stream_seq> stream_store::erase_removed(stream_seq sequence) {
  if (sequence >= index_.marks.next || contains(sequence)) return std::nullopt;
  if (lacks_page()) return only_pages;
  if (sequence >= index_.resident_from()) {
    index_.visit_slots({sequence, 1}, [&](segment& in, size_t slot) {
      if (in.file && in.index.size(slot) > 0)
        erase_record(sequence, message_index::spot{&in, slot}.record());
    });
    return std::nullopt;
  }
  const auto record = upkeep_.removed_record(sequence);
  if (!record) return only_pages;
  if (record->in != nullptr) erase_record(sequence, *record);
  return std::nullopt;
}

attempt<removed> stream_store::remove_before(stream_seq sequence) {
  removed total;
  const stream_marks& marks = index_.marks;
  if (sequence > marks.live && sequence < marks.next && lacks_page()) return {{}, only_pages};
  if (sequence > marks.live && sequence < index_.cold_end()) sequence = next_live(sequence);
  if (sequence > marks.live && sequence < index_.cold_end()
      && next_live((*index_.segment_from(sequence))->first()) < sequence)
    return remove_cold_before(sequence);
  const std::optional<segment_rest> paged_rest = upkeep_.prepare_front(sequence);
  if (!paged_rest) return {{}, only_pages};
  if (recorder_ && sequence > marks.live) recorder_->on_remove_before(sequence, marks.next);
  if (observer_ && sequence > marks.live) observer_->before_remove_before(sequence);
  const stream_seq end = std::clamp(sequence, marks.live, marks.next);
  const bool is_small =
      end - marks.live <= std::min(some_messages, index_.subjects().size() / subjects_per_read);
  while (marks.live < end && marks.live >= index_.cold_end()
         && total.messages < (is_small ? some_messages : few_messages)
         && total.bytes < most_bytes_read) {
    const record_spot record = pages_.locate(marks.live).known;
    if (record.in == nullptr) break;
    const auto message = reader_->read(marks.live, record);
    const auto facts =
        message ? upkeep_.prepare(marks.live, message->subject, record) : std::nullopt;
    if (!facts) break;
    const removed one = remove_unrecorded(marks.live, message->subject, *facts, false);
    total.messages += one.messages;
    total.bytes += one.bytes;
  }
  const removed rest = index_.remove_before(sequence, *paged_rest);
  return {{total.messages + rest.messages, total.bytes + rest.bytes}};
}

walk_outcome stream_store::purge_paged(purge_request& request, size_t at_most) {
  const subject_filters filters{{request.filter}};
  const uint64_t until = steps_until(index_.steps, at_most);
  segment_pass& pass = request.paged;
  at_most = std::max<size_t>(at_most, 1);
  std::vector<stream_seq> messages;
  bool has_removed = false;
  const auto visit = [&](const visited_run& run) {
    if (run.last() < std::max(pass.low, index_.marks.live)) return walk_outcome::done;
    const auto e = upkeep_.settled_entry(run.subject());
    uint64_t left = e.known ? e.known->total() : 0;
    if (!e.needs_read && left <= request.keep) return walk_outcome::done;
    if (e.needs_read || !run.read(std::max(pass.low, index_.marks.live), pass.high, messages))
      return walk_outcome::miss;
    if (run.is_cold()) {
      const auto count = std::min<uint64_t>({messages.size(), left - request.keep, at_most});
      const auto gone = remove_oldest_cold(std::span{messages}.first(count), run.subject());
      if (!gone) return walk_outcome::miss;
      request.total.messages += gone->messages;
      request.total.bytes += gone->bytes;
      index_.steps += count;
      return count < at_most ? walk_outcome::done : walk_outcome::more;
    }
    for (auto at = messages.begin(); at != messages.end() && left > request.keep; ++at, --left) {
      if (std::exchange(has_removed, true) && ++index_.steps >= until) return walk_outcome::more;
      const auto gone = remove_known(*at, run.subject(), false);
      if (!gone) return walk_outcome::miss;
      request.total.messages += gone->messages;
      request.total.bytes += gone->bytes;
    }
    return walk_outcome::done;
  };
  while (const auto in =
             pass.enter(index_, filters, {}, std::min(request.before, index_.resident_from()))) {
    if (const auto how = pass.walk.advance(pages_, *in, filters, until, visit);
        how != walk_outcome::done)
      return how;
    pass.low = pass.high;
    if (index_.steps >= until) return walk_outcome::more;
  }
  return walk_outcome::done;
}

std::optional<stream_seq> stream_store::purge(purge_request& request, size_t at_most) {
  const stream_seq before = std::min(request.before, index_.marks.next);
  const auto count = [&](const removed& gone) {
    request.total.messages += gone.messages;
    request.total.bytes += gone.bytes;
  };
  if (request.filter == any_tail && request.keep == 0) {
    const attempt<removed> gone = remove_before(before);
    count(gone.known);
    request.done = !gone.needs_read;
    return gone.needs_read;
  }
  if (lacks_page()) return only_pages;
  if (const auto how =
          index_.has_paged_segments() ? purge_paged(request, at_most) : walk_outcome::done;
      how != walk_outcome::done)
    return step_of(how, pages_).needs_read;
  std::vector<std::string> found;
  const auto note = [&](std::string_view subject, message_index::entry e) {
    if (index_.normalize(e) && e.messages > request.keep && e.first < before)
      found.emplace_back(subject);
  };
  std::string next = request.next_subject;
  request.done = !visit_entries(request.filter, next, at_most, note);
  for (const std::string& subject : found)
    for (;; --at_most) {
      const auto [left, missing] = upkeep_.settled_entry(subject);
      // Paged messages that are left are older ones, which stay.
      if (!missing
          && (!left || left->paged > 0 || left->messages <= request.keep || left->first >= before))
        break;
      const auto gone =
          missing || at_most == 0 ? std::nullopt : remove_known(left->first, subject, false);
      if (!gone) {
        request.next_subject = subject;
        request.done = false;
        return at_most == 0 && !missing ? std::nullopt : std::optional{only_pages};
      }
      count(*gone);
    }
  request.next_subject = std::move(next);
  return std::nullopt;
}

stream_seq stream_store::old_segments_end(int64_t time) const {
  for (const auto& in : index_.segments)
    if (in->messages > 0 && in->last_time >= time) return std::max(in->first(), index_.marks.live);
  return index_.marks.next;
}

step_result stream_store::settle(size_t at_most) {
  if (pages_.failure()) throw std::runtime_error(pages_.failure()->context);
  page_full_segments();
  index_.unchain(at_most);
  if (index_.is_unsettled() && lacks_page()) return {false, only_pages};
  if (const auto how = upkeep_.settle(steps_until(index_.steps, at_most));
      how != walk_outcome::done)
    return step_of(how, pages_);
  index_.settle(at_most);
  if (!upkeep_.look_ahead()) return {false, only_pages};
  return {!has_settling_work()};
}

// Writing.

std::shared_ptr<write_job> stream_store::take_job(durability when) {
  auto job = writer_->take_job(when == durability::now);
  for (store_snapshot* one : snapshots_)
    if (job && job->removes_files()) one->keep_removed_files(*job);
  return job;
}

void stream_store::committed(write_job& job) {
  writer_->committed(job);
  for (store_snapshot* one : snapshots_)
    one->drop_written_blocks();
  if (job.erases()) reader_->close_files(); // a copy may have replaced one
  reader_->close_removed();
  pages_.close_removed();
  if (job.removes_files()) reader_->forget_removed();
}

result<void> stream_store::commit_here() {
  const auto job = take_job();
  if (!job) return {};
  if (auto done = job->run(); !done) return done;
  committed(*job);
  return {};
}

void stream_store::rest() {
  writer_->rest();
  pages_.rest();
  reader_.emplace(*files_, pages_, *writer_, reader_->take_awaited_files());
}

void stream_store::set_space_rule(const space_rule& rule) {
  rule_ = rule;
  writer_->set_rule(rule);
}

bool stream_store::can_plan_compaction() const {
  if (writer_->is_replacing()) return false;
  // A stream at its limit may never be settled, and has to page all the same.
  const auto first = index_.first_resident();
  return !index_.is_unsettled()
         || (pages() && *first != index_.segments.back() && needs_index(**first, true));
}

std::shared_ptr<compaction> stream_store::plan_compaction() {
  if (writer_->is_replacing()) return nullptr;
  if (index_.segments.size() < 2) return nullptr;
  adopt_new_pages();
  page_full_segments();
  // The index of a paged copy is in memory until it is written, so many copies must not delay that.
  std::shared_ptr<compaction> work;
  if (std::exchange(has_copied_, false) && pages()) work = plan_summaries(*files_, index_, true);
  if (!work) {
    work = plan_copy(*files_, index_,
                     {options_.stream_id, options_.random(), space().segment_bytes, compress_,
                      rule_.parts, rule_.most_copied});
    has_copied_ = work != nullptr;
  }
  if (!work && options_.kind == medium::disk) work = plan_summaries(*files_, index_, pages());
  compaction_ = work;
  return work;
}

std::shared_ptr<compaction> stream_store::plan_group_list() {
  if (writer_->is_replacing() || !pages() || rule_.is_disk_full) return nullptr;
  adopt_new_pages();
  auto work = storage::plan_group_list(files_, index_, options_.segment_bytes);
  // It would put off the copies that a lack of space needs.
  return rule_.parts > space_rule{}.parts ? nullptr : work;
}

void stream_store::compacted(const compaction& done) {
  compaction_.reset();
  done.install(index_, *writer_);
  writer_->vouch();
}

} // namespace troupe::storage

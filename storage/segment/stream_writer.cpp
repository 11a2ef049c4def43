#include "storage/segment/stream_writer.hpp"

#include <algorithm>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "protocol/invariant.hpp"
#include "storage/bytes.hpp"
#include "storage/cold/cold_object.hpp"
#include "storage/index/group_list.hpp"

namespace troupe::storage {
namespace {

/// An empty stream at rest keeps its segment within one block of the disk.
constexpr uint64_t most_bytes_when_empty = 2048;
/// A stream with messages may keep this much allocated at rest.
constexpr uint64_t room_at_rest = 64 * 1024;
constexpr uint64_t most_room_ahead = 4 << 20;

std::vector<sequence_range> as_ranges(std::vector<stream_seq>& sequences) {
  std::sort(sequences.begin(), sequences.end());
  sequences.erase(std::unique(sequences.begin(), sequences.end()), sequences.end());
  std::vector<sequence_range> ranges;
  for (const stream_seq s : sequences)
    extend_ranges(ranges, s);
  return ranges;
}

} // namespace

stream_writer::stream_writer(std::shared_ptr<const stream_files> files, writer_options options,
                             message_index& index, stream_ids& ids, cold_ledger& cold)
    : files_(std::move(files)), options_(std::move(options)), index_(index), ids_(ids), cold_(cold),
      extent_(index.marks) {
  if (index_.first_local() == index_.segments.end()) begin_segment();
  else told_ = index_.marks;
}

// Encoding.

void stream_writer::rotate() {
  close_segment();
  begin_segment();
}

void stream_writer::close_segment() {
  if (is_drafting()) drop_draft();
  if (!frame_open_) open_frame(0);
  close_frame(frame_end::segment);
  active().index.seal();
  sealing_.push_back(index_.segments.back());
}

void stream_writer::begin_draft(std::shared_ptr<draft> file) {
  close_segment();
  begin_segment(file->salt);
  draft_ = std::make_unique<drafted_segment>(std::move(file), index_.segments.back());
}

void stream_writer::end_draft() {
  if (draft_) draft_->is_complete = true;
}

void stream_writer::set_mark(raft::log_position at, bool is_in_last_segment) {
  mark_ = at;
  has_mark_ = is_in_last_segment;
  if (!is_drafting() || !frame_open_) return;
  close_frame(frame_end::frame);
  draft_->outline.last = at;
  draft_->entry_bytes = draft_->outline.end;
}

void stream_writer::begin_segment(uint64_t salt) {
  format::segment_header header;
  header.stream_id = options_.stream_id;
  const bool is_first = index_.segments.empty() || active().cold;
  header.number = header.last_number = is_first ? 1 : active().last_number + 1;
  header.first = index_.marks.next;
  header.last_time = index_.marks.last_time;
  header.salt = salt;
  header.cipher = files_->key ? 1 : 0;
  cover_ = !index_.segments.empty();
  told_cold_ = 0;
  has_mark_ = is_linked_ = false;
  closed_bytes_.reset();
  const auto fresh = std::make_shared<segment>(header, files_->segment_path(header.number));
  index_.segments.push_back(fresh);
  creating_.push_back(fresh);
  told_durable_ = 0;
  // A frame in the new segment must confirm that the last job of the old one is durable.
  told_end_ = cover_ ? format::header_bytes : 0;

  add_block(format::header_bytes);
  block& in = *pieces_.back().data;
  format::encode_header(header, in.data.get());
  in.used = fresh->end = format::header_bytes;
  unwritten_ += format::header_bytes;
}

void stream_writer::add_block(size_t at_least) {
  std::shared_ptr<block> data;
  if (!spare_.empty() && spare_.back()->capacity >= at_least) {
    data = std::move(spare_.back());
    spare_.pop_back();
    data->used = 0;
  } else {
    data = std::make_shared<block>(std::max(at_least, next_block_));
    next_block_ =
        std::min(2 * next_block_, std::clamp(buffer_bytes(), min_block_bytes, max_block_bytes));
  }
  pieces_.push_back({index_.segments.back(), active().end, std::move(data), 0});
}

char* stream_writer::reserve(size_t size, stream_seq sequence) {
  if ((active().end + format::frame_bytes + size > options_.segment_bytes
       && active().end > format::header_bytes)
      || !active().index.reaches(sequence))
    rotate();
  if (frame_open_) {
    const block& in = *pieces_.back().data;
    if (in.used - frame_at_ + size > format::max_frame_bytes || in.used + size > in.capacity)
      close_frame(frame_end::frame);
  }
  if (!frame_open_) open_frame(size);
  block& in = *pieces_.back().data;
  char* const at = in.data.get() + in.used;
  in.used += size;
  active().end += size;
  unwritten_ += size;
  ++frame_records_;
  return at;
}

void stream_writer::open_frame(size_t room) {
  // The frames of a draft do not depend on the ends of blocks.
  const size_t needed =
      std::max(format::frame_bytes + room, is_drafting() ? format::max_frame_bytes : 0);
  if (pieces_.empty() || pieces_.back().data->capacity - pieces_.back().data->used < needed)
    add_block(is_drafting() ? std::max(needed, max_block_bytes) : needed);
  block& in = *pieces_.back().data;
  frame_open_ = true;
  frame_records_ = 0;
  frame_at_ = in.used;
  in.used += format::frame_bytes;
  active().end += format::frame_bytes;
  unwritten_ += format::frame_bytes;
}

void stream_writer::close_frame(frame_end ends) {
  if (!frame_open_) return;
  invariant(told_.next <= index_.marks.next && told_.live <= index_.marks.live);
  invariant(index_.marks.live <= index_.marks.next);
  frame_open_ = false;
  const block& in = *pieces_.back().data;
  format::frame_header frame;
  frame.body_bytes = static_cast<uint32_t>(in.used - frame_at_ - format::frame_bytes);
  frame.records = frame_records_;
  frame.durable = static_cast<uint32_t>(durable_offset());
  frame.salt = active().salt;
  frame.next = index_.marks.next;
  frame.live = index_.marks.live;
  cover_ = frame.is_continued = ends != frame_end::job;
  frame.closes_segment = ends == frame_end::segment;
  frame.has_id_files = ids_.has_files();
  format::encode_frame(frame, in.data.get() + frame_at_);
  if (frame_records_ > 0 || marks_changed()) told_end_ = active().end;
  told_ = index_.marks;
  told_durable_ = active().durable;
}

/// 1 says that only the segments before this one are durable.
uint64_t stream_writer::durable_offset() const {
  const auto& segments = index_.segments;
  const uint64_t own = segments.back()->durable;
  if (own > 0 || segments.size() < 2) return own;
  const segment& before = *segments[segments.size() - 2];
  return before.durable >= before.end ? 1 : 0;
}

uint64_t stream_writer::append(format::record_kind kind, const message_view& message) {
  const data_key* const key = kind == format::record_kind::message ? files_->key.get() : nullptr;
  const size_t size = format::record_size(message, key);
  has_messages_ |= kind == format::record_kind::message;
  char* const at = reserve(size, message.sequence);
  format::encode_record(kind, message, at, key);
  if (is_drafting()) [[unlikely]] {
    if (kind != format::record_kind::message) drop_draft();
    else draft_->outline.add(message.sequence, active().end - size, size);
  }
  return active().end - size;
}

void stream_writer::erase(stream_seq sequence, const record_spot& record) {
  segment& in = *record.in;
  ++in.erasures;
  in.has_summary = false;
  in.new_pages = nullptr;
  drop_group_list(in);
  ids_.on_erase(sequence);
  erased_.push_back(sequence);
  erases_.push_back({in.number, record.offset, record.size, sequence});
}

void stream_writer::put_removals(format::record_kind kind, std::vector<stream_seq>& sequences) {
  if (sequences.empty()) return;
  const std::string body = format::encode_ranges(as_ranges(sequences));
  append(kind, {index_.marks.next - 1, 0, {}, {}, body});
  sequences.clear();
}

void stream_writer::put_removals() {
  std::erase_if(removed_, [&](stream_seq s) { return s < index_.marks.live; });
  put_removals(format::record_kind::removal, removed_);
  put_removals(format::record_kind::erasure, erased_);
}

void stream_writer::put_ids() {
  constexpr size_t ids_of_record = 1024;
  const std::vector<stored_id> all = ids_.take_unrecorded();
  for (size_t at = 0; at < all.size(); at += ids_of_record) {
    const auto part = std::span{all}.subspan(at, std::min(ids_of_record, all.size() - at));
    const std::string body = pack_ids(part, files_->key.get());
    const int64_t newest = std::ranges::max(part, {}, &stored_id::time).time;
    append(format::record_kind::ids, {index_.marks.next - 1, newest, {}, {}, body});
  }
}

void stream_writer::put_marks() {
  const auto put = [this](format::record_kind kind, std::string_view body) {
    append(kind, {index_.marks.next - 1, index_.marks.last_time, {}, {}, body});
  };
  const auto lacks_mark = [this] { return !has_mark_ && mark_ != raft::log_position{}; };
  // Either record may begin a segment, which then lacks the other.
  for (int round = 0; round < 2; ++round) {
    if (const uint64_t number = cold_.record_number(); number != told_cold_) {
      std::string body;
      format::put_number(body, number);
      put(format::record_kind::cold, body);
      told_cold_ = number;
    }
    if (!lacks_mark()) return;
    put(format::record_kind::mark, format::encode_mark(mark_));
    has_mark_ = true;
  }
}

bool stream_writer::marks_changed() const {
  return told_.next != index_.marks.next || told_.live != index_.marks.live;
}

// Space.

store_space stream_writer::space() const {
  const auto& segments = index_.segments;
  if (!closed_bytes_) {
    closed_bytes_ = 0;
    for (auto in = index_.first_local(); *in != segments.back(); ++in)
      if ((*in)->file) *closed_bytes_ += (*in)->end;
  }
  store_space now;
  now.taken = *closed_bytes_ + segments.back()->end;
  now.live = index_.bytes() - index_.cold_totals().bytes;
  const uint64_t record = format::record_bytes + (files_->key ? seal_bytes : 0);
  const uint64_t records =
      now.live + local_messages() * (record - index_.accounted(format::record_bytes, false));
  // A copy has frames too.
  now.waste = now.taken - std::min(now.taken, records + now.taken / 512);
  now.segment_bytes = std::min<uint64_t>(std::max(slack_, now.live / 64), options_.segment_bytes);
  return now;
}

size_t stream_writer::buffer_bytes() const {
  return options_.kind == medium::memory ? slack_ / 4 : slack_ / 16;
}

void stream_writer::rotate_for_space() {
  // A new segment needs a block, and its failure would take the removals of this job with it.
  if (is_disk_full_) return;
  const uint64_t end = active().end;
  if (local_messages() == 0 && end > options_.segment_bytes / 4) return rotate();
  if (end < slack_) return;
  const store_space now = space();
  if (end >= now.segment_bytes && 2 * now.waste >= now.segment_bytes) rotate();
}

void stream_writer::close_if_wasted(uint64_t least, unsigned parts) {
  const uint64_t waste = active().wasted();
  if (waste >= least && waste * parts >= active().end) rotate();
}

void stream_writer::shrink() {
  if (local_messages() == 0 && active().end > most_bytes_when_empty) rotate();
  shrinks_ = has_room_ahead_;
  parks_extent_ = options_.keeps_extent;
}

void stream_writer::plan_space(write_job& job, open_job& ends) {
  job.has_messages_ = std::exchange(has_messages_, false);
  job.parks_extent_ = std::exchange(parks_extent_, false) && index_.messages() == 0;
  if (std::exchange(shrinks_, false)) {
    has_room_ahead_ = index_.messages() > 0;
    step_of(job, ends, index_.segments.back()).most_ahead = has_room_ahead_ ? room_at_rest : 0;
  }
  if (!job.has_messages_ || options_.kind == medium::memory) return;
  has_room_ahead_ = true;
  job.most_ahead_ = std::min(slack_ / 4, most_room_ahead);
}

// Jobs.

void stream_writer::replace(const std::string& copy, std::shared_ptr<segment> in) {
  rename(copy, in->file->path);
  renamed_ = std::move(in);
  closed_bytes_.reset();
}

std::shared_ptr<write_job> stream_writer::take_job(bool sync) {
  if (is_drafting() || !erases_.empty()) drop_draft();
  if (is_linked_ && std::ranges::contains(erases_, active().number, &message_bytes::segment))
    rotate();
  put_ids();
  put_removals();
  rotate_for_space();
  put_marks();
  if (!frame_open_ && (marks_changed() || cover_)) {
    reserve(0, index_.marks.next);
    frame_records_ = 0;
    put_marks(); // that may have begun a segment
  }
  std::optional<id_save> saved_ids = ids_.plan_save(vanishing_end());
  close_frame(frame_end::job);
  if (changes_files()) rename_job_ = jobs_ + 1;

  auto job = std::make_shared<write_job>();
  open_job ends;
  add_writes(*job, ends);
  add_draft(*job, ends);
  plan_space(*job, ends);
  add_removals(*job);
  job->saved_ids_ = std::move(saved_ids);
  job->cold_ = cold_.take_writes(jobs_ + 1, index_);
  if (ids_.has_files()) job->id_files_ = ids_.files();
  if (sync || job->cold_ || job->saved_ids_ || !job->removals_.empty() || !job->erases_.empty()
      || !creating_.empty()) {
    add_syncs(*job, ends);
    add_extent(*job);
  }
  drop_removed_files();
  if (job->writes_.empty() && job->syncs_.empty() && job->removals_.empty() && job->renames_.empty()
      && !job->saved_ids_ && !job->extent_ && !job->cold_)
    return nullptr;

  job->files_ = files_;
  job->leaves_unsynced_ = !unsynced_.empty() && options_.kind == medium::disk;
  job->active_ = active().file.get();
  job->number_ = ends.number = ++jobs_;
  job->last_ = index_.marks.next - 1;
  job->limit_ = options_.segment_bytes;
  job->bytes_ = ends.bytes;
  open_jobs_.push_back(std::move(ends));
  return job;
}

write_job::write_step& stream_writer::step_of(write_job& job, open_job& ends,
                                              const std::shared_ptr<segment>& in) {
  for (write_job::write_step& step : job.writes_)
    if (step.target == in->file) return step;
  write_job::write_step& step = job.writes_.emplace_back();
  step.target = in->file;
  step.end = in->end;
  ends.ends.push_back({in, in->end, false});
  if (std::find(unsynced_.begin(), unsynced_.end(), in) == unsynced_.end()) unsynced_.push_back(in);
  return step;
}

void stream_writer::add_writes(write_job& job, open_job& ends) {
  auto at = pieces_.end();
  while (at != pieces_.begin() && std::prev(at)->sent < std::prev(at)->data->used)
    --at;
  for (; at != pieces_.end(); ++at) {
    write_job::write_step& step = step_of(job, ends, at->in);
    const size_t size = at->data->used - at->sent;
    if (step.pieces.empty()) step.offset = at->offset + at->sent;
    step.pieces.push_back({at->data->data.get() + at->sent, size});
    step.blocks.push_back(at->data);
    at->sent = at->data->used;
    ends.bytes += size;
  }
  for (const auto& in : creating_)
    step_of(job, ends, in).create = true;
  for (const auto& in : std::exchange(sealing_, {}))
    if (in->file) step_of(job, ends, in).most_ahead = 0;
}

void stream_writer::add_draft(write_job& job, open_job& ends) {
  const auto adopted = std::move(draft_);
  if (!adopted || !adopted->in->file) return;
  write_job::write_step& step = step_of(job, ends, adopted->in);
  invariant(step.create && step.offset == 0 && step.end > adopted->outline.end);
  step.drafted = std::move(adopted->file);
  step.outline = adopted->outline;
  adopting_bytes_ = adopted->entry_bytes;
  adopting_job_ = jobs_ + 1;
  is_linked_ = adopted->in == index_.segments.back();
}

bool stream_writer::is_obsolete(size_t position) const {
  const auto& segments = index_.segments;
  if (position + 1 >= segments.size()) return false;
  // Settling needs the index of a paged segment, which may have to be built from that file.
  const segment& in = *segments[position];
  const bool lacks_index = in.file && in.is_paged() && (in.cold || !in.has_summary || in.new_pages);
  return segments[position + 1]->first()
         <= (lacks_index ? index_.settled_before() : index_.marks.live);
}

void stream_writer::add_removals(write_job& job) {
  job.erases_ = std::exchange(erases_, {});
  job.open_segment_ = active().number;
  job.renames_ = std::exchange(renames_, {});
  job.removals_ = std::exchange(removals_, {});
  for (const uint64_t number : std::exchange(index_.unused_indexes, {}))
    job.removals_.push_back(files_->index_path(number));
  const auto& segments = index_.segments;
  const auto remove_files = [&](const segment& in) {
    job.removals_.push_back(in.file->path);
    job.removals_.push_back(files_->summary_path(in.number));
    if (!in.keeps_index_file) job.removals_.push_back(files_->index_path(in.number));
    if (in.is_paged()) job.removals_.push_back(files_->group_path(in.number));
    drop_group_list(in);
  };
  for (const auto& in : index_.cooled)
    remove_files(*in);
  for (size_t i = 0; is_obsolete(i); ++i) {
    segment& in = *segments[i];
    if (!in.file) continue;
    in.keeps_index_file = in.is_paged() && segments[i + 1]->first() > index_.settled_before();
    remove_files(in);
    if (!in.cold) continue;
    cold_.note_unused(in.cold->object->row().name);
    if (in.cold->has_erasure) cold_.rewrite_soon();
    cold_.note_removing(jobs_ + 1);
  }
}

stream_seq stream_writer::vanishing_end() const {
  const auto& segments = index_.segments;
  const bool replaces = renamed_ && !renames_.empty();
  stream_seq end = index_.cooled.empty() ? stream_seq{} : index_.cold_end();
  for (auto i = static_cast<size_t>(index_.first_local() - segments.begin());
       i + 1 < segments.size(); ++i) {
    const stream_seq next = segments[i + 1]->first();
    if (next > index_.marks.live && !replaces) break;
    if ((next <= index_.marks.live && segments[i]->file) || segments[i] == renamed_) end = next;
  }
  return end;
}

/// Only now: what this job removes is synced, too. A crash may come before it is gone, and a
/// damaged segment in front would cast doubt on those behind it.
void stream_writer::drop_removed_files() {
  const auto& segments = index_.segments;
  for (size_t i = 0; is_obsolete(i); ++i)
    if (std::exchange(segments[i]->file, nullptr)) closed_bytes_.reset();
  for (const auto& in : std::exchange(index_.cooled, {}))
    in->file = nullptr;
  index_.drop_ghosts();
}

void stream_writer::add_syncs(write_job& job, open_job& ends) {
  for (const auto& in : std::exchange(unsynced_, {})) {
    const auto known = std::find_if(ends.ends.begin(), ends.ends.end(),
                                    [&](const job_end& end) { return end.in == in; });
    if (known != ends.ends.end()) known->synced = true;
    else ends.ends.push_back({in, in->end, true});
    if (in->file) job.syncs_.push_back(in->file);
  }
  job.sync_directory_ = !std::exchange(creating_, {}).empty();
}

void stream_writer::add_extent(write_job& job) {
  const stream_marks& now = index_.marks;
  if (!options_.keeps_extent || (now.next == extent_.next && now.live == extent_.live)) return;
  // The extent's block is spare room now, so shrink() has to bring a job that parks it.
  if (extent_.live < extent_.next && index_.messages() == 0) has_room_ahead_ = true;
  if (std::exchange(is_extent_due_, false) || extent_.next <= active().index.first())
    job.extent_ = extent_ = now;
}

void stream_writer::committed(write_job& job) {
  while (!open_jobs_.empty() && open_jobs_.front().number <= job.number()) {
    for (const job_end& end : open_jobs_.front().ends) {
      end.in->written = std::max(end.in->written, end.end);
      if (end.synced) end.in->durable = std::max(end.in->durable, end.end);
      invariant(end.in->durable <= end.in->written && end.in->written <= end.in->end);
    }
    invariant(unwritten_ >= open_jobs_.front().bytes);
    unwritten_ -= open_jobs_.front().bytes;
    open_jobs_.pop_front();
  }
  if (rename_job_ != 0 && rename_job_ <= job.number() && renames_.empty()) {
    rename_job_ = 0;
    if (renamed_) std::exchange(renamed_, nullptr)->temporary_path.clear();
  }
  cold_.committed(job.number(), index_);
  if (adopting_job_ <= job.number()) adopting_bytes_ = 0;
  job.writes_.clear(); // lets go of the blocks
  job.syncs_.clear();
  trim(std::min(options_.recent_bytes, buffer_bytes()));
  if (std::exchange(rests_after_job_, false)) release();
}

void stream_writer::trim(size_t keep_bytes) {
  size_t held = 0;
  for (const piece& p : pieces_)
    held += p.data->used;
  while (pieces_.size() > 1) {
    piece& oldest = pieces_.front();
    if (held <= keep_bytes || oldest.offset + oldest.data->used > oldest.in->written) break;
    held -= oldest.data->used;
    // Dropping this copy orders the reads of other threads before the reuse; use_count() does not.
    const bool is_unshared = std::shared_ptr(oldest.data).use_count() == 2;
    if (is_unshared && oldest.data->capacity == max_block_bytes && spare_.size() < max_spare_blocks)
      spare_.push_back(std::move(oldest.data));
    pieces_.pop_front();
  }
}

void stream_writer::rest() {
  cover_ = cover_ || (told_durable_ < told_end_ && told_end_ <= active().durable);
  rests_after_job_ = cover_;
  release();
}

void stream_writer::release() {
  spare_.clear();
  next_block_ = min_block_bytes;
  if (frame_open_ || !open_jobs_.empty() || unwritten_ > 0) return;
  pieces_.clear();
  active().file->close();
}

const stream_writer::piece* stream_writer::recent(const segment& in, uint64_t offset,
                                                  size_t size) const {
  auto at = std::upper_bound(pieces_.begin(), pieces_.end(), std::pair{in.number, offset},
                             [](const auto& wanted, const piece& p) {
                               return wanted < std::pair{p.in->number, p.offset};
                             });
  if (at == pieces_.begin()) return nullptr;
  --at;
  // A copy has its segment's number, but not its offsets.
  if (at->in.get() != &in || offset + size > at->offset + at->data->used) return nullptr;
  return &*at;
}

} // namespace troupe::storage

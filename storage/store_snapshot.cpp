#include "storage/store_snapshot.hpp"

#include <algorithm>
#include <string>
#include <string_view>

#include "protocol/invariant.hpp"

namespace troupe::storage {

result<void> snapshot_batch::find_records(const paged_source& from) {
  const auto page = from.pages->fetch_slots(*from.files, next_, *file_);
  if (!page) return page.error();
  for (slot_reader slots{(*page)->bytes}; slots.next();) {
    const index_slot& slot = slots.slot();
    const stream_seq sequence = from.first + slot.distance;
    if (sequence < next_ || !from.gaps->has_message(sequence)) continue;
    // A newer index lacks a message that was erased or damaged meanwhile; the next batch meets it.
    if (sequence >= from.end || sequence != from.gaps->next_message(next_)
        || (!records_.empty() && slot.offset + slot.size > records_.front().offset + from.bytes))
      break;
    records_.push_back({sequence, slot.offset, slot.size});
    next_ = sequence + 1;
  }
  return {};
}

result<void> snapshot_batch::open() {
  auto opened = await_open(file_);
  if (!opened) return error{errc::io_failed, opened.error().context};
  file_ = std::move(*opened);
  return {};
}

result<void> snapshot_batch::read(const std::function<void(const message_view&)>& visit) {
  if (auto done = open(); !done) {
    if (!records_.empty()) next_ = records_.front().sequence;
    return done;
  }
  if (const auto from = std::exchange(paged_, std::nullopt))
    if (auto done = find_records(*from); !done) return done;
  if (records_.empty()) return {};
  const stream_seq end = std::exchange(next_, records_.front().sequence);
  const uint64_t begin = records_.front().offset;
  const uint64_t size = records_.back().offset + records_.back().size - begin;
  const result<std::string> fetched = block_ ? std::string() : read_part(*file_, begin, size);
  if (!fetched) return fetched.error();
  const std::string_view bytes =
      block_ ? std::string_view(block_->data.get() + begin, size) : std::string_view(*fetched);
  std::string buffer;
  for (const record& one : records_) {
    next_ = one.sequence;
    const size_t at = std::min<size_t>(one.offset - begin, bytes.size());
    const auto message = read_message(bytes.substr(at, one.size), one.sequence, key_.get(), buffer);
    if (!message) return message.error();
    visit(*message);
  }
  next_ = end;
  return {};
}

store_snapshot::store_snapshot(stream_store& store, stream_seq from, snapshot_limits limits)
    : store_(&store), limits_(limits), end_(store.marks().next),
      from_(std::clamp(from, store.marks().live, end_)),
      listed_(store.totals().deleted == 0 || !limits.lists_gaps ? from_ : store.marks().live),
      gap_begins_(listed_) {
  for (const auto& in :
       std::ranges::subrange(store.index_.segment_from(listed_), store.segments().end())) {
    if (in->messages == 0) continue;
    const size_t slots = in->is_paged() ? 0 : in->index.slots();
    const stream_seq end = in->is_paged() ? in->gaps->end() : in->index.sequence(slots - 1) + 1;
    parts_.push_back({in, slots, in->first(), end, in->gaps, in->pages});
  }
  release_before(listed_);
  for (const stream_writer::piece& one : store.writer_->pieces()) {
    const uint64_t end = one.offset + one.data->used;
    if (part* const its = part_of(*one.in); its != nullptr && end > one.in->written)
      its->unwritten.push_back({one.offset, end, one.data});
  }
  store.snapshots_.push_back(this);
}

store_snapshot::~store_snapshot() {
  if (store_ != nullptr) std::erase(store_->snapshots_, this);
}

/// Null also for a copy that was made after the instant: its sources no longer change.
store_snapshot::part* store_snapshot::part_of(const segment& in) {
  const auto at =
      std::ranges::lower_bound(parts_, stream_files::rank_of(in.number), {}, [](const part& one) {
        return stream_files::rank_of(one.in->number);
      });
  return at != parts_.end() && at->in.get() == &in ? &*at : nullptr;
}

void store_snapshot::release_before(stream_seq sequence) {
  for (; !parts_.empty() && parts_.front().end <= sequence; parts_.pop_front()) {
    part& done = parts_.front();
    if (done.is_kept) kept_bytes_ -= done.in->end;
    if (done.permit) --kept_files_;
    if (done.kept) released_.push_back(std::move(done.kept));
  }
  for (; !erased_.empty() && erased_.begin()->first < sequence; erased_.erase(erased_.begin()))
    erased_bytes_ -= erased_.begin()->second->capacity;
}

void store_snapshot::fail(std::string why) {
  if (!failure_) failure_ = error{errc::unavailable, std::move(why)};
  release_before(end_);
}

// Reading.

void store_snapshot::list_gaps(const part& of,
                               const std::function<void(sequence_range)>& note_messages) {
  for (size_t steps = 0; of.gaps && steps < limits_.slots_per_step && listed_ < of.end; ++steps) {
    const stream_seq first = std::min(of.gaps->next_message(listed_).value_or(of.end), from_);
    listed_ = std::min(of.gaps->next_gap(first), from_);
    if (first < listed_) note_messages({first, listed_ - first});
    if (!has_gaps()) return;
  }
  if (of.gaps) return;
  size_t slot = of.in->index.find_from(listed_);
  for (const size_t end = std::min(of.slots, slot + limits_.slots_per_step);
       slot < end && has_gaps(); ++slot) {
    const stream_seq sequence = of.in->index.sequence(slot);
    listed_ = std::min(sequence + 1, from_);
    if (sequence < from_ && of.had(slot)) note_messages({sequence, 1});
  }
}

result<std::vector<sequence_range>> store_snapshot::next_gaps() {
  if (failure_) return *failure_;
  std::vector<sequence_range> gaps;
  const auto end_gap = [&](sequence_range messages) {
    if (gap_begins_ < messages.first) gaps.push_back({gap_begins_, messages.first - gap_begins_});
    gap_begins_ = end_of(messages);
  };
  if (parts_.empty()) listed_ = from_;
  else list_gaps(parts_.front(), end_gap);
  if (!has_gaps()) end_gap({from_, 1});
  release_before(listed_);
  return gaps;
}

result<snapshot_batch> store_snapshot::batch_from(stream_seq from) {
  if (failure_) return *failure_;
  invariant(!has_gaps());
  listed_ = from_ = std::max(from, from_);
  release_before(from_);
  snapshot_batch out;
  out.next_ = end_;
  if (parts_.empty()) return out;
  part& one = parts_.front();
  size_t slot = 0;
  stream_seq sequence{};
  if (one.gaps) {
    sequence = one.gaps->next_message(from_).value_or(one.end - 1);
  } else {
    slot = one.in->index.find_from(from_);
    const size_t last = std::min(one.slots, slot + limits_.slots_per_step) - 1;
    while (slot < last && !one.had(slot))
      ++slot;
    sequence = one.in->index.sequence(slot);
  }
  out.next_ = sequence + 1;
  if (one.gaps ? !one.gaps->has_message(sequence) : !one.had(slot)) return out;
  const auto copy = erased_.find(sequence);
  if (copy == erased_.end()) return one.gaps ? paged_batch_of(one, sequence) : batch_of(one, slot);
  out.block_ = copy->second;
  out.records_.push_back({sequence, 0, copy->second->capacity});
  return out;
}

result<std::shared_ptr<file>> store_snapshot::file_of(part& of) const {
  if (of.kept) return of.kept;
  if (std::shared_ptr<file> same = of.awaited.lock()) return same;
  auto opened = open_segment(store_->files(), *of.in);
  if (opened) of.awaited = std::dynamic_pointer_cast<deferred_file>(*opened);
  return opened;
}

result<snapshot_batch> store_snapshot::batch_of(part& from, size_t slot) const {
  const segment_index& index = from.in->index;
  snapshot_batch out;
  if (from.in->has_encrypted_records()) out.key_ = store_->files().key;
  const uint64_t begin = index.offset(slot);
  uint64_t base = 0, end = begin + limits_.batch_bytes;
  const auto near = std::ranges::upper_bound(from.unwritten, begin, {}, &unwritten_block::end);
  if (near != from.unwritten.end() && near->offset <= begin) {
    out.block_ = near->data;
    base = near->offset;
    end = std::min(end, near->end);
  } else {
    auto opened = file_of(from);
    if (!opened) return error{errc::io_failed, opened.error().context};
    out.file_ = std::move(*opened);
    if (near != from.unwritten.end()) end = std::min(end, near->offset);
  }
  const stream_seq erased = erased_.empty() ? end_ : erased_.begin()->first;
  for (const size_t stop = std::min(from.slots, slot + limits_.slots_per_step); slot < stop;
       ++slot) {
    if (!from.had(slot)) continue;
    const uint64_t offset = index.offset(slot), size = index.size(slot);
    if (!out.records_.empty() && (offset + size > end || index.sequence(slot) == erased)) break;
    out.records_.push_back({index.sequence(slot), offset - base, size});
  }
  out.next_ = index.sequence(slot - 1) + 1;
  return out;
}

result<snapshot_batch> store_snapshot::paged_batch_of(part& from, stream_seq first) const {
  auto opened = file_of(from);
  if (!opened) return error{errc::io_failed, opened.error().context};
  snapshot_batch out;
  out.file_ = std::move(*opened);
  if (from.in->has_encrypted_records()) out.key_ = store_->files().key;
  const stream_seq erased = erased_.empty() ? end_ : erased_.begin()->first;
  out.paged_ = {store_->files_,         from.pages, from.gaps,
                from.in->index.first(), erased,     limits_.batch_bytes};
  out.next_ = first;
  return out;
}

bool store_snapshot::recover(stream_seq unread) {
  if (erased_.contains(unread)) return true;
  if (!failure_) static_cast<void>(store_->read(unread));
  return false;
}

// Changes of the store.

void store_snapshot::before_remove(const segment& in, size_t slot) {
  part* const its = part_of(in);
  if (its == nullptr || slot >= its->slots) return;
  its->removed.resize(its->slots);
  its->removed[slot] = true;
}

void store_snapshot::before_paging(const segment& in, const index_file_ptr& pages) {
  part* const its = part_of(in);
  if (its == nullptr) return;
  its->gaps = gaps_of(in.index, its->slots, [its](size_t slot) { return its->had(slot); });
  its->pages = pages;
  its->removed = std::vector<bool>{};
}

void store_snapshot::before_erase(const record_spot& record, stream_seq sequence) {
  const segment& in = *record.in;
  const part* const its = part_of(in);
  if (its == nullptr || sequence < from_ || sequence >= its->end || erased_.contains(sequence))
    return;
  if (its->gaps ? !its->gaps->has_message(sequence) : !its->had(in.index.find(sequence))) return;
  if (erased_bytes_ > limits_.erased_bytes)
    return fail("too many messages were erased before the backup reached them");
  const auto message = store_->reader_->read(sequence, record);
  if (!message)
    return fail("message " + std::to_string(value(sequence))
                + " was erased before the backup reached it");
  auto copy = std::make_shared<block>(format::record_size(*message, nullptr));
  format::encode_record(format::record_kind::message, *message, copy->data.get(), nullptr);
  erased_bytes_ += copy->capacity;
  erased_.emplace(sequence, std::move(copy));
}

void store_snapshot::keep_removed_files(write_job& job) {
  for (part& one : parts_) {
    if (one.in->file || one.in->cold || one.is_kept || one.end <= from_) continue;
    one.is_kept = true;
    kept_bytes_ += one.in->end;
    if (!one.unwritten.empty() && one.unwritten.front().offset == 0) continue;
    if (store_->options_.kind == medium::disk) {
      one.permit = store_->files().system->permit_to_keep(kept_files_);
      if (!one.permit) return fail("the stream has removed more files than a backup may keep open");
      ++kept_files_;
    }
    auto opened = file_of(one);
    if (!opened) return fail("the stream has removed a file that the backup could not open");
    one.kept = std::move(*opened);
    if (auto deferred = one.awaited.lock()) job.keep_open(std::move(deferred));
  }
}

void store_snapshot::drop_written_blocks() {
  for (auto at = parts_.rbegin(); at != parts_.rend() && !at->unwritten.empty(); ++at)
    if (at->in->file)
      std::erase_if(at->unwritten,
                    [&](const unwritten_block& one) { return one.end <= at->in->written; });
}

void store_snapshot::on_store_closed() {
  fail("the stream has closed its files");
  store_ = nullptr;
}

} // namespace troupe::storage

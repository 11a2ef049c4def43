#include "storage/cold/cold_keeper.hpp"

#include <algorithm>
#include <format>

#include "storage/cold/cold_object.hpp"
#include "storage/cold/cold_segments.hpp"
#include "storage/index/group_list.hpp"
#include "storage/segment/compressed_segment.hpp"

namespace troupe::storage {
namespace {

constexpr size_t settling_steps = 8192;

error misfit(const cold_row& row) {
  return {errc::io_failed,
          std::format("the cold object {} has other messages than this replica in the sequences {} "
                      "to {}",
                      row.name, value(row.first), value(row.end) - 1)};
}

error malformed_change() { return {errc::malformed, "a change of cold messages is malformed"}; }

/// Returns the time of a message in an object that is at hand.
int64_t time_in(const built_object& object, const cold_object& reader, const record_spot& record) {
  const cold_row& row = object.row;
  const size_t begin = row.index_offset + row.index_bytes + cold_chunks(row) * sizeof(uint32_t);
  const std::string head =
      expand_part(std::string_view{object.bytes}.substr(begin), row.plain_bytes, reader.key(),
                  record.offset, format::record_bytes);
  return format::time_of_record(head);
}

} // namespace

// Describing.

std::optional<cold_keeper::described_removal>
cold_keeper::describe(const std::vector<sequence_range>& ranges,
                      std::optional<std::string_view> subject) {
  if (!of_.upkeep.unchain_cold()) return std::nullopt;
  segment& in = **of_.index.segment_from(ranges.front().first);
  described_removal out{
      .change = {.number = in.cold->object->row().number, .removed = {}, .subjects = {}},
      .gone = {}};
  auto removal = describe_removal(of_.pages, in, ranges, subject, [&](auto name, auto gone) {
    auto& subjects = out.change.subjects;
    if (subjects.empty() || subjects.back().subject != name)
      subjects.push_back({std::string{name}});
    subjects.back().messages += gone.size();
    out.gone.emplace_back(name, std::move(gone));
  });
  if (!removal) return std::nullopt;
  removal->first_time = in.cold->first_time;
  const auto first = in.gaps->next_message({});
  auto stays = first;
  for (const sequence_range& range : ranges)
    if (stays && *stays >= range.first && *stays < end_of(range))
      stays = in.gaps->next_message(end_of(range));
  if (stays && stays != first) {
    std::optional<int64_t> time; // nothing at a miss
    if (const auto record = of_.pages.stored_record(in, *stays))
      if (const auto message = of_.reader->read(*stays, *record)) time = message->time;
    // A rollup must not wait for the cold store, so the time of its message may stand in.
    if (!time && in.cold->object->row().find_carried(*first) == nullptr) return std::nullopt;
    in.cold->is_awaited = false;
    removal->first_time = time.value_or(removal->first_time);
  }
  out.change.removed = std::move(*removal);
  return out;
}

result<std::optional<cold_stored>> cold_keeper::describe(const built_object& object,
                                                         bool has_erasures) {
  const cold_row& row = object.row;
  cold_stored change{
      row, {}, cold_list_of(row, std::string_view{object.bytes}.substr(row.index_offset))};
  const auto made = make_cold_segment(of_.files, of_.index, row, change.list);
  if (!made) return made.error();
  segment& in = **made;
  const auto gone =
      subtract_ranges(in.gaps->ranges(), of_.index.messages_in({row.first, row.end - row.first}));
  if (gone.empty()) return std::optional{std::move(change)};
  const auto held = in.cold->object->hold_directory(object.bytes);
  if (!held) return malformed_change();
  auto removal = describe_removal(of_.pages, in, gone, std::nullopt, {});
  if (!removal) return std::optional<cold_stored>{};
  removal->has_erasure = has_erasures;
  if (const stream_seq first = of_.index.next_live(row.first); first < row.end)
    removal->first_time =
        time_in(object, *in.cold->object, of_.pages.stored_record(in, first).value());
  change.removed = std::move(*removal);
  return std::optional{std::move(change)};
}

// Applying.

bool cold_keeper::settle_local_segments() {
  message_index& index = of_.index;
  index.unchain(settling_steps);
  // Only a local segment needs its own files to be settled.
  const auto is_ready = [&] {
    return !index.is_unchaining() && (!index.is_unsettled() || index.marks.live < index.cold_end());
  };
  if (is_ready()) return true;
  const walk_outcome how = of_.upkeep.settle(index.steps + settling_steps);
  if (how == walk_outcome::done) index.settle(settling_steps);
  if (how != walk_outcome::miss && !is_ready()) of_.pages.yield();
  return is_ready();
}

result<bool> cold_keeper::apply(const cold_stored& change) {
  const cold_row& row = change.row;
  segment* const old = of_.index.cold_segment(row.number);
  // A follower may have dropped an expired row before it hears of its rewrite. One that is still
  // there is settled by its list, and the new one may have fewer messages.
  const bool has_expired = row.end <= of_.index.marks.live;
  if (old != nullptr ? old->salt == row.salt || has_expired : row.number <= of_.ledger.last_row())
    return true;
  if (!settle_local_segments()) return false;
  auto made = make_cold_segment(of_.files, of_.index, row, change.list);
  if (!made) return made.error();
  const auto ranges = ranges_of(change.removed, **made);
  if (!ranges) return malformed_change();
  take_off_cold(**made, change.removed, *ranges);
  // A peer may have told it of the front's removal ahead of this entry.
  if (has_expired) (*made)->messages = (*made)->bytes = (*made)->live_record_bytes = 0;
  const auto done =
      old != nullptr ? replace(*old, std::move(*made)) : move_boundary(std::move(*made));
  if (done && *done) of_.ledger.stage(change);
  return done;
}

result<bool> cold_keeper::move_boundary(std::shared_ptr<segment> fresh) {
  message_index& index = of_.index;
  const cold_row& row = fresh->cold->object->row();
  const stream_seq from = index.cold_end();
  if (row.first < from || row.end > index.marks.next
      || (row.end > index.marks.live
          && fresh->gaps->ranges() != index.messages_in({from, row.end - from})))
    return misfit(row);
  const std::optional<segment_rest> rest = of_.upkeep.prepare_cut(row.end);
  if (!rest) return false;
  if (index.local_bytes_before(*rest) != fresh->bytes) return misfit(row);
  if (const auto before = index.first_local(); before != index.segments.begin() && before[-1]->cold)
    before[-1]->cold->object->lead_to(fresh->cold->object);
  if (rest->in->group) of_.writer.discard(of_.files.group_path(rest->in->number));
  drop_group_list(*rest->in); // no list reaches across the boundary
  index.cool(std::move(fresh), row.end, *rest);
  of_.writer.on_cooled();
  return true;
}

result<bool> cold_keeper::replace(segment& old, std::shared_ptr<segment> fresh) {
  const cold_row &before = old.cold->object->row(), &row = fresh->cold->object->row();
  if (row.first != before.first || row.end != before.end
      || fresh->gaps->ranges() != of_.index.messages_in({row.first, row.end - row.first})
      || fresh->bytes != old.bytes)
    return misfit(row);
  discard_files(old);
  const auto at = of_.index.segment_from(row.first);
  if (at != of_.index.segments.begin() && at[-1]->cold)
    at[-1]->cold->object->lead_to(fresh->cold->object);
  if (at[1]->cold) fresh->cold->object->lead_to(at[1]->cold->object);
  of_.index.segments[static_cast<size_t>(at - of_.index.segments.begin())] = std::move(fresh);
  return true;
}

void cold_keeper::discard_files(segment& in) {
  of_.ledger.note_unused(in.cold->object->row().name);
  if (in.cold->has_erasure) of_.ledger.rewrite_soon();
  of_.writer.discard(in.file->path);
  of_.writer.discard(of_.files.group_path(in.number));
  drop_group_list(in);
  in.file = nullptr;
}

result<bool> cold_keeper::apply(const cold_removed& change) {
  message_index& index = of_.index;
  segment* const in = index.cold_segment(change.number);
  const auto stated = format::decode_ranges(change.removed.ranges);
  if (!stated || stated->empty()) return malformed_change();
  if (in == nullptr || !index.contains(stated->front().first)) return true;
  if (!of_.upkeep.unchain_cold()) return false;
  const auto ranges = ranges_of(change.removed, *in);
  uint64_t left = 0;
  for (const sequence_range& range : *stated)
    left += range.count;
  const auto is_counted = [&](const cold_subject_removal& one) {
    const auto e = index.subjects().find(one.subject);
    return e && e->paged >= one.messages
           && std::exchange(left, left - one.messages) >= one.messages;
  };
  if (!ranges || !std::ranges::all_of(change.subjects, is_counted) || left > 0)
    return misfit(in->cold->object->row());
  index.remove_cold(take_off_cold(*in, change.removed, *ranges), *ranges, change.subjects);
  of_.ledger.stage(change);
  return true;
}

result<bool> cold_keeper::apply(const cold_order& change) {
  if (!is_blob_name(change.name) || change.stage > cold_stage::deleted) return malformed_change();
  auto& segments = of_.index.segments;
  const auto end =
      of_.ledger.orders().contains(change.name) ? segments.cbegin() : of_.index.first_local();
  const auto at = std::find_if(segments.cbegin(), end, [&](const auto& in) {
    return in->cold->object->row().name == change.name;
  });
  if (at != end && (*at)->messages > 0) return misfit((*at)->cold->object->row());
  // One at the front goes once it is settled.
  if (at != end && (*at)->first() > of_.index.marks.live) {
    discard_files(**at);
    segments.erase(at);
  }
  of_.ledger.stage(change);
  return true;
}

} // namespace troupe::storage

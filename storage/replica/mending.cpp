#include "storage/replica/mending.hpp"

#include <sodium.h>

#include <algorithm>
#include <array>
#include <optional>
#include <utility>

#include "storage/bytes.hpp"
#include "storage/cold/cold_state.hpp"
#include "storage/index/index_file.hpp"
#include "storage/segment/segment_image.hpp"
#include "storage/segment/segment_walk.hpp"

namespace troupe::storage {
namespace {

constexpr std::array<std::string_view, 4> hole_names{"", "messages\n", "consumers\n", "all\n"};

std::string hole_path(const std::string& directory) { return directory + "/hole"; }

result<void> set_hole(file_system& files, const std::string& directory, hole_kind kind) {
  return replace_file(files, hole_path(directory), hole_names.at(static_cast<size_t>(kind)));
}

std::string mended_path(const stream_files& files, uint64_t number) {
  return files.segment_path(number) + ".mended.tmp";
}

/// `<store>/streams/<id>/<name>` gives `<store>/quarantine/replica-<id>-<name>`.
std::string quarantine_path(std::string path) {
  constexpr std::string_view streams = "/streams/";
  const size_t at = path.rfind(streams);
  if (at == std::string::npos) return path + ".damaged";
  path[path.rfind('/')] = '-';
  return path.replace(at, streams.size(), "/quarantine/replica-");
}

result<void> copy_to_quarantine(file_system& files, const std::string& path) {
  const auto bytes = read_file(files, path);
  if (!bytes) return bytes.error().code == errc::not_found ? result<void>{} : bytes.error();
  return replace_file(files, quarantine_path(path), *bytes);
}

/// By a copy, since the stream's folder may be on another disk.
result<void> move_to_quarantine(file_system& files, const std::string& path) {
  if (auto done = copy_to_quarantine(files, path); !done) return done;
  return remove_file(files, path);
}

std::vector<sequence_range> ranges_within(const std::vector<sequence_range>& joined,
                                          stream_seq first, stream_seq end) {
  return subtract_ranges(joined, {{{}, value(first)}, {end, format::max_sequence - end}});
}

std::optional<stream_seq> first_record_of(const segment& in) {
  if (in.is_paged()) return in.pages->stored().next_message({});
  for (size_t slot = 0; slot < in.index.slots(); ++slot)
    if (in.index.size(slot) > 0) return in.index.sequence(slot);
  return std::nullopt;
}

uint64_t records_from(const segment& in, stream_seq from) {
  if (in.is_paged()) return in.pages->stored().messages_between(from, format::max_sequence);
  uint64_t records = 0;
  for (size_t slot = in.index.find_from(from); slot < in.index.slots(); ++slot)
    records += in.index.size(slot) > 0 ? 1 : 0;
  return records;
}

class flaw_search {
public:
  flaw_search(const stream_store& store, const format::store_digest& reached)
      : store_(store), report_(store.recovery()), reached_(reached),
        front_(std::max({report_.live, reached.first, stream_seq{1}})),
        live_(std::max(front_, report_.cold.boundary)), lost_(report_.lost) {}

  std::vector<segment_flaw> run() {
    const auto segments = std::ranges::find(store_.segments(), nullptr, &segment::cold);
    const size_t count = report_.ends.size();
    uint64_t number = 1;
    stream_seq next = live_;
    for (size_t i = 0; i < count; ++i) {
      const segment& in = *segments[i];
      const stream_seq first = in.index.first();
      // Without any frame the recovery cannot tell where the stream has begun.
      if (number < in.number && i == 0 && report_.live == stream_seq{}) add_lost(next, first);
      if (number < in.number && std::max(next, live_) < first)
        add({number, in.number - 1, false, next, first});
      // Without its header nothing says where the segments before it have ended.
      if (in.is_damaged) add_lost(next, first_record_of(in).value_or(report_.ends[i]));

      number = in.last_number + 1;
      const bool has_neighbour = i + 1 < count && segments[i + 1]->number == number;
      next = has_neighbour ? segments[i + 1]->index.first() : report_.ends[i];
      if (!in.is_damaged && std::max(report_.ends[i], live_) >= next) continue;
      add({in.number, in.last_number, true, first, next});
      flaws_.back().intact = records_from(in, live_);
      if (i + 1 == count)
        end_stream(next == reached_.last + 1 ? reached_.last_time : store_.totals().last_time);
    }
    if (reached_.last > store_.totals().last) {
      add_lost(next, reached_.last + 1);
      add({number, UINT64_MAX, false, next, reached_.last + 1});
      end_stream(reached_.last_time);
    }
    return std::move(flaws_);
  }

private:
  void add_lost(stream_seq first, stream_seq end) {
    if (first < end) lost_.push_back({first, end - first});
    join_ranges(lost_);
  }

  void add(segment_flaw flaw) {
    flaw.end = std::max({flaw.end, flaw.first, stream_seq{1}});
    flaw.live = std::min(front_, flaw.end);
    flaw.first = std::max(flaw.first, std::min(live_, flaw.end));
    flaw.missing = ranges_within(lost_, flaw.first, flaw.end);
    flaws_.push_back(std::move(flaw));
  }

  void end_stream(int64_t last_time) {
    flaws_.back().mark = report_.mark;
    flaws_.back().last_time = last_time;
    flaws_.back().cold_record = report_.cold.number;
  }

  const stream_store& store_;
  const recovery_report& report_;
  const format::store_digest& reached_;
  const stream_seq front_, live_; // of the stream, and of its local messages
  std::vector<sequence_range> lost_;
  std::vector<segment_flaw> flaws_;
};

format::segment_header mended_header(uint64_t stream_id, const segment_flaw& flaw) {
  format::segment_header header;
  header.stream_id = stream_id;
  header.number = flaw.number;
  header.last_number = flaw.last_number == UINT64_MAX ? flaw.number : flaw.last_number;
  header.first = flaw.first;
  randombytes_buf(&header.salt, sizeof header.salt);
  return header;
}

/// Merges the intact records of a segment with the fetched messages.
class segment_mender {
public:
  segment_mender(const stream_files& files, uint64_t stream_id, const segment_flaw& flaw,
                 std::string_view fetched)
      : files_(files), flaw_(flaw), image_(mended_header(stream_id, flaw), flaw.live, files.key),
        fetched_(fetched), next_(flaw.first) {}

  result<void> run() {
    using format::record_kind;
    if (flaw_.has_file)
      if (auto done = add_old_records(); !done) return done;
    add_fetched_before(flaw_.end);
    if (!fits_)
      return error{errc::malformed, files_.segment_path(flaw_.number) + " would be too large"};
    add_removals(record_kind::removal, removed_);
    add_removals(record_kind::erasure, erased_);
    std::string cold_number;
    format::put_number(cold_number, flaw_.cold_record);
    if (flaw_.cold_record != 0) add_statement(record_kind::cold, cold_number);
    if (flaw_.mark != raft::log_position{})
      add_statement(record_kind::mark, format::encode_mark(flaw_.mark));
    return image_.write(*files_.system, mended_path(files_, flaw_.number), flaw_.end);
  }

private:
  void add_statement(format::record_kind kind, std::string_view body) {
    std::string record;
    format::append_record(record, kind, {flaw_.end - 1, flaw_.last_time, {}, {}, body}, nullptr);
    image_.add_record(record);
  }

  result<void> add_old_records() {
    using format::record_kind;
    const auto file = find_segment(files_, flaw_.number);
    if (!file) return file.error();
    auto bytes = load_segment(files_, *file);
    if (!bytes) return bytes.error();
    const data_key* const key = file->has_encrypted_records() ? files_.key.get() : nullptr;
    uint64_t kept = 0;
    for (segment_walk walk{*bytes, file->header}; walk.next();) {
      if (walk.what != segment_walk::item::record) continue;
      const record_kind kind = walk.record.kind;
      if (kind == record_kind::removal || kind == record_kind::erasure) {
        auto& all = kind == record_kind::removal ? removed_ : erased_;
        if (const auto ranges = format::decode_ranges(walk.record.message.body))
          all.insert(all.end(), ranges->begin(), ranges->end());
      } else if (format::open_message(walk.record, &(*bytes)[walk.offset], key)) {
        add_fetched_before(walk.record.message.sequence);
        kept += add(walk.record.message) ? 1 : 0;
      }
    }
    // Damage that has come since the opening must not become a silent gap.
    if (kept < flaw_.intact) return error{errc::unavailable, file->path + " has further damage"};
    return {};
  }

  void add_fetched_before(stream_seq end) {
    format::effect effect;
    for (std::string_view rest = fetched_;
         !rest.empty() && format::take_effect(rest, effect) && effect.message.sequence < end;
         fetched_ = rest)
      add(effect.message);
  }

  bool add(const message_view& message) {
    if (message.sequence < next_ || message.sequence >= flaw_.end) return false;
    next_ = message.sequence + 1;
    fits_ = fits_ && message.sequence - flaw_.first <= UINT32_MAX
            && image_.add_message(message).offset < segment_index::max_offset;
    return true;
  }

  void add_removals(format::record_kind kind, std::vector<sequence_range>& ranges) {
    join_ranges(ranges);
    image_.add_removals(kind, ranges_within(ranges, stream_seq{1}, flaw_.end), flaw_.end);
  }

  const stream_files& files_;
  const segment_flaw& flaw_;
  segment_image image_;
  std::string_view fetched_;
  stream_seq next_;
  std::vector<sequence_range> removed_, erased_;
  bool fits_ = true;
};

result<void> discard_segments(const stream_files& files) {
  const auto entries = files.system->list(files.directory);
  if (!entries) return entries.error();
  for (const directory_entry& entry : *entries)
    if (const uint64_t number = file_number(entry.name, ".seg"); number != 0)
      if (auto done = move_to_quarantine(*files.system, files.segment_path(number)); !done)
        return done;
  if (auto done = move_to_quarantine(*files.system, files.cold_log_path()); !done) return done;
  if (auto done = files.system->sync_directory(files.directory); !done) return done;
  return set_hole(*files.system, files.directory, hole_kind::consumers);
}

} // namespace

std::vector<segment_flaw> find_flaws(const stream_store& store,
                                     const format::store_digest& reached) {
  return flaw_search{store, reached}.run();
}

result<void> write_mended(const stream_files& files, uint64_t stream_id, const segment_flaw& flaw,
                          std::string_view fetched) {
  if (auto done = segment_mender{files, stream_id, flaw, fetched}.run(); !done) return done;
  if (!flaw.has_file) return {};
  return copy_to_quarantine(*files.system, files.segment_path(flaw.number));
}

result<void> carry_out(const stream_files& files, const mending_order& order) {
  file_system& disk = *files.system;
  if (auto done = disk.make_directory(files.directory); !done) return done;
  if (auto done = write_hole(disk, files.directory, order.kind); !done) return done;
  for (const uint64_t number : order.suspects)
    if (auto done = remove_index(files, number); !done) return done;
  // A stale index names another salt, and is ignored.
  for (const uint64_t number : order.mended)
    if (auto done = disk.rename(mended_path(files, number), files.segment_path(number));
        !done && done.error().code != errc::not_found)
      return done;
  if (order.cold_state)
    if (auto done = install_cold_state(files, *order.cold_state); !done) return done;
  if (order.discards)
    if (auto done = discard_segments(files); !done) return done;
  return disk.sync_directory(files.directory);
}

result<hole_kind> read_hole(file_system& files, const std::string& directory) {
  const auto text = read_file(files, hole_path(directory));
  if (!text && text.error().code == errc::not_found) return hole_kind::none;
  if (!text) return text.error();
  for (const hole_kind kind : {hole_kind::messages, hole_kind::consumers})
    if (*text == hole_names.at(static_cast<size_t>(kind))) return kind;
  return hole_kind::all;
}

result<void> write_hole(file_system& files, const std::string& directory, hole_kind kind) {
  const auto known = read_hole(files, directory);
  if (!known) return known.error();
  if (*known >= kind) return {};
  return set_hole(files, directory, kind);
}

result<void> close_hole(const stream_files& files, bool has_new_consumers) {
  if (has_new_consumers)
    if (auto done = move_to_quarantine(*files.system, files.directory + "/consumers.log.damaged");
        !done)
      return done;
  if (auto done = remove_file(*files.system, hole_path(files.directory)); !done) return done;
  return files.system->sync_directory(files.directory);
}

} // namespace troupe::storage

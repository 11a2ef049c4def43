#include "storage/segment/stream_reader.hpp"

#include <algorithm>
#include <optional>
#include <utility>

#include "protocol/invariant.hpp"
#include "storage/cold/cold_object.hpp"
#include "storage/files/deferred_file.hpp"
#include "storage/segment/compressed_segment.hpp"

namespace troupe::storage {
namespace {

/// What it takes to open a segment on any thread.
struct segment_source {
  file_system* system = nullptr;
  std::string path, temporary_path;
  uint64_t salt = 0, end = 0;
  bool is_compressed = false;
  data_key_ptr key;

  /// If it is `late`, a copy may have taken the name since, which counts as a missing file.
  enum class moment : uint8_t { now, now_if_cached, late };

  result<std::shared_ptr<file>> open(moment when) const {
    const auto open_by = [&](const std::string& name) {
      return when == moment::now_if_cached ? system->open_cached(name) : system->open(name);
    };
    const bool may_be_unnamed = !temporary_path.empty();
    auto opened = open_by(may_be_unnamed ? temporary_path : path);
    // Each copy of this segment uses the same temporary name.
    if (may_be_unnamed
        && (opened ? when == moment::late && salt_of(**opened) != salt
                   : opened.error().code == errc::not_found))
      opened = open_by(path);
    if (!opened) return opened;
    if (when == moment::late && salt_of(**opened).value_or(salt) != salt)
      return error{errc::not_found, "opening " + path + ": another segment has this name"};
    if (is_compressed) *opened = expanding_file(*opened, end, key);
    return opened;
  }
  static std::optional<uint64_t> salt_of(file& opened) {
    const auto bytes = read_part(opened, 0, format::header_bytes);
    if (!bytes) return std::nullopt;
    const auto header = format::decode_header(*bytes);
    return header ? std::optional<uint64_t>(header->salt) : std::nullopt;
  }
};

} // namespace

result<std::shared_ptr<file>> open_segment(const stream_files& files, const segment& in) {
  if (in.cold) return std::shared_ptr<file>{in.cold->object};
  segment_source source{.system = files.system,
                        .path = files.segment_path(in.number),
                        .temporary_path = in.temporary_path,
                        .salt = in.salt,
                        .end = in.end,
                        .is_compressed = in.is_compressed,
                        .key = in.is_encrypted ? files.key : nullptr};
  using moment = segment_source::moment;
  auto opened = source.open(files.opener ? moment::now_if_cached : moment::now);
  if (!opened && files.opener)
    return std::shared_ptr<file>{std::make_shared<deferred_file>(
        files.opener, [source = std::move(source)] { return source.open(moment::late); })};
  // The index has the message, so a missing file is a failure of the disk.
  if (!opened && opened.error().code == errc::not_found)
    return error{errc::io_failed, opened.error().context};
  return opened;
}

result<std::shared_ptr<file>> stream_reader::file_of(const segment& in) {
  if (in.cold) return open_segment(files_, in);
  for (const open_file& one : open_)
    if (one.known == in.file.get() && !one.of.expired())
      if (auto handle = one.handle.lock()) return handle;
  auto opened = open_segment(files_, in);
  if (!opened) return opened;
  std::erase_if(open_, [](const open_file& one) { return one.handle.expired(); });
  if (open_.size() == max_open_files) open_.erase(open_.begin());
  // A deferred file takes its own permit.
  const bool is_deferred = dynamic_cast<const deferred_file*>(opened->get()) != nullptr;
  const open_permit permit = is_deferred ? nullptr : files_.system->permit(file_use::reading);
  const bool is_kept = permit || is_deferred;
  open_.push_back({in.file, in.file.get(), *opened, is_kept ? *opened : nullptr, permit});
  return opened;
}

std::vector<stream_reader::open_file> stream_reader::take_awaited_files() {
  std::erase_if(open_, [](const open_file& one) {
    const auto* const deferred = dynamic_cast<const deferred_file*>(one.kept.get());
    return deferred == nullptr || one.kept.use_count() == 1 || deferred->is_open();
  });
  return std::exchange(open_, {});
}

void stream_reader::close_removed() {
  std::erase_if(open_, [](const open_file& one) { return one.of.expired(); });
}

void stream_reader::forget_removed() {
  const auto& segments = index_.segments;
  std::erase_if(windows_, [&](const window& w) {
    const auto at =
        std::ranges::lower_bound(segments, stream_files::rank_of(w.number), {},
                                 [](const auto& in) { return stream_files::rank_of(in->number); });
    return at == segments.end() || (*at)->salt != w.salt || !(*at)->file;
  });
  last_window_ = 0;
}

result<place> stream_reader::place_of(stream_seq sequence) {
  const auto [at, missing] = pages_.locate(sequence);
  if (missing) return error{errc::unavailable, "would wait"};
  if (at.in == nullptr) return error{errc::not_found, "no message found"};
  const uint64_t offset = at.offset;
  const size_t size = at.size;
  const data_key_ptr key = at.in->has_encrypted_records() ? files_.key : nullptr;
  if (const auto* near = writer_.recent(*at.in, offset, size))
    return place{near->data, offset - near->offset, size, sequence, key};
  if (at.in->cold) pages_.note_cold_miss(*at.in, sequence); // the read of the place may miss
  auto from = file_of(*at.in);
  if (!from) return from.error();
  return place{*from, offset, size, sequence, key};
}

std::function<result<place>()>
stream_reader::place_later(stream_seq sequence, std::shared_ptr<const stream_files> files) {
  if (sequence >= index_.resident_from() || !index_.contains(sequence))
    return [where = place_of(sequence)] { return where; };
  const segment& in = **index_.segment_from(sequence);
  return [files = std::move(files), source = file_of(in), index = in.pages, sequence,
          distance = sequence - in.index.first(),
          is_encrypted = in.has_encrypted_records()]() -> result<place> {
    const auto from = source ? await_open(*source) : source;
    const auto page = from ? index->fetch_slots(*files, sequence, **from) : from.error();
    if (!page) return page.error();
    slot_reader slots{(*page)->bytes};
    invariant(slots.seek(distance));
    const index_slot& slot = slots.slot();
    return place{*from, slot.offset, slot.size, sequence, is_encrypted ? files->key : nullptr};
  };
}

result<message_view> stream_reader::read(stream_seq sequence) {
  const auto [at, missing] = pages_.locate(sequence);
  if (missing) return error{errc::unavailable, "would wait"};
  if (at.in == nullptr) return error{errc::not_found, "no message found"};
  return read(sequence, at);
}

result<message_view> stream_reader::read(stream_seq sequence, const record_spot& at) {
  const uint64_t offset = at.offset;
  const size_t size = at.size;
  const data_key* const key = at.in->has_encrypted_records() ? files_.key.get() : nullptr;
  if (const auto* near = writer_.recent(*at.in, offset, size))
    return read_message({near->data->data.get() + (offset - near->offset), size}, sequence, key,
                        buffer_);
  if (at.in->cold) return read_cold(sequence, at);
  const auto bytes = fetch(*at.in, offset, size);
  if (!bytes && bytes.error().code != errc::unavailable) {
    index_.suspect(*at.in);
    if (files_.on_read_failure) files_.on_read_failure(bytes.error());
  }
  if (!bytes) return bytes.error();
  auto message = read_message(*bytes, sequence, key, buffer_);
  if (!message) index_.suspect(*at.in);
  if (!message && files_.on_lost) files_.on_lost({sequence, 1});
  return message;
}

result<message_view> stream_reader::read_cold(stream_seq sequence, const record_spot& at) {
  if (const carried_message* const copy = at.in->cold->object->row().find_carried(sequence))
    if (auto message = read_message(copy->record, sequence, nullptr, buffer_)) return message;
  if (const auto bytes = fetch(*at.in, at.offset, at.size))
    if (auto message = read_message(*bytes, sequence, nullptr, buffer_)) return message;
  // The prefetch reports what is wrong. No reader may pass over the message.
  pages_.note_cold_miss(*at.in, sequence);
  return error{errc::unavailable, "would wait"};
}

bool stream_reader::follows_single_read(position begin, size_t size) {
  for (position& end : single_ends_)
    if (begin - end < min_window_bytes / 4) {
      end = 0;
      return true;
    }
  if (single_ends_.size() < max_windows) single_ends_.push_back(begin + size);
  else single_ends_[oldest_single_++ % max_windows] = begin + size;
  return false;
}

/// A window is abandoned if all others could have had several turns since its last one.
size_t stream_reader::free_window() {
  const auto oldest =
      std::min_element(windows_.begin(), windows_.end(),
                       [](const window& a, const window& b) { return a.used < b.used; });
  if (windows_.size() == max_windows
      || (!windows_.empty() && searches_ - oldest->used > 8 * windows_.size()))
    return static_cast<size_t>(oldest - windows_.begin());
  windows_.emplace_back();
  return windows_.size() - 1;
}

/// The window that has the record, or else the one to read it into.
stream_reader::window& stream_reader::window_for(const segment& in, uint64_t offset, size_t size) {
  const auto holds = [&](const window& w) {
    return w.reaches(in, offset, 0) && w.reaches(in, offset + size, 1);
  };
  if (!windows_.empty() && holds(windows_[last_window_])) return windows_[last_window_];
  if (holds(single_) || size > max_window_bytes / 2) return single_;
  size_t found = windows_.size();
  for (size_t i = 0; i < windows_.size(); ++i) {
    if (!windows_[i].reaches(in, offset, min_window_bytes / 4)) continue;
    found = i;
    if (holds(windows_[i])) break;
  }
  if (found == windows_.size()) {
    if (!follows_single_read(in.salt + offset, size)) return single_;
    found = free_window();
    windows_[found].bytes.clear();
  }
  last_window_ = found;
  windows_[found].used = ++searches_;
  return windows_[found];
}

result<std::string_view> stream_reader::fetch(const segment& in, uint64_t offset, size_t size) {
  window& w = window_for(in, offset, size);
  if (w.reaches(in, offset, 0) && w.reaches(in, offset + size, 1))
    return std::string_view{w.bytes}.substr(offset - w.offset, size);
  const auto from = file_of(in);
  if (!from) return from.error();
  uint64_t end = offset + size;
  if (&w != &single_)
    end =
        offset + std::clamp(2 * std::max(size, w.bytes.size()), min_window_bytes, max_window_bytes);
  // The rest of a chunk has been expanded anyway.
  if (in.is_compressed && &w != &single_)
    end += compressed_chunk_bytes - 1 - (end - 1) % compressed_chunk_bytes;
  w.bytes.resize(std::max(offset + size, std::min(end, in.written)) - offset);
  const auto got = (*from)->read_at(w.bytes.data(), w.bytes.size(), offset, wait_mode::no_wait);
  w.bytes.resize(got ? *got : 0);
  w.salt = in.salt;
  w.number = in.number;
  w.offset = offset;
  if (!got && got.error().code == errc::not_found) // the disk has lost the file
    return error{errc::io_failed, got.error().context};
  if (!got) return got.error();
  if (*got < size) {
    // Waiting does not help if the file was cut short: that is damage.
    const auto stored = (*from)->size();
    if (!stored || offset + size <= *stored) return error{errc::unavailable, "would wait"};
  }
  return std::string_view{w.bytes}.substr(0, size);
}

} // namespace troupe::storage

// The compaction that copies the live messages of neighbouring segments into one. Removals of
// messages in earlier segments come along as long as those messages still lie on the disk.
#include <algorithm>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "storage/compaction.hpp"
#include "storage/index/group_list.hpp"
#include "storage/index/index_file.hpp"
#include "storage/segment/segment_image.hpp"
#include "storage/segment/segment_walk.hpp"
#include "storage/store_space.hpp"

namespace troupe::storage {
namespace {

/// So many small neighbours are joined, even if little is wasted.
constexpr size_t many_segments = 8;

/// A limit soon removes the rest of the segment in which a stream begins, so a long stream with
/// room waits for that. Copies would write each of its messages about once more.
bool awaits_removal(const message_index& index, const segment& in, const copy_options& options) {
  constexpr uint64_t long_stream_segments = 16;
  return in.index.first() < index.local_from() && options.parts <= space_rule{}.parts
         && in.end * long_stream_segments < index.bytes() - index.cold_totals().bytes
         && (!options.compress || in.is_compressed);
}

/// Which neighbours from `begin` on are worth a copy: one behind the last of them, or `begin`.
size_t end_of_run(const message_index& index, size_t begin, const copy_options& options,
                  unsigned parts) {
  const auto& segments = index.segments;
  uint64_t used = 0, freed = 0;
  size_t end = begin, next = begin;
  for (; next + 1 < segments.size(); ++next) {
    const segment& in = *segments[next];
    if (!in.is_settled() || !segments[begin]->index.reaches(segments[next + 1]->index.first()))
      break;
    if (in.is_paged() != segments[begin]->is_paged() || (in.is_paged() && in.index.slots() > 0))
      break;
    used += in.end;
    freed += in.wasted();
    if (used - freed > options.most_copied) break;
    if (next > begin && used - freed > options.segment_bytes / 4 * 3) break;
    if (parts * freed >= used || (options.compress && !in.is_compressed)) end = next + 1;
  }
  return end == begin && next - begin >= many_segments ? next : end;
}

class segment_copy final : public compaction {
public:
  segment_copy(stream_files files, const message_index& index, size_t begin, size_t end,
               const copy_options& options)
      : files_(std::move(files)), end_(index.segments[end]->index.first()),
        live_(index.marks.live) {
    const auto& segments = index.segments;
    header_.stream_id = options.stream_id;
    header_.number = segments[begin]->number;
    header_.last_number = segments[end - 1]->last_number;
    header_.first = segments[begin]->first();
    header_.codec = options.compress ? 1 : 0;
    header_.salt = options.salt;
    clean_ = {{{}, value(index.local_from())}, {header_.first, end_ - header_.first}};
    for (auto i = static_cast<size_t>(index.first_local() - segments.begin()); i < begin; ++i) {
      const segment& in = *segments[i];
      if (in.record_bytes == in.bytes && !in.is_damaged)
        clean_.push_back({in.index.first(), segments[i + 1]->index.first() - in.index.first()});
    }
    join_ranges(clean_);
    for (size_t i = begin; i < end; ++i)
      add_source(segments[i], index.local_from());
  }

  result<void> run() override {
    image_.emplace(header_, live_, files_.key);
    for (source& from : sources_)
      if (auto done = copy(from); !done) {
        from.is_damaged = done.error().code == errc::malformed;
        return done.error().code == errc::not_found ? result<void>{} : done; // removed meanwhile
      }
    add_removals(format::record_kind::removal, removed_);
    add_removals(format::record_kind::erasure, erased_);
    if (auto done = image_->write(*files_.system, new_path(), end_); !done) return done;
    header_ = image_->header;
    image_.reset();
    if (sources_.front().gaps) {
      auto built = index_file::build(files_, {new_path(), header_, true, header_.complete_bytes});
      if (!built) return built.error();
      pages_ = std::move(*built);
    }
    is_written_ = true;
    return {};
  }

  void install(message_index& index, stream_writer& writer) const override {
    auto& segments = index.segments;
    const auto at = std::find(segments.begin(), segments.end(), sources_.front().in);
    bool is_usable = is_written_ && at != segments.end();
    for (const source& from : sources_) {
      const bool is_unchanged = from.in->file && from.in->erasures == from.erasures
                                && from.in->cut == from.cut
                                && !std::ranges::contains(index.cooled, from.in);
      from.in->is_damaged = from.is_damaged && is_unchanged;
      if (is_unchanged) report_damaged_messages(files_, index, *from.in, from.damage);
      is_usable = is_usable && is_unchanged;
    }
    if (!is_usable) return writer.discard(new_path());
    *at = merged(index);
    writer.replace(new_path(), *at);
    for (const source& from : sources_) {
      if (from.number != header_.number) writer.discard(from.in->file->path);
      for (const std::string& path : files_.derived_paths(from.number))
        writer.discard(path);
      if (from.gaps) writer.discard(files_.group_path(from.number));
      drop_group_list(*from.in);
      from.in->file = nullptr;
    }
    segments.erase(at + 1, at + static_cast<ptrdiff_t>(sources_.size()));
  }

private:
  struct item {
    stream_seq sequence{};
    uint32_t offset = 0; // in the old file, later in the copy
    uint32_t size = 0;   // in the copy
    bool has_headers = false;
  };
  struct source {
    std::shared_ptr<segment> in; // for the store's thread
    uint64_t number = 0;
    size_t erasures = 0;
    std::vector<item> live;
    bool is_damaged = false;
    std::vector<segment_damage> damage{};
    std::shared_ptr<const gap_set> gaps{}; // of a paged one: copy() makes `live` from them
    stream_seq cut{};
  };

  std::string new_path() const { return files_.segment_path(header_.number) + ".tmp"; }

  void add_source(const std::shared_ptr<segment>& in, stream_seq live) {
    source& from = sources_.emplace_back(source{in, in->number, in->erasures, {}, false});
    from.gaps = in->gaps;
    from.cut = in->cut;
    if (from.gaps) return;
    from.live.reserve(in->messages);
    const segment_index& index = in->index;
    for (size_t slot = index.find_from(live); slot < index.slots(); ++slot)
      if (index.live(slot))
        from.live.push_back({index.sequence(slot), static_cast<uint32_t>(index.offset(slot)), 0});
  }

  result<void> copy(source& from) {
    const auto file = find_segment(files_, from.number);
    if (!file) return file.error();
    auto bytes = load_segment(files_, *file);
    if (!bytes) return bytes.error();
    if (from.number == header_.number) image_->header.last_time = file->header.last_time;
    const data_key* const key = file->has_encrypted_records() ? files_.key.get() : nullptr;
    for (auto at = from.gaps ? from.gaps->next_message(live_) : std::nullopt; at;
         at = from.gaps->next_message(*at + 1))
      from.live.push_back({*at});
    auto next = from.live.begin();
    for (segment_walk walk{*bytes, file->header}; walk.next();) {
      if (walk.what == segment_walk::item::frame_end) continue;
      if (walk.what == segment_walk::item::damage)
        from.damage.push_back({walk.offset, walk.end() - walk.offset, {}, {}});
      if (!from.damage.empty()) continue;
      if (next == from.live.end() || !is_record_of(*next, walk, from.gaps != nullptr))
        add_other(walk);
      else if (format::open_message(walk.record, &(*bytes)[walk.offset], key))
        add_message(walk.record.message, *next++);
      else if (walk.record.kind == format::record_kind::skip) ++next; // erased: install() refuses
    }
    if (!from.damage.empty()) return name_damage(from, *file);
    if (next == from.live.end()) return {};
    return error{errc::malformed, file->path + ": messages are missing"};
  }

  static bool is_record_of(const item& message, const segment_walk& walk, bool is_paged) {
    using format::record_kind;
    if (!is_paged) return message.offset == walk.offset;
    const format::record& record = walk.record;
    return record.message.sequence == message.sequence
           && (record.kind == record_kind::message || record.kind == record_kind::encrypted
               || record.kind == record_kind::skip);
  }

  /// A paged segment has no offsets in memory: only a scan tells which sequences the damage has
  /// cost. If that fails, their readers report them.
  error name_damage(source& from, const segment_file& file) const {
    const uint64_t offset = from.damage.front().offset;
    if (from.gaps)
      if (auto summary = scan_stored_segment(files_, file))
        from.damage = std::move(summary->damage);
    return {errc::malformed, file.path + ": damaged at " + std::to_string(offset)};
  }

  void add_message(const message_view& message, item& place) {
    place.has_headers = !message.headers.empty();
    const segment_image::record_place added = image_->add_message(message);
    place.offset = added.offset;
    place.size = added.size;
  }

  /// Skips are dropped: frames say where the stream goes on. So are marks: the job that puts the
  /// copy in place first syncs the last segment, which has the latest. That job saves the ids too.
  void add_other(const segment_walk& walk) {
    using format::record_kind;
    const record_kind kind = walk.record.kind;
    if (kind > record_kind::cold) image_->add_record(walk.bytes);
    if (kind != record_kind::removal && kind != record_kind::erasure) return;
    auto& all = kind == record_kind::removal ? removed_ : erased_;
    if (const auto ranges = format::decode_ranges(walk.record.message.body))
      for (const sequence_range& range : *ranges)
        if (range.first < header_.first) all.push_back(range);
  }

  void add_removals(format::record_kind kind, std::vector<sequence_range>& ranges) {
    join_ranges(ranges);
    image_->add_removals(kind, subtract_ranges(ranges, clean_), end_);
  }

  std::shared_ptr<segment> merged(const message_index& index) const {
    auto fresh = std::make_shared<segment>(header_, files_.segment_path(header_.number));
    fresh->set_stored(header_.complete_bytes);
    fresh->temporary_path = new_path();
    for (const source& from : sources_) {
      const segment_index& old = from.in->index;
      fresh->messages += from.in->messages;
      fresh->bytes += from.in->bytes;
      fresh->last_time = std::max(fresh->last_time, from.in->last_time);
      if (pages_) continue;
      auto item = from.live.begin();
      for (size_t slot = old.find_from(header_.first); slot < old.slots(); ++slot) {
        const stream_seq sequence = old.sequence(slot);
        if (item != from.live.end() && item->sequence == sequence) {
          fresh->index.push(sequence, item->offset, item->size, old.has_headers(slot));
          fresh->record_bytes += index.accounted(message_index::spot{from.in.get(), slot}.record());
          const size_t place = fresh->index.slots() - 1;
          if (!old.live(slot)) fresh->index.remove(place, old.is_bridge(slot));
          else if (sequence >= index.marks.live) fresh->live_record_bytes += item->size;
          fresh->index.lead(place, old.next_of_subject(slot));
          ++item;
        } else if (old.is_bridge(slot)) {
          fresh->index.push_bridge(sequence, old.next_of_subject(slot));
        }
      }
    }
    fresh->index.seal();
    if (pages_) add_pages(index, *fresh);
    return fresh;
  }

  void add_pages(const message_index& index, segment& fresh) const {
    const auto gaps = std::make_shared<gap_set>(header_.first);
    for (const source& from : sources_)
      for (const item& one : from.live) {
        fresh.record_bytes += index.accounted(record_spot{&fresh, 0, one.size, one.has_headers});
        if (!from.in->gaps->has_message(one.sequence)) continue;
        gaps->append({one.sequence, 1});
        if (one.sequence >= index.marks.live) fresh.live_record_bytes += one.size;
      }
    gaps->seal();
    fresh.gaps = gaps->messages() == pages_->stored().messages() ? pages_->head().stored : gaps;
    fresh.pages = pages_;
  }

  stream_files files_;
  stream_seq end_; // where the next segment begins
  stream_seq live_;
  std::vector<source> sources_;
  std::vector<sequence_range> clean_; // no removed message of these will lie on the disk
  std::vector<sequence_range> removed_, erased_;
  format::segment_header header_;
  std::optional<segment_image> image_;
  index_file_ptr pages_; // of a copy of paged segments
  bool is_written_ = false;
};

} // namespace

std::shared_ptr<compaction> plan_copy(const stream_files& files, const message_index& index,
                                      const copy_options& options) {
  if (index.is_unsettled() || index.has_cold_chains()) return nullptr;
  const auto& segments = index.segments;
  for (unsigned parts = 2; parts <= options.parts; parts *= 2)
    for (auto begin = static_cast<size_t>(index.first_local() - segments.begin());
         begin + 1 < segments.size(); ++begin) {
      if (segments[begin + 1]->index.first() <= index.marks.live) continue;
      if (awaits_removal(index, *segments[begin], options)) continue;
      if (const size_t end = end_of_run(index, begin, options, parts); end > begin)
        return std::make_shared<segment_copy>(files, index, begin, end, options);
    }
  return nullptr;
}

} // namespace troupe::storage

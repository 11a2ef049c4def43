#include "storage/segment/segment_tail.hpp"

#include <algorithm>
#include <set>
#include <string>
#include <string_view>
#include <utility>

#include "storage/bytes.hpp"
#include "storage/segment/segment_walk.hpp"

namespace troupe::storage {
namespace {

struct durable_offsets {
  uint64_t vouched = 0; // by the header or a frame
  uint64_t known = 0;   // also by the message `synced`
};

/// The job of `synced` is durable. Later ones without messages have its sequence, and may be torn.
durable_offsets durable_offsets_of(std::string_view bytes, const segment_file& segment,
                                   stream_seq synced) {
  const format::segment_header& header = segment.header;
  uint64_t vouched = header.complete_bytes, known = 0;
  bool is_synced = segment.has_header && header.first <= synced; // the job of the next frame
  for (size_t at = header.bytes; at < bytes.size();) {
    const auto frame = format::decode_frame(bytes.substr(at), header.salt);
    if (!frame) {
      at = format::find_frame(bytes, at + 1, header.salt);
      continue;
    }
    at += format::frame_bytes + frame->body_bytes;
    vouched = std::max<uint64_t>(vouched, frame->durable);
    if (frame->next <= synced) is_synced = true;
    if (is_synced && frame->next <= synced + 1) known = at;
    if (!frame->is_continued && frame->next > synced) is_synced = false;
  }
  known = std::max(known, vouched);
  // Its creation was interrupted: it goes, so it must not vouch for others either.
  if (!segment.has_header && known < format::header_bytes) return {};
  return {vouched, std::min<uint64_t>(known, bytes.size())};
}

class tail_repair {
public:
  explicit tail_repair(const stream_files& files) : files_(files) {}

  result<repaired_segments> run() {
    const auto entries = files_.system->list(files_.directory);
    if (!entries) return entries.error();
    if (auto done = find_segments(*entries); !done) return done.error();
    if (auto done = find_end(); !done) return done.error();
    if (auto done = count_cut(); !done) return done.error();
    segments_.resize(kept_);
    // Later files go first, so that a crash in between changes nothing.
    if (auto done = remove_others(*entries); !done) return done.error();
    if (auto done = make_durable(); !done) return done.error();
    repaired_segments found{std::move(segments_), cut_bytes_, is_vouched_, std::move(groups_)};
    for (const directory_entry& entry : *entries) {
      std::string path = files_.directory + "/" + entry.name;
      found.has_cold_log |= path == files_.cold_log_path();
      if (path.ends_with(".list")) found.lists.insert(std::move(path));
    }
    return found;
  }

private:
  result<void> find_segments(const std::vector<directory_entry>& entries) {
    std::set<uint64_t> numbers;
    for (const directory_entry& entry : entries)
      numbers.insert(file_number(entry.name, ".seg"));
    for (const uint64_t number : numbers) {
      if (number <= (segments_.empty() ? 0 : segments_.back().header.last_number)) continue;
      auto found = find_segment(files_, number);
      if (!found) return found.error();
      segments_.push_back(std::move(*found));
    }
    return {};
  }

  result<void> load(size_t i) {
    if (std::exchange(loaded_, i) == i) return {};
    auto bytes = load_segment(files_, segments_[i]);
    if (!bytes) return bytes.error();
    bytes_ = std::move(*bytes);
    return {};
  }

  result<void> find_end() {
    for (vouching_ = segments_.size(); vouching_ > 0 && end_ == 0;) {
      if (auto done = load(--vouching_); !done) return done;
      const auto durable = durable_offsets_of(bytes_, segments_[vouching_], files_.synced);
      end_ = durable.known;
      is_vouched_ = durable.vouched >= durable.known;
    }
    vouched_ = end_ < format::header_bytes ? 0 : end_;
    if (segments_.empty() || (end_ == 0 && !segments_[0].has_header)) return {};
    kept_ = vouching_ + 1;
    end_ = std::max<uint64_t>(end_, segments_[vouching_].header.bytes);
    bool is_closed = follow_jobs(vouching_, end_, false);
    for (size_t i = vouching_ + 1; i < segments_.size() && segments_[i].has_header; ++i) {
      const bool follows =
          is_closed && segments_[i].header.number == segments_[i - 1].header.last_number + 1;
      if (auto done = load(i); !done) return done;
      is_closed = follow_jobs(i, 0, !follows);
    }
    return {};
  }

  /// Moves the end over the whole jobs behind `from`. True if the next segment may continue them.
  /// `behind_gap`: they count only once nothing before this segment is needed any more.
  bool follow_jobs(size_t i, uint64_t from, bool behind_gap) {
    bool is_closed = false;
    for (segment_walk walk{bytes_, segments_[i].header}; walk.next();) {
      const bool is_frame_end = walk.what == segment_walk::item::frame_end;
      is_closed = is_frame_end && walk.frame->closes_segment;
      if (walk.end() < from || (walk.end() == from && !is_frame_end)) continue;
      if (walk.what == segment_walk::item::damage) {
        if (!walk.claimed) return false;
        unexplained_.push_back(*walk.claimed);
      } else if (!is_frame_end) {
        is_vouched_ = false;
        explain(walk.record);
      } else if (!walk.frame->is_continued && unexplained_.empty()) {
        behind_gap = behind_gap && walk.frame->live < segments_[i].header.first;
        if (behind_gap) continue;
        kept_ = i + 1;
        end_ = walk.end();
      }
    }
    return is_closed && !behind_gap;
  }

  /// A crash while a message is overwritten leaves a wrong sum, which is no torn job.
  void explain(const format::record& record) {
    if (record.kind != format::record_kind::erasure) return;
    if (const auto erased = format::decode_ranges(record.message.body))
      std::erase_if(unexplained_, [&](stream_seq s) { return in_ranges(*erased, s); });
  }

  result<void> count_cut() {
    for (size_t i = std::max<size_t>(kept_, 1) - 1; i < segments_.size(); ++i) {
      if (auto done = load(i); !done) return done;
      const std::string_view rest =
          std::string_view{bytes_}.substr(i < kept_ ? std::min(end_, bytes_.size()) : 0);
      if (!format::all_zero(rest)) cut_bytes_ += rest.find_last_not_of('\0') + 1;
    }
    return {};
  }

  result<void> remove_others(const std::vector<directory_entry>& entries) {
    std::set<uint64_t> kept{0};
    for (const segment_file& segment : segments_)
      kept.insert(segment.header.number);
    for (const directory_entry& entry : entries) {
      const std::string& name = entry.name;
      uint64_t summary = file_number(name, ".idx");
      if (summary > stream_files::index_numbers) summary -= stream_files::index_numbers;
      if (const uint64_t group = summary - stream_files::index_numbers;
          summary > stream_files::index_numbers && !segments_.empty()
          && group == files_.group_of(group)) {
        groups_.push_back(group);
        continue;
      }
      const bool stays = kept.contains(file_number(name, ".seg")) && kept.contains(summary)
                         && (summary == 0 || summary != *kept.rbegin())
                         && !name.ends_with(".seg.new") && !name.ends_with(".list.new")
                         && !name.ends_with(".tmp");
      if (stays) continue;
      if (auto done = files_.system->remove(files_.directory + "/" + name); !done) return done;
    }
    return files_.system->sync_directory(files_.directory);
  }

  /// A killed process may have written them without a sync. After a failed sync they are readable,
  /// but only a new write brings them to the disk.
  result<void> make_durable() {
    for (size_t i = vouching_; i < kept_; ++i) {
      segment_file& segment = segments_[i];
      if (segment.is_compressed()) continue;
      if (auto done = load(i); !done) return done;
      // Damage has cost the job that adopted this draft, and the log still needs its messages.
      if (segment.is_linked && i + 1 == kept_ && end_ == segment.header.bytes) {
        segment.size = end_;
        return replace_file(*files_.system, segment.path, std::string_view{bytes_}.substr(0, end_));
      }
      const auto opened = files_.system->open(segment.path);
      if (!opened) return opened.error();
      if (i + 1 == kept_ && std::exchange(segment.size, end_) > end_)
        if (auto done = (*opened)->truncate(end_); !done) return done;
      const uint64_t from = i == vouching_ ? vouched_ : 0;
      const auto stored = std::string_view{bytes_}.substr(0, segment.size);
      if (from < stored.size())
        if (auto done = write_part(**opened, from, stored.substr(from)); !done) return done;
      if (auto done = (*opened)->sync_data(); !done) return done;
    }
    return {};
  }

  const stream_files& files_;
  std::vector<segment_file> segments_;
  std::vector<uint64_t> groups_;
  size_t loaded_ = ~size_t{0};
  std::string bytes_;
  size_t vouching_ = 0;  // the last segment that vouches for anything
  uint64_t vouched_ = 0; // how far it does
  size_t kept_ = 0;      // how many segments stay
  uint64_t end_ = 0;     // of the last of them
  bool is_vouched_ = true;
  uint64_t cut_bytes_ = 0;
  std::vector<stream_seq> unexplained_; // records with a wrong sum
};

} // namespace

result<repaired_segments> repair_tail(const stream_files& files) {
  return tail_repair{files}.run();
}

} // namespace troupe::storage

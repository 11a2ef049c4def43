#include "storage/segment/segment_summary.hpp"

#include <algorithm>
#include <bit>
#include <functional>
#include <span>
#include <utility>

#include "protocol/compress/crc32c.hpp"
#include "storage/bytes.hpp"
#include "storage/index/subject_table.hpp"
#include "storage/segment/segment_walk.hpp"

namespace troupe::storage {
namespace {

/// With format and lowest reader.
constexpr std::string_view summary_magic{"TRPIDX\r\n\1\0\1\0", 12};

class segment_scan {
public:
  segment_scan(const segment_file& segment, const data_key* key)
      : segment_(segment), key_(segment.has_encrypted_records() ? key : nullptr),
        walk_({}, segment.header),
        recent_(std::bit_ceil(std::clamp<uint64_t>(segment.size / 1024, 1, 32768))) {
    out_.marks = {segment.header.first, {}, segment.header.last_time};
    out_.newest = segment.header.last_time;
  }

  /// The part of the file from `offset` on; a frame begins at its byte `first`.
  result<void> add(std::span<char> bytes, uint64_t offset, size_t first) {
    using format::record_kind;
    bytes_ = bytes;
    base_ = offset;
    walk_ = segment_walk({bytes.data(), bytes.size()}, segment_.header.salt, first);
    while (walk_.next()) {
      if (walk_.what == segment_walk::item::frame_end) {
        advance(walk_.frame->next);
        out_.marks.live = std::max(out_.marks.live, walk_.frame->live);
        out_.is_closed = walk_.frame->closes_segment;
        out_.has_id_files |= walk_.frame->has_id_files;
        continue;
      }
      const bool is_record = walk_.what == segment_walk::item::record;
      const record_kind kind = walk_.record.kind;
      if (is_record && kind > record_kind::encrypted && kind < record_kind::optional)
        return error{errc::unsupported, segment_.path
                                            + ": the file has records that this release does not "
                                              "know; a newer one wrote it"};
      if (!is_record || !add_record())
        out_.damage.push_back({base_ + walk_.offset, walk_.bytes.size(), walk_.claimed, {}});
    }
    out_.end = base_ + walk_.end();
    return {};
  }

  segment_summary finish() {
    join_ranges(out_.removed);
    join_ranges(out_.erased);
    encode_subjects();
    out_.messages = encode_messages(messages_);
    return std::move(out_);
  }

private:
  /// Linked messages of one subject. Its next run begins behind the last of them.
  struct subject_run {
    uint32_t name_at, name_size; // in names_
    uint32_t first, last;        // in messages_
    uint32_t count;
  };
  struct sorted_run {
    uint64_t key; // the first bytes behind those that all subjects share
    const subject_run* run;
  };
  struct recent_run {
    uint32_t tag = 0, run = 0; // more bits of the subject's hash, and a place in runs_
  };

  /// The first sequence behind a damage shows how much is missing.
  void advance(stream_seq to) {
    to = std::max(to, out_.marks.next);
    for (; measured_ < out_.damage.size(); ++measured_)
      out_.damage[measured_].lost = {out_.marks.next, to - out_.marks.next};
    out_.marks.next = to;
  }

  /// False if it makes no sense.
  bool add_record() {
    using format::record_kind;
    format::record& record = walk_.record;
    const message_view& message = record.message;
    if (record.kind == record_kind::mark) return add_mark(message);
    if (std::string_view body = message.body; record.kind == record_kind::cold)
      out_.cold_record = format::take_number(body).value_or(0);
    if (record.kind == record_kind::ids)
      out_.newest_with_headers = std::max(out_.newest_with_headers, message.time);
    if (record.kind >= record_kind::optional) return true;
    if (record.kind == record_kind::removal || record.kind == record_kind::erasure)
      return add_removal(record);
    if (message.sequence < out_.marks.next) return false;
    if (record.kind != record_kind::skip && !add_message(record)) return false;
    advance(message.sequence);
    out_.marks.next = message.sequence + 1;
    out_.marks.last_time = message.time;
    return true;
  }

  bool add_mark(const message_view& record) {
    std::string_view body = record.body;
    const auto mark = format::take_mark(body);
    if (!mark) return false;
    out_.mark = mark;
    out_.marks.last_time = record.time;
    return true;
  }

  bool add_removal(const format::record& record) {
    const auto ranges = format::decode_ranges(record.message.body);
    const stream_seq next = record.message.sequence + 1;
    if (!ranges || (!ranges->empty() && end_of(ranges->back()) > next)) return false;
    advance(next);
    out_.removed.insert(out_.removed.end(), ranges->begin(), ranges->end());
    if (record.kind == format::record_kind::erasure)
      out_.erased.insert(out_.erased.end(), ranges->begin(), ranges->end());
    return true;
  }

  bool add_message(format::record& record) {
    const message_view& message = record.message;
    const uint64_t distance = message.sequence - segment_.header.first;
    if (distance > UINT32_MAX || base_ + walk_.offset >= segment_index::max_offset
        || !format::open_message(record, &bytes_[walk_.offset], key_))
      return false;
    const bool has_headers = !message.headers.empty();
    out_.newest = std::max(out_.newest, message.time);
    if (has_headers) out_.newest_with_headers = std::max(out_.newest_with_headers, message.time);
    const auto number = static_cast<uint32_t>(messages_.size());
    messages_.push_back({static_cast<uint32_t>(distance),
                         static_cast<uint32_t>(base_ + walk_.offset),
                         static_cast<uint32_t>(2 * record.size + (has_headers ? 1 : 0)), 0});
    if (!is_run_of(run_, message.subject)) run_ = run_for(message.subject, number);
    link(std::exchange(runs_[run_].last, number), number);
    ++runs_[run_].count;
    return true;
  }

  /// Returns the subject's latest run, or a new one if another subject has taken its place among
  /// the recent ones. Further runs only make the sorting longer.
  uint32_t run_for(std::string_view subject, uint32_t message) {
    const uint64_t hash = std::hash<std::string_view>{}(subject);
    recent_run& known = recent_[hash & (recent_.size() - 1)];
    const auto tag = static_cast<uint32_t>(hash >> 32);
    if (known.tag == tag && is_run_of(known.run, subject)) return known.run;
    known = {tag, static_cast<uint32_t>(runs_.size())};
    runs_.push_back({static_cast<uint32_t>(names_.size()), static_cast<uint32_t>(subject.size()),
                     message, message, 0});
    names_.append(subject);
    return known.run;
  }

  [[gnu::flatten]] bool is_run_of(uint32_t run, std::string_view subject) const {
    return run < runs_.size() && name_of(runs_[run]) == subject;
  }

  std::string_view name_of(const subject_run& run) const {
    return {names_.data() + run.name_at, run.name_size};
  }

  void link(uint32_t from, uint32_t to) {
    messages_[from].lead = messages_[to].distance - messages_[from].distance;
  }

  /// Returns the runs by subject, and then by age. Most comparisons need only the keys.
  [[gnu::flatten]] std::vector<sorted_run> sort_runs() const {
    size_t shared = SIZE_MAX;
    for (const subject_run& run : runs_)
      shared = std::min(shared, common_bytes(name_of(runs_.front()), name_of(run)));
    std::vector<sorted_run> all;
    all.reserve(runs_.size());
    for (const subject_run& run : runs_) {
      uint64_t key = 0;
      name_of(run).copy(reinterpret_cast<char*>(&key), sizeof key, shared);
      all.push_back({std::byteswap(key), &run});
    }
    std::sort(all.begin(), all.end(), [this](const sorted_run& a, const sorted_run& b) {
      if (a.key != b.key) return a.key < b.key;
      const int order = name_of(*a.run).compare(name_of(*b.run));
      return order != 0 ? order < 0 : a.run < b.run;
    });
    return all;
  }

  void encode_subjects() {
    const std::vector<sorted_run> sorted = sort_runs();
    std::string_view before;
    for (auto at = sorted.begin(); at != sorted.end();) {
      subject_run whole = *at->run;
      const std::string_view name = name_of(whole);
      for (++at; at != sorted.end() && at->key == at[-1].key && name_of(*at->run) == name; ++at) {
        link(std::exchange(whole.last, at->run->last), at->run->first);
        whole.count += at->run->count;
      }
      put_summary_subject(
          out_.subjects, std::exchange(before, name), name,
          {whole.count, messages_[whole.first].distance, messages_[whole.last].distance});
    }
  }

  std::span<char> bytes_;
  uint64_t base_ = 0; // their offset in the file
  const segment_file& segment_;
  const data_key* key_;
  segment_walk walk_;
  segment_summary out_;
  size_t measured_ = 0; // damages whose loss is known
  std::vector<summary_message> messages_;
  std::vector<subject_run> runs_;
  std::vector<recent_run> recent_; // by the hash of their subject
  uint32_t run_ = 0;               // of the last message
  std::string names_;
};

/// The bytes of the frames at the front that end within `bytes`.
size_t whole_frames_in(std::string_view bytes, uint64_t salt) {
  size_t end = 0;
  while (const auto frame = format::decode_frame(bytes.substr(end), salt)) {
    if (frame->body_bytes > bytes.size() - end - format::frame_bytes) break;
    end += format::frame_bytes + frame->body_bytes;
  }
  return end;
}

} // namespace

result<segment_summary> scan_segment(std::string& bytes, const segment_file& segment,
                                     const data_key* key) {
  segment_scan scan{segment, key};
  if (auto done = scan.add(bytes, 0, segment.header.bytes); !done) return done.error();
  return scan.finish();
}

result<segment_summary> scan_plain_segment(file& from, const segment_file& segment,
                                           const data_key* key, size_t window_bytes) {
  segment_scan scan{segment, key};
  std::string window;
  for (uint64_t at = std::min<uint64_t>(segment.header.bytes, segment.size);;) {
    window.resize(std::min<uint64_t>(window_bytes, segment.size - at));
    const auto got = from.read_at(window.data(), window.size(), at, wait_mode::may_wait);
    if (!got) return got.error();
    const bool is_last = *got < window_bytes;
    const size_t size = is_last ? *got : whole_frames_in(window, segment.header.salt);
    if (auto done = scan.add({window.data(), size}, at, 0); !done) return done.error();
    if (is_last) return scan.finish();
    if (size == 0) window_bytes *= 2; // for a large frame; at a damaged head up to all the rest
    at += size;
  }
}

result<segment_summary> scan_stored_segment(const stream_files& files, const segment_file& segment,
                                            file* from) {
  if (from != nullptr) return scan_plain_segment(*from, segment, files.key.get());
  if (segment.is_compressed()) {
    auto bytes = load_segment(files, segment);
    return bytes ? scan_segment(*bytes, segment, files.key.get()) : bytes.error();
  }
  const auto opened = files.system->open(segment.path);
  return opened ? scan_plain_segment(**opened, segment, files.key.get()) : opened.error();
}

std::optional<segment_summary> decode_summary(std::string bytes, const segment_file& segment,
                                              const data_key* key) {
  const std::string head = segment_identity(summary_magic, segment);
  format::byte_reader whole{bytes};
  const std::string_view summed = whole.bytes(bytes.size() - sizeof(uint32_t));
  if (!summed.starts_with(head) || whole.fixed<uint32_t>() != crc32c(summed)) return std::nullopt;
  format::byte_reader in{summed.substr(head.size())};
  if (key != nullptr && !key->decrypt({&bytes[head.size()], in.rest().size()}, head))
    return std::nullopt;
  segment_summary summary;
  if (!take_summary_head(in, segment, summary)) return std::nullopt;
  summary.messages = in.sized();
  summary.subjects = in.sized();
  if (std::string_view rest = in.rest(); rest.size() > (key != nullptr ? seal_bytes : 0))
    summary.mark = format::take_mark(rest);
  if (!in.ok()) return std::nullopt;
  return summary;
}

std::string encode_messages(std::span<const summary_message> messages) {
  std::string out;
  out.reserve(8 * messages.size());
  uint32_t next = 0, end = 0;
  for (const summary_message& m : messages) {
    for (const uint32_t field : {m.distance - next, m.offset - end, m.size, m.lead})
      format::put_number(out, field);
    next = m.distance + 1;
    end = m.offset + m.size / 2;
  }
  return out;
}

std::optional<std::vector<summary_message>> decode_messages(const segment_summary& summary,
                                                            stream_seq first) {
  std::vector<summary_message> all;
  all.reserve(std::min<uint64_t>(summary.messages.size() / 4, summary.marks.next - first));
  uint64_t next = 0, end = 0;
  for (format::byte_reader fields{summary.messages}; !fields.rest().empty();) {
    const uint64_t distance = next + static_cast<uint32_t>(fields.number());
    const uint64_t offset = end + static_cast<uint32_t>(fields.number());
    const auto size = static_cast<uint32_t>(fields.number());
    const auto lead = static_cast<uint32_t>(fields.number());
    next = distance + 1;
    end = offset + size / 2;
    if (!fields.ok() || distance > UINT32_MAX || distance >= summary.marks.next - first
        || offset >= segment_index::max_offset || end > summary.end
        || size / 2 < format::record_bytes || size / 2 > format::max_record_bytes)
      return std::nullopt;
    all.push_back({static_cast<uint32_t>(distance), static_cast<uint32_t>(offset), size, lead});
  }
  return all;
}

void put_summary_subject(std::string& out, std::string_view before, std::string_view subject,
                         const summary_subject& state) {
  const size_t shared = common_bytes(before, subject);
  format::put_number(out, shared);
  format::put_sized(out, subject.substr(shared));
  for (const uint64_t field : {state.messages, state.first, state.last - state.first})
    format::put_number(out, field);
}

std::string segment_identity(std::string_view magic, const segment_file& segment) {
  std::string identity{magic};
  format::put_fixed(identity, segment.header.salt);
  format::put_fixed(identity, segment.header.first);
  format::put_fixed(identity, segment.size);
  format::put_fixed(identity, segment.header.cipher);
  return identity;
}

void put_summary_head(std::string& out, const segment_summary& summary) {
  for (const uint64_t number : {summary.end, value(summary.marks.next), value(summary.marks.live)})
    format::put_number(out, number);
  for (const int64_t time : {summary.marks.last_time, summary.newest, summary.newest_with_headers})
    format::put_fixed(out, time);
  format::put_sized(out, format::encode_ranges(summary.removed));
  format::put_sized(out, format::encode_ranges(summary.erased));
}

bool take_summary_head(format::byte_reader& in, const segment_file& segment,
                       segment_summary& summary) {
  summary.is_closed = true;
  summary.end = in.number();
  summary.marks.next = stream_seq{in.number()};
  summary.marks.live = stream_seq{in.number()};
  for (int64_t* time : {&summary.marks.last_time, &summary.newest, &summary.newest_with_headers})
    *time = in.fixed<int64_t>();
  for (auto* ranges : {&summary.removed, &summary.erased}) {
    auto read = format::decode_ranges(in.sized());
    if (!read) return false;
    *ranges = std::move(*read);
  }
  return in.ok() && summary.end <= segment.size && summary.marks.next >= segment.header.first;
}

} // namespace troupe::storage

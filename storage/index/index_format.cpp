#include "storage/index/index_format.hpp"

#include <algorithm>
#include <cstring>
#include <span>
#include <utility>

#include "protocol/compress/crc32c.hpp"
#include "storage/index/subject_table.hpp"

namespace troupe::storage {
namespace {

/// With format and lowest reader.
constexpr std::string_view index_magic{"TRPIXP\r\n\1\0\1\0", 12};
constexpr size_t identity_bytes = index_prefix::identity_bytes;
constexpr size_t largest_page_bytes = 4096;
/// The most slots of a page, and the most messages of a run.
constexpr size_t most_in_page = largest_page_bytes / 4;

std::string page_context(std::string_view identity, uint32_t offset) {
  std::string context{identity};
  format::put_fixed(context, offset);
  return context;
}

/// The place of a message among all; their number if there is none.
size_t find_message(std::span<const summary_message> all, uint64_t distance) {
  if (all.empty() || distance > all.back().distance) return all.size();
  // Each gap before the message puts it one place earlier.
  const uint64_t gaps = uint64_t{all.back().distance} + 1 - all.size();
  if (gaps == 0) return distance;
  const size_t first = distance - std::min(distance, gaps);
  const auto near = all.subspan(first, std::min<uint64_t>(distance + 1, all.size()) - first);
  const auto at = std::ranges::lower_bound(near, distance, {}, &summary_message::distance);
  return at != near.end() && at->distance == distance
             ? first + static_cast<size_t>(at - near.begin())
             : all.size();
}

uint32_t take_u32(format::byte_reader& in) {
  const uint64_t number = in.number();
  if (number > UINT32_MAX) in.fail();
  return static_cast<uint32_t>(number);
}

class index_encoder {
public:
  index_encoder(const segment_summary& summary, const segment_file& segment, const data_key* key)
      : summary_(summary), segment_(segment), key_(key),
        page_bytes_(index_page_bytes(segment.size)) {
    std::string identity = segment_identity(index_magic, segment);
    // An erasure takes a message out, and leaves the segment's identity as it is.
    format::put_fixed(identity, crc32c(summary.messages));
    format::put_fixed(identity, static_cast<uint32_t>(summary.messages.size()));
    out_ = begin_index(identity);
  }

  std::optional<std::string> run() {
    auto messages = decode_messages(summary_, segment_.header.first);
    if (!messages) return std::nullopt;
    messages_ = std::move(*messages);
    const page_place slots = add_slots();
    if (!add_subjects()) return std::nullopt;
    const page_place list = add_list();
    end_index(out_, encode_head(slots, list), key_);
    return std::move(out_);
  }

private:
  struct list_page {
    std::string first_subject, bytes;
  };

  page_place add_page(std::string_view content) { return append_page(out_, content, key_); }

  page_place add_slots() {
    std::string directory, page;
    for (size_t at = 0; at < messages_.size(); page.clear()) {
      format::put_number(directory, messages_[at].distance);
      uint32_t next = 0, end = 0;
      for (const size_t stop = std::min(messages_.size(), at + page_bytes_ / 4); at < stop; ++at) {
        const summary_message& m = messages_[at];
        const bool follows = m.distance == next && m.offset == end;
        format::put_number(page, 2 * uint64_t{m.size} + (follows ? 0 : 1));
        if (!follows) put_place(page, {m.distance - next, m.offset - end});
        next = m.distance + 1;
        end = m.offset + m.size / 2;
      }
      put_place(directory, add_page(page));
    }
    return add_page(directory);
  }

  /// Follows the chain of each subject. Each message has to be in just one of them.
  bool add_subjects() {
    std::vector<bool> is_listed(messages_.size());
    size_t listed = 0;
    std::string subject;
    std::vector<uint32_t> run;
    for (format::byte_reader fields{summary_.subjects}; !fields.rest().empty();) {
      const uint64_t shared = fields.number();
      const std::string_view rest = fields.sized();
      uint64_t left = fields.number(), distance = fields.number();
      fields.number();
      if (!fields.ok() || left == 0 || shared > subject.size() || shared + rest.size() > UINT16_MAX
          || (listed > 0 && rest <= std::string_view{subject}.substr(shared)))
        return false;
      subject.replace(shared, std::string::npos, rest);
      for (; left > 0; --left, ++listed) {
        const size_t at = find_message(messages_, distance);
        if (at == messages_.size() || is_listed[at]) return false;
        is_listed[at] = true;
        run.push_back(messages_[at].distance);
        distance += messages_[at].lead;
        if (left > 1 && run.size() < page_bytes_ / 4) continue;
        add_run(subject, run);
        run.clear();
      }
    }
    return listed == messages_.size();
  }

  void add_run(std::string_view subject, std::span<const uint32_t> run) {
    if (list_.empty()
        || list_.back().bytes.size() >= list_page_bytes(page_bytes_, list_.back().first_subject)) {
      list_.push_back({std::string{subject}, {}});
      subject_.clear();
    }
    std::string& page = list_.back().bytes;
    const size_t shared = common_bytes(subject_, subject);
    subject_ = subject;
    format::put_number(page, shared);
    format::put_sized(page, subject.substr(shared));
    format::put_number(page, run.size());
    format::put_number(page, run.front());
    if (run.size() > 1) format::put_number(page, run.back() - run.front());
    if (run.size() <= 2 || run.back() - run.front() == run.size() - 1) return;
    if (postings_.size() >= page_bytes_) end_postings();
    format::put_number(page, postings_places_.size());
    format::put_number(page, postings_.size());
    for (size_t i = 1; i + 1 < run.size(); ++i)
      format::put_number(postings_, run[i] - run[i - 1]);
  }

  void end_postings() {
    if (!postings_.empty()) postings_places_.push_back(add_page(std::exchange(postings_, {})));
  }

  page_place add_list() {
    end_postings();
    std::string directory;
    format::put_number(directory, postings_places_.size());
    for (const page_place& place : postings_places_)
      put_place(directory, place);
    for (const list_page& page : list_) {
      format::put_sized(directory, page.first_subject);
      put_place(directory, add_page(page.bytes));
    }
    return add_page(directory);
  }

  std::string encode_head(page_place slots, page_place list) const {
    uint64_t bytes = 0, with_headers = 0;
    std::vector<sequence_range> stored;
    for (const summary_message& m : messages_) {
      bytes += m.size / 2;
      with_headers += m.size % 2;
      extend_ranges(stored, segment_.header.first + m.distance);
    }
    std::string page;
    put_summary_head(page, summary_);
    put_place(page, slots);
    put_place(page, list);
    format::put_number(page, bytes);
    format::put_number(page, with_headers);
    format::put_sized(page, format::encode_ranges(stored));
    format::put_sized(page, summary_.mark ? format::encode_mark(*summary_.mark) : "");
    if (summary_.cold_record > 0) format::put_number(page, summary_.cold_record);
    return page;
  }

  const segment_summary& summary_;
  const segment_file& segment_;
  const data_key* key_;
  size_t page_bytes_;
  std::string out_;
  std::vector<summary_message> messages_;
  std::vector<list_page> list_;
  std::string subject_, postings_; // of the pages under way
  std::vector<page_place> postings_places_;
};

bool decode_directory(page_kind kind, index_page& page) {
  const bool has_slots = kind == page_kind::slot_directory;
  format::byte_reader in{page.bytes};
  for (uint64_t left = has_slots ? 0 : in.number(); left > 0 && in.ok(); --left)
    page.postings.push_back(take_place(in));
  while (!in.rest().empty()) {
    index_page::child next;
    if (has_slots) next.first = take_u32(in);
    else next.subject = in.sized();
    next.place = take_place(in);
    if (!page.children.empty()
        && (has_slots ? next.first <= page.children.back().first
                      : next.subject < page.children.back().subject))
      return false;
    page.children.push_back(next);
  }
  page.children.shrink_to_fit();
  return in.ok();
}

/// Turns the pages of a whole file into the messages and subjects of a summary.
class index_decoder {
public:
  index_decoder(std::string_view bytes, const index_prefix& prefix, const data_key* key)
      : bytes_(bytes), prefix_(prefix), key_(key) {}

  std::optional<std::string> open(page_place place) {
    // No page is needed twice, so a directory that repeats one cannot multiply the work.
    opened_ += place.size;
    if (place.offset > bytes_.size() || opened_ > bytes_.size()) return std::nullopt;
    std::string page{bytes_.substr(place.offset, place.size)};
    if (!open_page(page, place.offset, prefix_, key_)) return std::nullopt;
    return page;
  }

  bool add_slots(page_place place) {
    const page_ptr directory = read(page_kind::slot_directory, place);
    if (!directory) return false;
    for (const index_page::child& child : directory->children) {
      const page_ptr page = read(page_kind::slots, child.place);
      if (!page) return false;
      const size_t before = messages.size();
      slot_reader slots{page->bytes};
      while (slots.next()) {
        const index_slot& slot = slots.slot();
        if (!messages.empty()
            && (slot.distance <= messages.back().distance
                || slot.offset < messages.back().offset + messages.back().size / 2))
          return false;
        messages.push_back({slot.distance, slot.offset, 2 * slot.size + slot.has_headers, 0});
      }
      if (slots.is_malformed() || messages.size() == before) return false;
    }
    return true;
  }

  bool add_list(page_place place) {
    const page_ptr directory = read(page_kind::list_directory, place);
    if (!directory) return false;
    for (const index_page::child& child : directory->children) {
      const page_ptr page = read(page_kind::list, child.place);
      if (!page) return false;
      run_reader run{page->bytes};
      while (run.next())
        if (!add_run(run, *directory)) return false;
      if (run.is_malformed()) return false;
    }
    end_subject();
    return listed_ == messages.size();
  }

  std::vector<summary_message> messages;
  std::string subjects;

private:
  page_ptr read(page_kind kind, page_place place) {
    auto page = open(place);
    return page ? decode_page(kind, std::move(*page)) : nullptr;
  }

  bool add_run(const run_reader& run, const index_page& directory) {
    if (run.has_postings() && (!postings_ || postings_page_ != run.postings_page)) {
      postings_page_ = run.postings_page;
      if (postings_page_ >= directory.postings.size()) return false;
      postings_ = read(page_kind::postings, directory.postings[postings_page_]);
    }
    if (!run.read_sequences(postings_ ? postings_->bytes : std::string_view{}, run_)) return false;
    if (run.subject() != subject_) {
      end_subject();
      subject_ = run.subject();
    }
    for (const uint32_t distance : run_) {
      const size_t at = find_message(messages, distance);
      if (at == messages.size() || ++listed_ > messages.size() || (count_ > 0 && at <= last_))
        return false;
      if (count_++ == 0) first_ = distance;
      else messages[last_].lead = distance - messages[last_].distance;
      last_ = at;
    }
    return true;
  }

  void end_subject() {
    if (count_ == 0) return;
    put_summary_subject(subjects, before_, subject_,
                        {std::exchange(count_, 0), first_, messages[last_].distance});
    before_.swap(subject_);
  }

  std::string_view bytes_;
  const index_prefix& prefix_;
  const data_key* key_;
  uint64_t opened_ = 0;
  page_ptr postings_;
  uint32_t postings_page_ = 0;
  std::vector<uint32_t> run_;
  std::string before_, subject_;
  uint32_t count_ = 0, first_ = 0; // of that subject so far
  size_t last_ = 0, listed_ = 0;
};

} // namespace

size_t index_page::memory() const {
  constexpr size_t overhead = 320; // this object, and its place in a cache
  return overhead + bytes.capacity() + children.capacity() * sizeof(child)
         + postings.capacity() * sizeof(page_place);
}

bool slot_reader::position::next() {
  if (fields.rest().empty()) return false;
  const uint64_t field = fields.number(), size = field / 4;
  uint64_t distance = uint64_t{slot.distance} + (passed > 0 ? 1 : 0);
  uint64_t offset = uint64_t{slot.offset} + slot.size;
  if (field % 2 != 0) {
    distance += take_u32(fields);
    offset += take_u32(fields);
  }
  if (distance > UINT32_MAX || offset >= segment_index::max_offset || size < format::record_bytes
      || size > format::max_record_bytes || passed >= most_in_page)
    fields.fail();
  if (!fields.ok()) return false;
  ++passed;
  slot = {static_cast<uint32_t>(distance), static_cast<uint32_t>(offset),
          static_cast<uint32_t>(size), (field & 2) != 0};
  return true;
}

void slot_reader::position::pass(uint64_t count) {
  const std::string_view bytes = fields.rest();
  uint64_t end = uint64_t{slot.offset} + slot.size, left = count;
  size_t at = 0;
  // Records below 4 KiB have slots of two bytes. Decoding those here is faster than byte_reader.
  for (; left > 0 && at + 2 <= bytes.size(); --left, at += 2) {
    const uint64_t two = format::get<uint16_t>(&bytes[at]);
    if ((two & 0x8081) != 0x80 || two < 0x100) break;
    end += ((two & 0x7f) | two >> 8 << 7) / 4;
  }
  fields.bytes(at);
  passed += static_cast<uint32_t>(count - left);
  slot.distance += static_cast<uint32_t>(count - left);
  slot.offset = static_cast<uint32_t>(std::min<uint64_t>(end, segment_index::max_offset));
  slot.size = 0;
}

bool slot_reader::seek(uint64_t distance) {
  if (at_.passed > 0 && distance - at_.slot.distance == 1 && at_.passed % slots_per_mark != 0)
    at_.next();
  return (at_.passed > 0 && at_.slot.distance == distance) || search(distance);
}

bool slot_reader::search(uint64_t distance) {
  if (distance > UINT32_MAX) return false;
  const auto is_before = [distance](const position& one) {
    return one.passed == 0 || one.slot.distance <= distance;
  };
  marks_.reserve(most_in_page / slots_per_mark + 1);
  if (marks_.empty()) marks_.push_back(at_);
  if (const position& mark = std::ranges::partition_point(marks_, is_before)[-1];
      !is_before(at_) || mark.passed > at_.passed)
    at_ = mark;
  while (at_.passed == 0 || at_.slot.distance < distance) {
    if (at_.passed == marks_.size() * slots_per_mark) marks_.push_back(at_);
    const uint64_t to_mark = slots_per_mark - at_.passed % slots_per_mark;
    if (at_.passed > 0) at_.pass(std::min(distance - at_.slot.distance, to_mark) - 1);
    if (at_.next()) continue;
    at_ = marks_.front();
    return false;
  }
  return at_.slot.distance == distance;
}

[[gnu::flatten]] bool run_reader::next() {
  constexpr size_t short_rest = 16; // so many bytes are copied without a call
  if (fields_.rest().empty()) return false;
  const uint64_t shared = fields_.number();
  const std::string_view rest = fields_.sized();
  const uint64_t messages = fields_.number(), from = fields_.number();
  const uint64_t span = messages > 1 ? fields_.number() : 0;
  if (shared > size_ || shared + rest.size() > UINT16_MAX
      || messages - 1 >= (is_group_ ? UINT32_MAX : most_in_page) || from > UINT32_MAX
      || span > UINT32_MAX - from || span < messages - 1)
    fields_.fail();
  if (is_group_) {
    members = fields_.number();
    if (members == 0) fields_.fail();
  } else if (messages > 2 && span != messages - 1) {
    postings_page = take_u32(fields_);
    postings_offset_ = fields_.number();
  }
  if (!fields_.ok()) return false;
  count = static_cast<uint32_t>(messages);
  first = static_cast<uint32_t>(from);
  last = static_cast<uint32_t>(from + span);
  size_ = shared + rest.size();
  if (buffer_.size() < size_ + short_rest) buffer_.resize(2 * size_ + short_rest);
  if (rest.size() <= short_rest && fields_.rest().size() >= short_rest)
    std::memcpy(&buffer_[shared], rest.data(), short_rest);
  else rest.copy(&buffer_[shared], rest.size());
  return true;
}

[[gnu::flatten]] bool run_reader::read_sequences(std::string_view page,
                                                 std::vector<uint32_t>& out) const {
  const bool is_listed = has_postings();
  if (is_listed && postings_offset_ > page.size()) return false;
  format::byte_reader in{is_listed ? page.substr(postings_offset_) : std::string_view{}};
  out.resize(count);
  out.front() = first;
  out.back() = last;
  for (size_t i = 1; i + 1 < count; ++i) {
    const uint64_t step = is_listed ? in.number() : 1;
    if (step == 0 || step >= last - out[i - 1]) return false;
    out[i] = out[i - 1] + static_cast<uint32_t>(step);
  }
  return true;
}

std::optional<std::string> encode_index(const segment_summary& summary, const segment_file& segment,
                                        const data_key* key) {
  return index_encoder{summary, segment, key}.run();
}

std::optional<index_prefix> decode_index_prefix(std::string_view bytes,
                                                const segment_file& segment) {
  return decode_prefix(bytes, segment_identity(index_magic, segment));
}

size_t index_page_bytes(uint64_t segment_bytes) {
  return std::clamp<uint64_t>(segment_bytes / 64, 64, largest_page_bytes);
}

void put_place(std::string& out, page_place place) {
  format::put_number(out, place.offset);
  format::put_number(out, place.size);
}

page_place take_place(format::byte_reader& in) {
  const uint32_t offset = take_u32(in);
  return {offset, take_u32(in)};
}

std::string begin_index(std::string_view identity) {
  std::string file{identity};
  file.resize(index_prefix::bytes);
  return file;
}

page_place append_page(std::string& file, std::string_view content, const data_key* key) {
  const auto offset = static_cast<uint32_t>(file.size());
  const std::string context = page_context({file.data(), identity_bytes}, offset);
  file.append(content);
  if (key != nullptr) key->encrypt_from(file, offset, context);
  format::put_fixed(file, crc32c(std::string_view{file}.substr(offset)) ^ crc32c(context));
  return {offset, static_cast<uint32_t>(file.size() - offset)};
}

void end_index(std::string& file, std::string_view head, const data_key* key) {
  const page_place place = append_page(file, head, key);
  format::put(&file[identity_bytes], place.offset);
  format::put(&file[identity_bytes + sizeof place.offset], place.size);
}

std::optional<index_prefix> decode_prefix(std::string_view bytes, std::string_view expected) {
  if (bytes.size() < index_prefix::bytes || !bytes.starts_with(expected)) return std::nullopt;
  return index_prefix{std::string{bytes.substr(0, identity_bytes)},
                      {format::get<uint32_t>(&bytes[identity_bytes]),
                       format::get<uint32_t>(&bytes[identity_bytes + sizeof(uint32_t)])}};
}

bool open_page(std::string& page, uint32_t offset, const index_prefix& prefix,
               const data_key* key) {
  if (page.size() < sizeof(uint32_t) + (key != nullptr ? seal_bytes : 0)) return false;
  const std::string context = page_context(prefix.identity, offset);
  const size_t size = page.size() - sizeof(uint32_t);
  const auto sum = format::get<uint32_t>(&page[size]);
  page.resize(size);
  return sum == (crc32c(page) ^ crc32c(context))
         && (key == nullptr || key->decrypt_all(page, context));
}

std::optional<index_head> decode_index_head(std::string_view page, const segment_file& segment,
                                            segment_summary& summary) {
  format::byte_reader in{page};
  if (!take_summary_head(in, segment, summary)) return std::nullopt;
  index_head head;
  head.slot_directory = take_place(in);
  head.list_directory = take_place(in);
  head.record_bytes = in.number();
  head.with_headers = in.number();
  const auto ranges = format::decode_ranges(in.sized());
  if (std::string_view mark = in.sized(); !mark.empty()) summary.mark = format::take_mark(mark);
  if (!in.rest().empty()) summary.cold_record = in.number();
  if (!in.ok() || !ranges || head.record_bytes > summary.end) return std::nullopt;
  const stream_seq first = segment.header.first;
  const auto stored = std::make_shared<gap_set>(first);
  for (const sequence_range& range : *ranges) {
    if (range.first < stored->end() || range.first >= summary.marks.next || range.count == 0
        || range.count > summary.marks.next - range.first || end_of(range) - first - 1 > UINT32_MAX)
      return std::nullopt;
    stored->append(range);
  }
  if (stored->messages() > head.record_bytes / format::record_bytes
      || head.with_headers > stored->messages())
    return std::nullopt;
  stored->seal();
  head.stored = stored;
  return head;
}

page_ptr decode_page(page_kind kind, std::string bytes) {
  const auto page = std::make_shared<index_page>();
  page->bytes = std::move(bytes);
  if (kind != page_kind::slot_directory && kind != page_kind::list_directory) return page;
  return decode_directory(kind, *page) ? page : nullptr;
}

std::optional<segment_summary> decode_index(std::string_view bytes, const segment_file& segment,
                                            const data_key* key) {
  const auto prefix = decode_index_prefix(bytes, segment);
  if (!prefix) return std::nullopt;
  index_decoder pages{bytes, *prefix, key};
  segment_summary summary;
  const auto page = pages.open(prefix->head);
  const auto head = page ? decode_index_head(*page, segment, summary) : std::nullopt;
  if (!head || !pages.add_slots(head->slot_directory) || !pages.add_list(head->list_directory))
    return std::nullopt;
  summary.messages = encode_messages(pages.messages);
  summary.subjects = std::move(pages.subjects);
  return summary;
}

} // namespace troupe::storage

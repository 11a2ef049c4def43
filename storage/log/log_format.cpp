#include "storage/log/log_format.hpp"

#include <algorithm>
#include <span>
#include <utility>

#include "protocol/compress/crc32c.hpp"
#include "storage/bytes.hpp"
#include "storage/log/thin_entry.hpp"
#include "storage/sealed_file.hpp"

namespace troupe::storage::log_format {
namespace {

using format::damaged_file;
using format::get;
using format::put;

constexpr std::string_view part_magic{"TRPLOG\r\n", 8}, members_magic{"TRPmem\r\n", 8};
constexpr std::string_view key_magic{"TRPkey\r\n", 8}, frame_magic{"\xf7TRL", 4};
constexpr uint16_t first_format = 1, drafts_format = 2;
/// The last byte of a frame and of its head, so that a write that broke off shows.
constexpr char end_mark = '\xff';
constexpr uint8_t doubt_flag = 1, receiving_flag = 2, stand_in_flag = 4, lazy_flag = 8;

/// Two sums in one, so that a body need not follow its head in memory.
uint32_t sum_of(std::string_view head, std::string_view body) {
  return crc32c(head) ^ crc32c(body);
}

/// Unlike `format::with_head` this sums the format too: a flip in it must not keep a node down.
std::string summed(std::string_view magic, std::string_view body, uint16_t version = first_format) {
  std::string out{magic};
  format::put_fixed(out, version);
  format::put_fixed(out, version); // the lowest format that a reader has to know
  format::put_fixed(out, sum_of(out, body));
  return out.append(body);
}

result<std::string_view> summed_body(std::string_view bytes, std::string_view magic,
                                     uint16_t known_format = first_format) {
  if (bytes.size() < 16 || !bytes.starts_with(magic)
      || get<uint32_t>(&bytes[12]) != sum_of(bytes.substr(0, 12), bytes.substr(16)))
    return damaged_file();
  if (get<uint16_t>(&bytes[10]) > known_format)
    return format::newer_format(get<uint16_t>(&bytes[8]), known_format);
  return bytes.substr(16);
}

void put_members(std::string& out, const raft::membership& members) {
  for (const auto* nodes : {&members.voters, &members.learners}) {
    format::put_number(out, nodes->size());
    for (const raft::node_id node : *nodes)
      format::put_fixed(out, node);
  }
}

raft::membership take_members(format::byte_reader& in) {
  raft::membership members;
  for (auto* nodes : {&members.voters, &members.learners})
    for (uint64_t left = in.number(); left > 0 && in.ok(); --left)
      nodes->push_back(in.fixed<raft::node_id>());
  return members;
}

bool is_entry(const record& one) {
  return one.kind == record_kind::entry || one.kind == record_kind::moved_entry
         || one.kind == record_kind::thin_entry;
}

bool keeps_body(const record& one) {
  return one.kind == record_kind::checkpoint || one.kind == record_kind::thin_entry
         || (is_entry(one) && raft::entry_kind{one.detail} == raft::entry_kind::members);
}

/// The associated data of a seal.
std::string_view seal_context(const char* head) { return {head + 8, record_head_bytes - 8}; }

std::string_view stored_body(const record& one, std::string_view bytes) {
  return bytes.substr(record_head_bytes, one.stored_bytes() - record_head_bytes);
}

/// The record at the front of `bytes`, without its body.
std::optional<record> front_record(std::string_view bytes) {
  format::byte_reader in{bytes};
  const auto sum = in.fixed<uint32_t>();
  record one;
  one.body_bytes = in.fixed<uint32_t>();
  one.group = in.fixed<raft::group_id>();
  for (uint64_t* field : {&one.first, &one.second, &one.third})
    *field = in.fixed<uint64_t>();
  one.kind = in.fixed<record_kind>();
  one.detail = in.fixed<uint8_t>();
  one.is_encrypted = (in.fixed<uint16_t>() & 1) != 0;
  if (!in.ok() || one.body_bytes > most_write_bytes || one.stored_bytes() > bytes.size()
      || sum != sum_of(bytes.substr(4, record_head_bytes - 4), stored_body(one, bytes)))
    return std::nullopt;
  if (one.kind < record_kind::entry || one.kind > record_kind::committed) return std::nullopt;
  if (is_entry(one) && (one.first == 0 || raft::entry_kind{one.detail} > raft::entry_kind::members))
    return std::nullopt;
  return one;
}

bool take_body(record& one, std::string_view bytes, const data_key* key) {
  std::string body{stored_body(one, bytes)};
  if (one.is_encrypted && (key == nullptr || !key->decrypt_all(body, seal_context(bytes.data()))))
    return false;
  if (!body.empty()) one.body = std::make_shared<const std::string>(std::move(body));
  if (one.kind == record_kind::thin_entry)
    return raft::entry_kind{one.detail} == raft::entry_kind::command && one.body
           && decode_thin_entry(*one.body);
  return one.kind != record_kind::checkpoint || checkpoint_of(one);
}

/// A sector with data costs one comparison, as a rule.
uint32_t count_zero_sectors(std::span<const iovec> pieces) {
  uint32_t count = 0;
  size_t filled = 0;
  bool is_zero = true;
  for (const iovec& piece : pieces) {
    std::string_view rest{static_cast<const char*>(piece.iov_base), piece.iov_len};
    while (!rest.empty()) {
      const std::string_view some = rest.substr(0, sector_bytes - filled);
      rest.remove_prefix(some.size());
      is_zero = is_zero && format::all_zero(some);
      filled = (filled + some.size()) % sector_bytes;
      if (filled == 0 && std::exchange(is_zero, true)) ++count;
    }
  }
  return count;
}

uint64_t padded_with_mark(uint64_t bytes) { return (bytes / sector_bytes + 1) * sector_bytes; }

} // namespace

std::string encode_part_header(uint64_t number, uint64_t salt) {
  std::string body(sector_bytes - 16, '\0');
  put(body.data(), number);
  put(&body[8], salt);
  return summed(part_magic, body);
}

result<uint64_t> decode_part_header(std::string_view bytes, uint64_t number) {
  if (bytes.size() < sector_bytes) return damaged_file();
  const auto body = summed_body(bytes.substr(0, sector_bytes), part_magic);
  if (!body) return body.error();
  if (get<uint64_t>(body->data()) != number) return damaged_file();
  return get<uint64_t>(body->data() + 8);
}

std::string encode_members(const members_by_group& all, bool has_drafts) {
  std::string body;
  format::put_number(body, all.size());
  for (const auto& [group, members] : all) {
    format::put_fixed(body, group);
    put_members(body, members);
  }
  return summed(members_magic, body, has_drafts ? drafts_format : first_format);
}

result<members_by_group> decode_members(std::string_view bytes) {
  const auto body = summed_body(bytes, members_magic, drafts_format);
  if (!body) return body.error();
  members_by_group all;
  format::byte_reader in{*body};
  for (uint64_t left = in.number(); left > 0 && in.ok(); --left) {
    const auto group = in.fixed<raft::group_id>();
    all[group] = take_members(in);
  }
  if (!in.ok()) return damaged_file();
  return all;
}

std::string encode_key(const log_key& own, const store_keys& keys) {
  std::string text;
  format::put_fixed(text, own.id);
  format::put_sized(text, own.key->secret());
  return summed(key_magic, format::encrypt_body(text, "log", keys));
}

result<log_key> decode_key(std::string_view bytes, const store_keys& keys) {
  const auto body = summed_body(bytes, key_magic);
  if (!body) return body.error();
  const auto text = format::decrypt_body(*body, "log", keys, "the log");
  if (!text) return text.error();
  format::byte_reader in{*text};
  const auto id = in.fixed<uint64_t>();
  const std::string secret{in.sized()};
  if (!in.ok()) return damaged_file();
  return log_key{id, std::make_shared<data_key>(secret, keys.cipher)};
}

record record_of(raft::group_id group, const vote_record& vote) {
  return {record_kind::vote, group, value(vote.term), value(vote.candidate), value(vote.of)};
}

record record_of(raft::group_id group, const checkpoint_record& checkpoint) {
  record one{record_kind::checkpoint, group, value(checkpoint.at.index), value(checkpoint.at.term),
             value(checkpoint.sound_since)};
  one.detail = (checkpoint.is_in_doubt ? doubt_flag : 0)
               | (checkpoint.is_receiving ? receiving_flag : 0)
               | (checkpoint.stands_in ? stand_in_flag : 0) | (checkpoint.is_lazy ? lazy_flag : 0);
  std::string body;
  put_members(body, checkpoint.members);
  format::put_sized(body, checkpoint.state);
  one.body = std::make_shared<const std::string>(std::move(body));
  return one;
}

record record_of(raft::group_id group, const raft::log_entry& entry, raft::term_number before) {
  record one{record_kind::entry, group, value(entry.at.index), value(entry.at.term), value(before)};
  one.detail = static_cast<uint8_t>(entry.kind);
  one.body = entry.body;
  return one;
}

vote_record vote_of(const record& from) {
  return {raft::term_number{from.first}, raft::node_id{from.second}, raft::incarnation{from.third}};
}

std::optional<checkpoint_record> checkpoint_of(const record& from) {
  if (!from.body) return std::nullopt;
  format::byte_reader in{*from.body};
  checkpoint_record checkpoint;
  checkpoint.at = {raft::log_index{from.first}, raft::term_number{from.second}};
  checkpoint.sound_since = raft::log_index{from.third};
  checkpoint.is_in_doubt = (from.detail & doubt_flag) != 0;
  checkpoint.is_receiving = (from.detail & receiving_flag) != 0;
  checkpoint.stands_in = (from.detail & stand_in_flag) != 0;
  checkpoint.is_lazy = (from.detail & lazy_flag) != 0;
  checkpoint.members = take_members(in);
  checkpoint.state = in.sized();
  if (!in.ok()) return std::nullopt;
  return checkpoint;
}

raft::log_entry entry_of(const record& from) {
  return {{raft::log_index{from.first}, raft::term_number{from.second}},
          raft::entry_kind{from.detail},
          from.body};
}

std::optional<record> decode_record(std::string_view bytes, const data_key* key) {
  auto one = front_record(bytes);
  if (!one || one->stored_bytes() != bytes.size() || !take_body(*one, bytes, key))
    return std::nullopt;
  return one;
}

uint64_t frame_head::frame_bytes() const {
  return padded_with_mark(frame_head_bytes + uint64_t{record_bytes});
}

std::optional<frame_head> decode_frame_head(std::string_view bytes) {
  if (bytes.size() < frame_head_bytes || !bytes.starts_with(frame_magic)
      || get<uint32_t>(&bytes[4]) != crc32c(bytes.substr(8, frame_head_bytes - 8)))
    return std::nullopt;
  format::byte_reader in{bytes.substr(8)};
  frame_head head;
  for (uint64_t* field :
       {&head.salt, &head.number, &head.oldest_part, &head.oldest_frame, &head.key_id})
    *field = in.fixed<uint64_t>();
  head.record_bytes = in.fixed<uint32_t>();
  head.zero_sectors = in.fixed<uint32_t>();
  head.unsynced_bytes = in.fixed<uint32_t>();
  return head;
}

std::optional<std::vector<record>> decode_frame(std::string_view frame, const frame_head& head,
                                                const data_key* key) {
  const size_t end = frame_head_bytes + head.record_bytes;
  if (frame.back() != end_mark || !format::all_zero(frame.substr(end, frame.size() - end - 1)))
    return std::nullopt;
  std::vector<record> records;
  for (size_t at = frame_head_bytes; at < end; at += records.back().stored_bytes()) {
    const std::string_view rest = frame.substr(at, end - at);
    auto one = front_record(rest);
    if (!one || (one->is_encrypted && head.key_id == 0)) return std::nullopt;
    if (keeps_body(*one) && (key != nullptr || !one->is_encrypted) && !take_body(*one, rest, key))
      return std::nullopt;
    one->offset = static_cast<uint32_t>(at);
    records.push_back(std::move(*one));
  }
  return records;
}

bool is_unfinished(std::string_view frame, const frame_head& head) {
  const iovec whole = piece_of(frame);
  return frame.back() == 0 || count_zero_sectors({&whole, 1}) > head.zero_sectors;
}

frame_builder::frame_builder(const data_key* key) : key_(key), bytes_(frame_magic) {
  bytes_.resize(frame_head_bytes - 1);
  bytes_ += end_mark;
}

void frame_builder::add(record one) {
  const std::string_view body = one.body ? std::string_view{*one.body} : std::string_view{""};
  one.body_bytes = static_cast<uint32_t>(body.size());
  one.is_encrypted = key_ != nullptr && !body.empty();
  one.offset = static_cast<uint32_t>(end_);
  char head[record_head_bytes] = {};
  put(head + 4, one.body_bytes);
  put(head + 8, one.group);
  put(head + 16, one.first);
  put(head + 24, one.second);
  put(head + 32, one.third);
  put(head + 40, one.kind);
  put(head + 41, one.detail);
  put(head + 42, uint16_t{one.is_encrypted});

  const size_t at = bytes_.size();
  const bool is_shared = !one.is_encrypted && body.size() >= min_spliced_bytes;
  bytes_.append(head, sizeof head);
  if (is_shared) shared_.push_back({bytes_.size(), body, one.body});
  else bytes_.append(body);
  if (one.is_encrypted) key_->encrypt_from(bytes_, at + sizeof head, seal_context(head));
  const std::string_view stored =
      is_shared ? body : std::string_view{bytes_}.substr(at + sizeof head);
  put(&bytes_[at], sum_of({head + 4, sizeof head - 4}, stored));

  end_ += one.stored_bytes();
  if (!keeps_body(one) || body.empty()) one.body = nullptr;
  records_.push_back(std::move(one));
}

void frame_builder::add(const log_write& write, const thin_bodies& thin) {
  if (write.vote) add(record_of(write.group, *write.vote));
  if (write.drops_entries) add(record{record_kind::drop_entries, write.group});
  if (write.checkpoint) add(record_of(write.group, *write.checkpoint));
  raft::term_number before = write.term_before;
  for (const raft::log_entry& entry : write.entries) {
    record one = record_of(write.group, entry, std::exchange(before, entry.at.term));
    if (const auto found = thin.find(&entry); found != thin.end()) {
      one.kind = record_kind::thin_entry;
      one.body = found->second;
    }
    add(std::move(one));
  }
  if (write.forgets_entries) add(record{record_kind::forget_entries, write.group});
  if (write.drops_group) add(record{record_kind::drop_group, write.group});
}

uint64_t frame_builder::frame_bytes() const { return padded_with_mark(end_); }

std::vector<iovec> frame_builder::finish(frame_head head) {
  bytes_.append(frame_bytes() - end_ - 1, '\0');
  bytes_ += end_mark;
  const std::string_view own = bytes_;
  std::vector<iovec> pieces = spliced_pieces(own, shared_);

  size_t at = 8;
  for (const uint64_t field :
       {head.salt, head.number, head.oldest_part, head.oldest_frame, head.key_id})
    put(&bytes_[std::exchange(at, at + 8)], field);
  put(&bytes_[48], static_cast<uint32_t>(end_ - frame_head_bytes));
  put(&bytes_[52], count_zero_sectors(pieces));
  put(&bytes_[56], head.unsynced_bytes);
  put(&bytes_[4], crc32c(own.substr(8, frame_head_bytes - 8)));
  return pieces;
}

uint64_t estimated_bytes(const log_write& write) {
  uint64_t bytes = sector_bytes + (write.checkpoint ? write.checkpoint->state.size() : 0);
  for (const raft::log_entry& entry : write.entries)
    bytes += record_head_bytes + seal_bytes + (entry.body ? entry.body->size() : 0);
  return bytes;
}

} // namespace troupe::storage::log_format

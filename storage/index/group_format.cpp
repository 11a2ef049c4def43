#include "storage/index/group_format.hpp"

#include <sodium.h>

#include <algorithm>
#include <array>
#include <utility>

#include "storage/index/subject_table.hpp"

namespace troupe::storage {
namespace {

/// With format and lowest reader.
constexpr std::string_view group_magic{"TRPIXG\r\n\1\0\1\0", 12};

} // namespace

std::string group_identity(const member_range& members) {
  std::array<unsigned char, index_prefix::identity_bytes - group_magic.size()> digest{};
  crypto_generichash_state state;
  crypto_generichash_init(&state, nullptr, 0, digest.size());
  const auto add = [&state](uint64_t one, uint64_t other) {
    const std::array both{one, other};
    crypto_generichash_update(&state, reinterpret_cast<const unsigned char*>(both.data()),
                              sizeof both);
  };
  for (const auto& in : members) {
    add(in->salt, value(in->index.first()));
    for (stream_seq end{}; const auto first = in->gaps->next_message(end);) {
      end = in->gaps->next_gap(*first);
      add(value(*first), value(end));
    }
    add(0, 0);
  }
  crypto_generichash_final(&state, digest.data(), digest.size());
  return std::string{group_magic}.append(digest.begin(), digest.end());
}

void group_encoder::put(std::string_view subject, const run& one) {
  const size_t shared = common_bytes(written_, subject);
  written_ = subject;
  format::put_number(next_, shared);
  format::put_sized(next_, subject.substr(shared));
  format::put_number(next_, one.count);
  format::put_number(next_, one.first);
  if (one.count > 1) format::put_number(next_, one.last - one.first);
  format::put_number(next_, one.members);
}

void group_encoder::put_before(std::optional<std::string_view> subject) {
  if (open_.count > 0) put(subject_, std::exchange(open_, {}));
  for (; has_earlier_ && (!subject || earlier_.subject() < *subject);
       has_earlier_ = earlier_.next())
    put(earlier_.subject(), run_of(earlier_));
}

void group_encoder::add(std::string_view subject, uint32_t count, uint32_t first, uint32_t last) {
  if (open_.count == 0 || subject != subject_) {
    put_before(subject);
    subject_ = subject;
    open_.first = first;
    if (has_earlier_ && earlier_.subject() == subject) {
      open_ = run_of(earlier_);
      has_earlier_ = earlier_.next();
    }
  }
  open_.count += count;
  open_.last = last;
  open_.members |= member_;
}

void group_encoder::end_member() {
  put_before(std::nullopt);
  merged_.swap(next_);
  next_.clear();
  written_.clear();
  earlier_ = run_reader{merged_, true};
  has_earlier_ = earlier_.next();
  member_ <<= 1;
}

std::string group_encoder::encode(std::string_view identity, const data_key* key) {
  next_ = std::string{};
  const size_t page_bytes = index_page_bytes(4 * merged_.size());
  std::string out = begin_index(identity), directory;
  format::put_number(directory, 0); // no postings
  while (has_earlier_) {
    format::put_sized(directory, earlier_.subject());
    const size_t full = list_page_bytes(page_bytes, earlier_.subject());
    for (written_.clear(); has_earlier_ && next_.size() < full; has_earlier_ = earlier_.next())
      put(earlier_.subject(), run_of(earlier_));
    put_place(directory, append_page(out, std::exchange(next_, {}), key));
  }
  std::string head;
  put_place(head, append_page(out, directory, key));
  end_index(out, head, key);
  return out;
}

std::optional<index_prefix> decode_group_prefix(std::string_view bytes) {
  return decode_prefix(bytes, group_magic);
}

std::optional<index_head> decode_group_head(std::string_view page) {
  format::byte_reader in{page};
  index_head head;
  head.list_directory = take_place(in);
  head.is_group = true;
  return in.ok() ? std::optional{head} : std::nullopt;
}

} // namespace troupe::storage

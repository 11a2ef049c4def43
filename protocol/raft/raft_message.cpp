// A message is its kind, its fields in the order of `message_fields`, then the bodies. A number has
// eight bytes, little endian; a flag or a kind has one.
#include "protocol/raft/raft_message.hpp"

#include <algorithm>
#include <concepts>
#include <functional>
#include <memory>
#include <type_traits>
#include <utility>

namespace troupe::raft {
namespace {

/// Added to the kind of an append.
constexpr std::uint8_t lazy_append_bit = 0x80;

template <class T, class Plain>
concept field_of = std::same_as<std::remove_const_t<T>, Plain>;

/// Hands the fields of `x` to a `message_writer` or a `message_reader`.
template <class Io, class T>
void message_fields(Io& io, T& x) {
  if constexpr (field_of<T, log_position>) io(x.index, x.term);
  else if constexpr (field_of<T, membership>) io(x.voters, x.learners);
  else if constexpr (field_of<T, vote_request>) io(x.last, x.is_pre, x.is_forced);
  else if constexpr (field_of<T, vote_answer>)
    io(x.asker, x.asked_in, x.is_pre, x.is_granted, x.holders);
  else if constexpr (field_of<T, doubt_notice>) io(x.of, x.ends_at, x.members_since, x.members);
  else if constexpr (field_of<T, append_refusal>) io(x.previous, x.hint);
  else if constexpr (field_of<T, append_request>)
    io(x.previous, x.commit, x.last, x.held_by_all, x.round, x.bytes_ahead, x.wants_answer,
       x.is_oldest, x.is_established, x.doubt, x.entries);
  else if constexpr (field_of<T, append_answer>)
    io(x.asker, x.matched, x.acked, x.committed, x.round, x.is_receiving, x.refusal, x.reluctant);
  else if constexpr (field_of<T, owner_note>) io(x.body);
  else static_assert(std::is_empty_v<T>);
}

class message_writer {
public:
  explicit message_writer(std::string& head) : head_(head) {}

  template <class... T>
  void operator()(const T&... fields) {
    (put(fields), ...);
  }

  std::vector<std::string_view> parts{std::string_view{}}; // the first is for the head

private:
  template <class T>
  void put(const T& x) {
    if constexpr (std::is_class_v<T>) message_fields(*this, x);
    else
      for (std::size_t i = 0; i < sizeof x; ++i)
        head_ += static_cast<char>(static_cast<std::uint64_t>(x) >> (8 * i));
  }
  template <class T>
  void put(const std::optional<T>& x) {
    put(x.has_value());
    if (x) put(*x);
  }
  void put(const std::vector<node_id>& nodes) {
    put(std::uint64_t{nodes.size()});
    for (const node_id node : nodes)
      put(node);
  }
  void put(const std::vector<log_entry>& entries) {
    put(std::uint64_t{entries.size()});
    for (const log_entry& entry : entries) {
      (*this)(entry.at.term, entry.kind, std::uint64_t{entry.body ? entry.body->size() : 0});
      if (entry.body) put(std::string_view{*entry.body});
    }
  }
  void put(std::string_view body) { parts.push_back(body); }

  std::string& head_;
};

class message_reader {
public:
  explicit message_reader(std::string_view bytes) : rest_(bytes) {}

  template <class... T>
  void operator()(T&... fields) {
    (take(fields), ...);
  }
  bool has_read_all() const { return is_good_ && rest_.empty(); }

private:
  std::string_view bytes(std::uint64_t size) {
    is_good_ = is_good_ && size <= rest_.size();
    const std::string_view found = rest_.substr(0, is_good_ ? size : 0);
    rest_.remove_prefix(found.size());
    return found;
  }
  std::uint64_t number(std::size_t size, std::uint64_t highest) {
    std::uint64_t n = 0;
    const std::string_view found = bytes(size);
    for (std::size_t i = 0; i < found.size(); ++i)
      n |= std::uint64_t{static_cast<std::uint8_t>(found[i])} << (8 * i);
    is_good_ = is_good_ && n <= highest;
    return is_good_ ? n : 0;
  }

  template <class T>
  void take(T& x) {
    if constexpr (std::is_class_v<T>) message_fields(*this, x);
    else x = static_cast<T>(number(sizeof x, highest_count));
  }
  void take(reluctance& x) {
    x = static_cast<reluctance>(number(1, static_cast<std::uint64_t>(reluctance::no_files)));
  }
  void take(bool& x) { x = number(1, 1) != 0; }
  void take(incarnation& x) { x = incarnation{number(8, UINT64_MAX)}; }
  template <class T>
  void take(std::optional<T>& x) {
    if (number(1, 1) != 0) take(x.emplace(T{}));
  }
  void take(std::vector<node_id>& nodes) {
    for (std::uint64_t left = number(8, most_members); left > 0 && is_good_; --left)
      nodes.push_back(node_id{number(8, UINT64_MAX)});
  }
  void take(std::vector<log_entry>& entries) {
    entries.resize(number(8, most_entries_in_message));
    std::vector<std::uint64_t> sizes(entries.size());
    for (std::size_t i = 0; i < entries.size(); ++i)
      (*this)(entries[i].at.term, entries[i].kind, sizes[i]);
    for (std::size_t i = 0; i < entries.size(); ++i)
      if (const std::string_view body = bytes(sizes[i]); !body.empty())
        entries[i].body = std::make_shared<const std::string>(body);
  }
  void take(std::string_view& body) { body = bytes(rest_.size()); }

  std::string_view rest_;
  bool is_good_ = true;
};

bool is_valid_membership(const membership& members) {
  const auto ascends = [](const std::vector<node_id>& nodes) {
    return (nodes.empty() || nodes.front() != node_id{})
           && std::ranges::adjacent_find(nodes, std::greater_equal{}) == nodes.end();
  };
  return !members.voters.empty() && ascends(members.voters) && ascends(members.learners)
         && std::ranges::none_of(members.learners, [&](node_id n) { return members.is_voter(n); });
}

bool is_valid_entry(const log_entry& entry) {
  switch (entry.kind) {
  case entry_kind::empty:
    return entry.body == nullptr;
  case entry_kind::command:
    return true;
  case entry_kind::members:
    return entry.body != nullptr && decode_members(*entry.body);
  }
  return false;
}

/// Gives the entries their indexes.
bool complete_append(append_request& append, term_number term) {
  log_position at = append.previous;
  for (log_entry& entry : append.entries) {
    if (entry.at.term < std::max(at.term, term_number{1}) || !is_valid_entry(entry)) return false;
    entry.at.index = at.index + 1;
    at = entry.at;
  }
  if (append.doubt
      && (append.doubt->ends_at > append.last || !is_valid_membership(append.doubt->members)))
    return false;
  return term != term_number{} && at.term <= term && at.index <= append.last
         && append.commit <= append.last;
}

bool complete_message(raft_message& message) {
  if (auto* append = std::get_if<append_request>(&message.body))
    return complete_append(*append, message.term);
  if (const auto* request = std::get_if<vote_request>(&message.body))
    return request->last.term <= message.term;
  if (const auto* answer = std::get_if<append_answer>(&message.body))
    return answer->acked <= answer->matched;
  return true;
}

template <std::size_t Kind = 0>
bool read_message_body(message_reader& reader, std::size_t kind, raft_message& message) {
  if constexpr (Kind == std::variant_size_v<decltype(message.body)>) return false;
  else {
    if (kind != Kind) return read_message_body<Kind + 1>(reader, kind, message);
    reader(message.body.emplace<Kind>());
    return reader.has_read_all();
  }
}

} // namespace

std::vector<std::string_view> encode_message(const raft_message& message, std::string& head) {
  head.clear();
  message_writer writer{head};
  auto kind = static_cast<std::uint8_t>(message.body.index());
  const auto* append = std::get_if<append_request>(&message.body);
  if (append != nullptr && append->is_lazy) kind |= lazy_append_bit;
  writer(kind, message.term, message.sender, message.is_in_doubt);
  std::visit(writer, message.body);
  writer.parts.front() = head;
  return std::move(writer.parts);
}

std::optional<raft_message> decode_message(std::string_view bytes) {
  message_reader reader{bytes};
  raft_message message;
  std::uint8_t kind = 0;
  reader(kind, message.term, message.sender, message.is_in_doubt);
  if (!read_message_body(reader, kind % lazy_append_bit, message) || message.sender == incarnation{}
      || !complete_message(message))
    return std::nullopt;
  if (kind < lazy_append_bit) return message;
  auto* append = std::get_if<append_request>(&message.body);
  if (append == nullptr) return std::nullopt;
  append->is_lazy = true;
  return message;
}

std::string encode_members(const membership& members) {
  std::string bytes;
  message_writer{bytes}(members);
  return bytes;
}

std::optional<membership> decode_members(std::string_view bytes) {
  message_reader reader{bytes};
  membership members;
  reader(members);
  if (!reader.has_read_all() || !is_valid_membership(members)) return std::nullopt;
  return members;
}

} // namespace troupe::raft

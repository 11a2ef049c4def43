#include "protocol/jetstream/repeated_requests.hpp"

#include <algorithm>
#include <charconv>
#include <utility>

#include "protocol/codec/field_codec.hpp"
#include "protocol/jetstream/ack_subject.hpp"
#include "protocol/line_word.hpp"

namespace troupe {
namespace {

/// Takes `prefix` and the number behind it from the front of `name`. Returns 0 if they are missing.
std::uint64_t take_raft_group(std::string_view& name, std::string_view prefix) {
  if (!name.starts_with(prefix)) return 0;
  std::uint64_t group = 0;
  const auto read = std::from_chars(name.data() + prefix.size(), name.data() + name.size(), group);
  name.remove_prefix(static_cast<std::size_t>(read.ptr - name.data()));
  return group;
}

} // namespace

void fields(auto& io, repeated_request& x) {
  io(x.subject, x.reply, x.payload, x.header_bytes, x.age);
}

std::string repeat_group(std::uint64_t raft_group, std::uint64_t serial) {
  return std::string(repeat_group_prefix) + std::to_string(raft_group) + '.'
         + std::to_string(serial);
}

std::uint64_t raft_group_of_repeats(std::string_view queue) {
  return take_raft_group(queue, repeat_group_prefix);
}

std::uint64_t raft_group_of_consumers(std::string_view queue) {
  const std::uint64_t group = take_raft_group(queue, "_sys_.");
  return queue == ".c" ? group : 0;
}

ack_or_pull parse_ack_or_pull(std::string_view subject) {
  if (const auto ack = parse_ack_names(subject)) return {ack->stream, ack->consumer, false};
  if (!subject.starts_with(pull_subject_prefix)) return {};
  subject.remove_prefix(pull_subject_prefix.size());
  const std::size_t dot = subject.find('.');
  if (dot == std::string_view::npos) return {};
  return {subject.substr(0, dot), subject.substr(dot + 1), true};
}

std::string encode_repeats(std::span<const repeated_request> requests) {
  return encode_fields(std::vector<repeated_request>(requests.begin(), requests.end()));
}

std::vector<repeated_request> decode_repeats(std::string_view bytes) {
  const auto is_valid = [](const repeated_request& one) {
    return is_line_word(one.subject) && is_line_word(one.reply)
           && one.header_bytes <= one.payload.size() && one.age.count() >= 0
           && one.age <= max_repeated_ack_age;
  };
  auto all = decode_fields<std::vector<repeated_request>>(bytes);
  if (!all || !std::ranges::all_of(*all, is_valid)) return {};
  return std::move(*all);
}

} // namespace troupe

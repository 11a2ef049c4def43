// The acks and pulls that a worker's server repeats to a stream's next leader, and the private
// subscription by which each leader asks for them. docs/internals/replicas.md has the rules.
//
// Pure. The readers are safe on any bytes.
#pragma once

#include <chrono>
#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <vector>

namespace troupe {

inline constexpr std::string_view pull_subject_prefix = "$JS.API.CONSUMER.MSG.NEXT.";
/// The name of the stream follows.
inline constexpr std::string_view repeat_subject_prefix = "$NRG.T.W.";
inline constexpr std::string_view repeat_group_prefix = "_sys_.w.";

/// A server repeats no older ones.
inline constexpr std::chrono::seconds max_repeated_ack_age{30}, max_repeated_pull_age{10};

constexpr bool is_repeat_group(std::string_view queue) {
  return queue.starts_with(repeat_group_prefix);
}
/// Returns the queue group of one leadership, which `serial` tells from the others of its Raft
/// group.
std::string repeat_group(std::uint64_t raft_group, std::uint64_t serial);
/// Returns the Raft group in the name of a repeat group, or 0 for any other name.
std::uint64_t raft_group_of_repeats(std::string_view queue);
/// Returns the Raft group in the name of the queue group in which its consumers subscribe, or 0
/// for any other name.
std::uint64_t raft_group_of_consumers(std::string_view queue);

/// The stream and the consumer that an ack or a pull is for. Both are empty for other subjects.
struct ack_or_pull {
  std::string_view stream{}, consumer{};
  bool is_pull = false;
};
ack_or_pull parse_ack_or_pull(std::string_view subject);

/// An ack or a pull as its worker has published it. The texts are views.
struct repeated_request {
  std::string_view subject{}, reply{}, payload{};
  std::uint32_t header_bytes = 0;
  std::chrono::nanoseconds age{}; // when it was repeated

  std::string_view headers() const { return payload.substr(0, header_bytes); }
  std::string_view body() const { return payload.substr(header_bytes); }
};

std::string encode_repeats(std::span<const repeated_request> requests);
/// Returns views into `bytes`, and none if any part is malformed.
std::vector<repeated_request> decode_repeats(std::string_view bytes);

} // namespace troupe

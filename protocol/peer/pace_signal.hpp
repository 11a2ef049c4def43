// The signals by which a reader on one Troupe server paces a publisher on another.
//
// A signal travels as a message whose subject no client can name or receive, for it has an empty
// token. nats-server is sent none, and a Troupe server ignores those that it does not know.
//
//   @NAME HASTE         the next messages are of this publisher; "@0 0" ends them
//   !NAME ORDER READER  a `pace_notice` for that publisher, but no `stall`
//   =0                  the sender has just got this account: repeat its interest
//   ?0                  a reader has to hold publishers without names: name all
//   +256                all holds of the sender are still wanted
//
// The first three name their account. The others concern the whole link. Release 0.3.0 also sends
// +N and -N with N below 256, so no new signal may have that form.
#pragma once

#include <algorithm>
#include <cstdint>
#include <cstring>
#include <optional>
#include <string>
#include <string_view>

#include "protocol/pacing.hpp"
#include "protocol/peer/parser.hpp"

namespace troupe {

inline constexpr std::string_view pace_subject = "$SYS..PACE";
inline constexpr std::string_view troupe_runtime = "troupe "; // how `go` in INFO begins

inline constexpr uint32_t flow_count = 256;
/// Publishers' names are from `flow_count` up to this, so that one number stands for either.
inline constexpr uint32_t publisher_name_bound = uint32_t{1} << 18;

struct pace_signal {
  enum class kind : uint8_t { publisher, notice, ask_for_names, renewal, ask_for_interest };

  kind what = kind::renewal;
  uint32_t number = 0;       // a publisher's name
  haste hurry = haste::none; // of a `publisher`
  pace_notice notice{};      // only `what` and `reader` travel

  bool operator==(const pace_signal&) const = default;
};

/// Returns one of `flow_count` numbers, which stands for the publishers of a subject that have no
/// name. Looks at both ends of the subject alone: it is worked out for each message.
inline uint32_t flow_of(std::string_view subject) {
  uint64_t front = 0, back = 0;
  const size_t n = std::min(subject.size(), sizeof front);
  std::memcpy(&front, subject.data(), n);
  std::memcpy(&back, subject.data() + subject.size() - n, n);
  const uint64_t mixed = (front ^ (back << 7 | back >> 57) ^ subject.size()) * 0x9e3779b97f4a7c15;
  return static_cast<uint32_t>(mixed >> 56);
}

/// `account` is empty on a link that carries only one.
std::string pace_line(const pace_signal& signal, std::string_view account, bool is_leaf_line);
/// Nothing: it is a message like any other, or no signal that this server understands.
std::optional<pace_signal> read_pace_signal(const peer_op& message);
/// Of a message to `pace_subject`: whether it has to stay in order with its account's messages.
inline bool is_signal_of_account(const peer_op& message) {
  return message.payload.starts_with('@') || message.payload.starts_with('!')
         || message.payload.starts_with('=');
}

} // namespace troupe

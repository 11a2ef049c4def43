// The paths on which the server moves or copies messages between streams. Pure.
#pragma once

#include <compare>
#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "protocol/jetstream/move_report.hpp"
#include "protocol/jetstream/stream_config.hpp"

namespace troupe::jetstream {

struct account_stream {
  std::string account, name;
  auto operator<=>(const account_stream&) const = default;
};

struct surveyed_stream {
  stream_config config{};
  std::int64_t created = 0;
  std::uint64_t messages = 0, last = 0;
  move_report moves{};
};
using stream_survey = std::map<account_stream, surveyed_stream>;

struct move_path {
  enum class kind : std::uint8_t {
    letters,
    drain, // to a mirror or source, from an origin that removes what is copied
    copy,  // the same from one that keeps it
    mqtt,
  };
  account_stream from, to;
  kind how;
  auto operator<=>(const move_path&) const = default;
};

/// In doubt a path exists.
std::set<move_path> find_move_paths(const stream_survey& streams);

/// Each stream comes before those to which its messages move, and behind its copies, as far as
/// cycles allow.
std::vector<account_stream> saving_order(const stream_survey& streams,
                                         const std::set<move_path>& paths);

} // namespace troupe::jetstream

// A stream's report on the messages that the server moves out of it and into it.
//
// `troupe backup` asks for it with a header of STREAM.INFO, and finds it as a member of the
// response. Pure; the reader is safe on any bytes.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <string_view>

#include "protocol/jetstream/consumer_config.hpp"

namespace troupe {

class json_value;

inline constexpr std::string_view moves_header = "Troupe-Moves";
/// Its values. Each gets the report; the last two stop and resume the stream's dead letters.
inline constexpr std::string_view report_moves = "report", hold_moves = "hold",
                                  release_moves = "release";

/// Subjects or names. Beyond its bound it has only `>`, which stands for all.
class name_cover {
public:
  void add(std::string_view name);
  bool has_all() const { return names_.contains(">"); }
  const std::set<std::string, std::less<>>& names() const { return names_; }

private:
  std::set<std::string, std::less<>> names_;
  std::size_t bytes_ = 0;
};

struct move_report {
  name_cover letter_subjects{};
  /// Of the mirrors and sources for which the stream keeps its messages.
  name_cover copying_accounts{};
  /// A mark changes with each such event, and with the stream's leader. Empty: it is not known.
  std::string letter_mark{};  // another stream has confirmed a dead letter
  std::string redrive_mark{}; // a redrive has removed a letter
  /// No later message has come by a redrive. Only with a `redrive_mark`.
  std::uint64_t last_redriven = 0;

  void add(const consumer_config& consumer);
};

/// `response` is a JSON object with members.
std::string with_move_report(std::string response, const move_report& report);
std::optional<move_report> read_move_report(const json_value& response);

} // namespace troupe

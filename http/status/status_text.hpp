// Monitoring pages as text for a terminal: `troupe status` and `troupe top`.
//
// Pure. No text of a page can steer the terminal or begin a line.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "protocol/result.hpp"

namespace troupe::http {

enum class cluster_verdict : std::uint8_t {
  unsupported, // by the server's release
  incomplete,  // a server has not answered, and the others have no critical problem
  not_critical,
  critical,
};

struct status_report {
  std::string text;
  std::string json;      // one line
  bool critical = false; // the server itself
  cluster_verdict cluster = cluster_verdict::unsupported;
};

/// `malformed`: the page is no /statusz.
result<status_report> report_status(std::string_view statusz);

struct top_sample {
  std::string statusz, connz;
  double seconds = 0; // on any steady clock
  size_t actors = 0;  // if not 0: so many of the busiest actors stand in place of the connections
};

/// One screen, with the rates between two samples.
result<status_report> report_top(const top_sample& before, const top_sample& now);

/// The part of `text` that fits a screen.
std::string clip_to_screen(std::string_view text, size_t columns, size_t rows);

/// One line without anything that a terminal obeys.
std::string printable(std::string_view text);

} // namespace troupe::http

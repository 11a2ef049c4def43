// The reference of all options as a page: docs/reference/configuration.md, written from the table.
#pragma once

#include <cstdint>
#include <string>

namespace troupe::config {

enum class page_layout : std::uint8_t {
  columns, // of `--help_config`, which scripts read: bounds and state have columns
  manual   // the text of an option names its bounds, and a state other than `works`
};

/// Markdown: how to read it, then a table for the top level and one for every block. Pure.
std::string reference_page(page_layout layout = page_layout::columns);

} // namespace troupe::config

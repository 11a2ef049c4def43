// Drives a request_reader, for its unit test and its fuzz target.
#pragma once

#include <algorithm>
#include <string>
#include <string_view>
#include <vector>

#include "http/request_reader.hpp"

namespace troupe::test {

/// The outcome of each request in `text`, read in pieces of `step` bytes: the status of a refusal,
/// or method, target and body, with a full stop if no request may follow.
inline std::vector<std::string> read_requests(std::string_view text, size_t step) {
  using state = http::request_reader::state;
  http::request_reader reader({1024, 100});
  std::vector<std::string> out;
  while (true) {
    const state is = reader.read();
    if (is == state::refused) {
      out.push_back(std::to_string(reader.status()));
      return out;
    }
    if (is == state::whole) {
      out.push_back(reader.request().method + ' ' + reader.request().target + ' '
                    + std::string(reader.body()) + (reader.keeps_alive() ? "" : "."));
      if (!reader.keeps_alive()) return out;
      reader.next();
      continue;
    }
    if (text.empty()) return out;
    reader.add(text.substr(0, step));
    text.remove_prefix(std::min(step, text.size()));
  }
}

} // namespace troupe::test

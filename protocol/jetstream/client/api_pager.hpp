// Reads a list of streams or consumers, which the server sorts by name and cuts by position.
//
// A deletion between two pages moves the later entries forward. So pages overlap, and the list is
// read again if an overlap is gone. An entry that exists all the time comes exactly once. Pure.
#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <string_view>
#include <vector>

#include "protocol/jetstream/client/api_response.hpp"

namespace troupe {

class api_pager {
public:
  /// Of the next request.
  std::uint64_t offset() const { return offset_; }
  bool is_done() const { return is_done_; }
  /// The new entries of the page, in order. An entry that does not answer is an error.
  result<std::vector<json_value>> take(const api_response& page);

private:
  std::string last_name_;
  std::uint64_t offset_ = 0, pages_ = 0, restarts_ = 0;
  bool expects_overlap_ = false, is_done_ = false;
};

/// Returns the body of the page at an offset.
using page_source = std::function<result<std::string>(std::uint64_t)>;

/// For a caller that may wait.
result<void> for_each_listed(const page_source& fetch,
                             const std::function<result<void>(json_value)>& visit);
result<std::vector<std::string>> all_listed_names(const page_source& fetch);

} // namespace troupe

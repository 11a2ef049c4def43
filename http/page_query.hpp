// Reads a page's options from a query, by the page's table in protocol/monitor. Pure.
#pragma once

#include "http/query.hpp"
#include "protocol/monitor/page_records.hpp"
#include "protocol/text.hpp"

namespace troupe::http {

/// Reads one parameter into `out`. A missing one gives false, 0 or an empty text.
result<void> read_parameter(const query& params, std::string_view name, option_target out);

/// Reads all options that a query can hold. The first bad value is the error, the text of a 400.
template <class Options>
result<Options> read_query(const query& params) {
  Options out;
  for (const page_option<Options>& row : json_record<Options>::fields) {
    if (row.parameter.empty()) continue;
    if constexpr (requires { out.subs_detail; }) {
      if (row.parameter == "subs" && same_ignoring_case(params.get("subs"), "detail")) {
        out.subs_detail = true;
        continue;
      }
    }
    if (auto read = read_parameter(params, row.parameter, row.target(out)); !read)
      return read.error();
  }
  return out;
}

} // namespace troupe::http

// The request line of a monitoring request: path, parameters, and their values as Go reads them.
//
// Pure. An error's context is the text the NATS server answers with (status 400).
#pragma once

#include "protocol/result.hpp"

#include <cstdint>
#include <initializer_list>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace troupe::http {

/// Whether a page lists subscriptions, and whether by their subjects alone.
struct subs_choice {
  bool subjects = false;
  bool detail = false;
};

class query {
public:
  query() = default;
  /// Parses what follows the '?'. Pairs that are not well formed are dropped, as Go does.
  explicit query(std::string_view text);

  /// The first value of a parameter, empty when there is none.
  const std::string& get(std::string_view name) const;

  result<bool> get_bool(std::string_view name) const;
  result<uint64_t> get_uint64(std::string_view name) const;
  result<int64_t> get_int(std::string_view name) const;
  /// `subs` is a boolean, or the word "detail".
  result<subs_choice> get_subs() const;

private:
  std::vector<std::pair<std::string, std::string>> pairs_;
};

template <class Options>
struct query_flag {
  const char* name;
  bool Options::*member;
};

/// Reads the flags in this order; the first bad one is the error.
template <class Options>
result<void> read_flags(const query& params, Options& out,
                        std::initializer_list<query_flag<Options>> flags) {
  for (auto& f : flags) {
    auto b = params.get_bool(f.name);
    if (!b) return b.error();
    out.*f.member = *b;
  }
  return {};
}

struct request_target {
  std::string path; // decoded
  query params;
};

/// Splits "/connz?limit=1". Fails on a path that is not well formed.
result<request_target> parse_target(std::string_view target);

} // namespace troupe::http

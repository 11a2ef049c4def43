// Tells a scan of subjects in the order of their bytes where to seek, so that a `*` costs by the
// tokens at its level and not by the subjects below them. Pure.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>

#include "protocol/subject/subject.hpp"

namespace troupe {

/// For a subject that does not match: no subject from it up to the result, exclusive, matches.
/// Empty if it finds no such range.
inline std::string end_of_mismatch(std::string_view subject, std::string_view filter) {
  // Only a prefix with its separator is a range: "a-b" sorts between "a" and "a.b".
  const auto behind = [subject](size_t separator) {
    return std::string(subject.substr(0, separator)) + static_cast<char>(token_separator + 1);
  };
  const subject_tokens tokens{filter};
  size_t at = 0;
  for (auto token = tokens.begin(); token != tokens.end(); ++token) {
    const size_t end = subject.find(token_separator, at);
    const bool goes_on = end != std::string_view::npos;
    if (*token == any_token) {
      if (!goes_on) break;
      if (token.is_last()) return behind(end);
    } else if (!goes_on || token.is_last() || subject.substr(at, end - at) != *token) {
      std::string wanted(subject.substr(0, at));
      wanted += *token;
      if (!token.is_last()) wanted += token_separator;
      if (subject < wanted) return wanted;
      return at == 0 ? std::string() : behind(at - 1);
    }
    at = end + 1;
  }
  return {};
}

/// A seek costs as much as several steps, so the scan walks through short ranges.
class level_skipper {
public:
  enum class verdict { match, mismatch, seek };
  static constexpr size_t steps_of_seek = 8;

  /// Borrows the filter.
  explicit level_skipper(std::string_view filter) : filter_(filter) {}

  /// Takes subjects in ascending order. `seek`: a mismatch, and the scan goes on at `target()`.
  verdict look_at(std::string_view subject) {
    if (matches_filter(subject, filter_)) return verdict::match;
    if (mismatches_++ % steps_before_seek != 0) return verdict::mismatch;
    if (subject < target_) {
      mismatches_ = 0;
      return verdict::seek;
    }
    target_ = end_of_mismatch(subject, filter_);
    return verdict::mismatch;
  }
  const std::string& target() const { return target_; }

private:
  static constexpr size_t steps_before_seek = 16;

  std::string_view filter_;
  std::string target_;
  size_t mismatches_ = 0;
};

} // namespace troupe

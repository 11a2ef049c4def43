// The fields that a JSON log line has besides its message.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

namespace troupe::log {

/// Empty ones are left out.
struct fields {
  uint64_t connection = 0;
  std::string_view ip = {}, name = {}, account = {}, user = {}, subject = {}, reason = {};
};

/// Adds fields to the lines that this thread logs while the scope lives. The views have to outlive
/// it. An inner scope replaces an outer one.
class field_scope {
public:
  explicit field_scope(const fields& values);
  ~field_scope();
  field_scope(const field_scope&) = delete;
  field_scope& operator=(const field_scope&) = delete;

  /// The fields in force as members of a JSON object, each behind a comma.
  static std::string json_members();

private:
  fields values_;
  const fields* outer_;
};

} // namespace troupe::log

// The options that only Troupe has. Their errors need not imitate those of nats-server. Private to
// config/.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <tuple>

#include "config/option_table.hpp"
#include "config/value.hpp"

namespace troupe::config {

/// Says how to write a value of the type that Go calls `go_type`.
std::string_view plain_type_advice(std::string_view go_type);

/// Knows which values of a file belong to such options. Walks the file at its first error.
class own_options {
public:
  explicit own_options(const value& root) : root_(&root) {}

  /// Returns the error for a value that is not of the type that Go calls `wanted`, or nothing if
  /// the value belongs to an option of nats-server.
  std::optional<std::string> wrong_type(const value& at, std::string_view wanted);

private:
  /// Loaders copy values, and a variable shares its data with other places.
  using value_id = std::tuple<const datum*, int, int>;
  struct owner {
    const option_row* row;
    bool is_entry; // of the option's list or block
  };

  static value_id id_of(const value& v) { return {v.data.get(), v.at.line, v.at.column}; }
  void add(const value& v, std::string_view block, const option_row* row, bool is_entry);

  const value* root_; // null after the walk
  std::map<value_id, owner> owners_;
};

} // namespace troupe::config

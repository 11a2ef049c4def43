// Lenient access to a document of another process: a value that is missing, null or of another
// type is empty, 0 or false.
//
// Pure. A value and its texts live until the next document of their reader.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "protocol/json/reader.hpp"

namespace troupe {

class json_value {
public:
  json_value() = default;
  /// Exists if the document is an object.
  static json_value read(json_reader& reader, std::string_view json);

  bool exists() const { return exists_; }
  bool is_array() const { return exists_ && value_.is_array(); }
  bool is_text() const { return exists_ && value_.is_string(); }
  /// An integer that is not negative.
  bool is_number() const { return exists_ && value_.is_uint64(); }

  json_value operator[](std::string_view key) const;
  /// By a JSON pointer, such as `/state/messages`.
  json_value at(std::string_view pointer) const;

  std::string_view text() const;
  std::uint64_t number() const;
  std::int64_t signed_number() const;
  /// Any number, held between 0 and 1e18 so that it converts to an integer.
  double amount() const;
  bool flag() const;
  std::vector<json_value> items() const;
  std::vector<std::pair<std::string_view, json_value>> members() const;
  /// The value as a document of its own.
  std::string json() const;

private:
  explicit json_value(simdjson::dom::element value) : value_(value), exists_(!value.is_null()) {}
  template <class T>
  T as() const;

  simdjson::dom::element value_;
  bool exists_ = false;
};

} // namespace troupe

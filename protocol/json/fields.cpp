#include "protocol/json/fields.hpp"

namespace troupe {

bool read_json(const simdjson::dom::element& value, bool& out) {
  return value.get(out) == simdjson::SUCCESS;
}

bool read_json(const simdjson::dom::element& value, std::string& out) {
  std::string_view text;
  if (value.get(text) != simdjson::SUCCESS) return false;
  out = text;
  return true;
}

} // namespace troupe

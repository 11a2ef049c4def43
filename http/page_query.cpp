#include "http/page_query.hpp"

namespace troupe::http {
namespace {

result<connection_state> parse_state(const std::string& text) {
  const std::string word = lower_case(text);
  if (word.empty() || word == "open") return connection_state::open;
  if (word == "closed") return connection_state::closed;
  if (word == "any" || word == "all") return connection_state::any;
  return troupe::error{errc::malformed, "Error decoding state for " + text};
}

template <class T>
result<void> store_parameter(const result<T>& value, T* out) {
  if (!value) return value.error();
  *out = *value;
  return {};
}

} // namespace

result<void> read_parameter(const query& params, std::string_view name, option_target out) {
  if (auto* flag = std::get_if<bool*>(&out)) return store_parameter(params.get_bool(name), *flag);
  if (auto* n = std::get_if<int64_t*>(&out)) return store_parameter(params.get_int(name), *n);
  if (auto* n = std::get_if<uint64_t*>(&out)) return store_parameter(params.get_uint64(name), *n);
  if (auto* state = std::get_if<connection_state*>(&out))
    return store_parameter(parse_state(params.get(name)), *state);
  *std::get<std::string*>(out) = params.get(name); // no table has a list in its query
  return {};
}

} // namespace troupe::http

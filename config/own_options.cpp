#include "config/own_options.hpp"

#include <utility>

#include "protocol/client/go_quote.hpp"

namespace troupe::config {
namespace {

/// Names the type and not the value, which may be a secret.
const char* plain_type_of(const value& v) {
  if (v.get<std::string>()) return "a text";
  if (v.get<bool>()) return "a boolean";
  if (v.get<int64_t>()) return "a number";
  if (v.get<double>()) return "a decimal number";
  if (v.get<array>()) return "a list";
  return v.get<map>() ? "a block" : "a time";
}

} // namespace

std::string_view plain_type_advice(std::string_view go_type) {
  if (go_type == "int64") return "a whole number, without quotes";
  if (go_type == "bool") return "true or false, without quotes";
  if (go_type == "string") return "a text in quotes";
  return go_type.starts_with("map") ? "a block in { }" : "a list in [ ]";
}

void own_options::add(const value& v, std::string_view block, const option_row* row,
                      bool is_entry) {
  if (row) owners_.emplace(id_of(v), owner{row, is_entry});
  if (const array* list = v.get<array>())
    for (const value& entry : *list)
      add(entry, block, row, true);
  const map* const fields = v.get<map>();
  if (!fields) return;
  for (const auto& [key, field] : *fields) {
    if (block.starts_with('*')) {
      add(field, block == "*" ? block : block.substr(1), row, true);
    } else if (const option_row* inner = find_option(block, key)) {
      const bool is_own = row != nullptr || inner->doc.starts_with("Troupe only");
      add(field, inner->nested.empty() ? "*" : inner->nested, is_own ? inner : nullptr, false);
    }
  }
}

std::optional<std::string> own_options::wrong_type(const value& at, std::string_view wanted) {
  if (root_) add(*std::exchange(root_, nullptr), "", nullptr, false);
  const auto found = owners_.find(id_of(at));
  if (found == owners_.end()) return std::nullopt;
  const auto [row, is_entry] = found->second;
  std::string_view advice = plain_type_advice(wanted);
  if (!is_entry && row->type == option_type::text_or_list)
    advice = "a text in quotes, or a list of texts";
  if (!is_entry && row->type == option_type::duration) advice = "a duration such as \"5m\"";
  if (!is_entry && row->type == option_type::bytes) advice = "a size such as 64MB";
  return (is_entry ? "an entry of " : "") + go_quote(row->name()) + " cannot be "
         + plain_type_of(at) + ": write " + std::string(advice);
}

} // namespace troupe::config

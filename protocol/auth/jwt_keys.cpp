#include "protocol/auth/jwt_keys.hpp"

#include <algorithm>
#include <initializer_list>
#include <vector>

#include "protocol/auth/post_quantum.hpp"
#include "protocol/json/reader.hpp"

namespace troupe {
namespace {

using json_values = std::vector<simdjson::dom::element>;

/// The members of these names in each object, with lists flattened. As in the reader, case does not
/// matter; a name that stands twice gives both values.
json_values members_named(const json_values& objects, std::initializer_list<const char*> names) {
  json_values out;
  for (const simdjson::dom::element& one : objects) {
    simdjson::dom::object object;
    if (one.get(object) != simdjson::SUCCESS) continue;
    for (const simdjson::dom::key_value_pair& member : object) {
      if (std::ranges::none_of(names, [&](auto name) { return same_field_name(member.key, name); }))
        continue;
      simdjson::dom::array list;
      if (member.value.get(list) != simdjson::SUCCESS) out.push_back(member.value);
      else
        for (const simdjson::dom::element entry : list)
          out.push_back(entry);
    }
  }
  return out;
}

std::string_view text_or_empty(const simdjson::dom::element& value) {
  std::string_view text;
  return value.get(text) == simdjson::SUCCESS ? text : std::string_view();
}

} // namespace

result<void> check_claim_keys(const simdjson::dom::element& claims) {
  const json_values nats = members_named({claims}, {"nats"});
  const json_values subjects = members_named({claims}, {"sub"});
  const json_values own_keys = members_named(nats, {"public_key"});
  for (const json_values& keys :
       {members_named({claims}, {"iss"}), subjects, own_keys,
        members_named(nats, {"issuer_account", "system_account", "signing_keys"}),
        members_named(members_named(nats, {"signing_keys"}), {"key"}),
        members_named(members_named(nats, {"authorization"}),
                      {"xkey", "auth_users", "allowed_accounts"})})
    for (const simdjson::dom::element& key : keys)
      if (auto usable = check_not_post_quantum(text_or_empty(key)); !usable) return usable;
  for (const simdjson::dom::element& key : own_keys) {
    if (key.is_null() || (key.is_string() && text_or_empty(key).empty())) continue;
    if (subjects.size() != 1 || text_or_empty(key) != text_or_empty(subjects.front()))
      return error{errc::unauthorized,
                   "public_key does not match classical subject: issue the JWT without public_key"};
  }
  return {};
}

} // namespace troupe

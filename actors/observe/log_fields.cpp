#include "actors/observe/log_fields.hpp"

#include <utility>

#include "protocol/auth/post_quantum.hpp"
#include "protocol/json/writer.hpp"

namespace troupe::log {
namespace {

thread_local const fields* fields_in_force = nullptr;

} // namespace

field_scope::field_scope(const fields& values)
    : values_(values), outer_(std::exchange(fields_in_force, &values_)) {}

field_scope::~field_scope() { fields_in_force = outer_; }

std::string field_scope::json_members() {
  std::string out;
  if (fields_in_force == nullptr) return out;
  const fields& f = *fields_in_force;
  const auto add = [&](std::string_view name, std::string_view text) {
    if (!text.empty()) append_json_string(out.append(",\"").append(name).append("\":"), text);
  };
  if (f.connection != 0) out.append(",\"connection\":").append(std::to_string(f.connection));
  add("ip", f.ip);
  add("name", f.name);
  add("account", f.account);
  add("user", nkey_id(f.user));
  add("subject", f.subject);
  add("reason", f.reason);
  return out;
}

} // namespace troupe::log

#include "actors/auth/certificate_map.hpp"

#include <algorithm>

#include "protocol/client/go_quote.hpp"

namespace troupe {

void certificate_map::add(const std::string& user) {
  if (auto name = parse_distinguished_name(user)) names_.emplace_back(user, std::move(*name));
}

std::string certificate_map::find(const certificate_identity& who,
                                  const std::function<bool(const std::string&)>& usable) const {
  for (auto list : {&who.emails, &who.dns_names, &who.uris})
    for (const std::string& name : *list)
      if (usable(name)) return name;
  if (who.subject.empty()) return {};
  if (const auto subject = name_of(who.subject)) {
    for (auto same : {same_name, same_steps})
      for (auto& [user, name] : names_)
        if (same(name, *subject) && usable(user)) return user;
  }
  const std::string known = known_subject_text(who.subject);
  const std::string components = domain_components_text(who.subject);
  if (!components.empty() && usable(known + "," + components)) return known + "," + components;
  return usable(known) ? known : std::string();
}

std::string certificate_map::names_in(const certificate_identity& who) {
  std::vector<std::string> names;
  for (auto list : {&who.emails, &who.dns_names, &who.uris}) names.insert(names.end(), list->begin(), list->end());
  std::string subject = known_subject_text(who.subject);
  if (const std::string components = domain_components_text(who.subject); !components.empty())
    subject += (subject.empty() ? "" : ",") + components;
  if (!subject.empty()) names.push_back(std::move(subject));
  std::string out;
  // The subject stands last and counts most: it is what nearly every certificate has.
  const size_t from = names.size() > listed_max ? names.size() - listed_max : 0;
  for (size_t i = from; i < names.size(); ++i) out += (out.empty() ? "" : " ") + go_quote(names[i]);
  return out;
}

bool may_be_named(const config::server_options& options, const config::user_options& user) {
  const auto may_come_by = [&](std::string_view type) {
    const auto& types = user.allowed_connection_types;
    return types.empty() || std::find(types.begin(), types.end(), type) != types.end();
  };
  const auto maps = [](const std::optional<config::tls_options>& tls) { return tls && tls->verify_and_map; };
  const config::leaf_options& leafs = options.leafnodes;
  const bool leafs_are_users = leafs.users.empty() && leafs.user.empty() && leafs.nkey.empty();
  return (maps(options.tls) && may_come_by("STANDARD"))
         || (leafs_are_users && maps(leafs.tls) && may_come_by("LEAFNODE"))
         || (options.websocket.port != 0 && maps(options.websocket.tls) && may_come_by("WEBSOCKET"))
         || (options.mqtt.port != 0 && maps(options.mqtt.tls) && (may_come_by("MQTT") || may_come_by("MQTT_WS")));
}

} // namespace troupe

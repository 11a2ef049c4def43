#include "actors/jetstream/operator/console_rules.hpp"

#include <vector>

#include "actors/auth/permission_core.hpp"
#include "actors/auth/role_subjects.hpp"
#include "actors/session/reserved_subjects.hpp"
#include "protocol/client/go_quote.hpp"
#include "protocol/jetstream/dead_letter_access.hpp"

namespace troupe::jetstream {
namespace {

bool is_application_subject(const guard_port& port, std::string_view subject) {
  return (!subject.starts_with('$') || is_store_subject(subject))
         && !is_reserved_subject(subject, false) && is_plain_subject(port, subject)
         && !is_consumer_creation(subject);
}

} // namespace

std::string objection_to_mapping(const guard_port& port, std::string_view subject) {
  if (port.destinations_of(subject) == std::vector{std::string(subject)}) return {};
  return "the account maps " + go_quote(subject) + ", and the console follows no mapping";
}

std::string missing_permission(const user_rules& user, std::string_view subject,
                               std::string_view reply) {
  const permission_set* rules = user.permissions.get();
  if (rules && !rules->publishes(subject))
    return "needs the permission to publish to " + go_quote(subject);
  if (rules && !reply.empty() && !rules->subscribes(reply, {}))
    return "needs the permission to subscribe to \"_INBOX.>\"";
  return {};
}

std::string objection_to_publish(const user_rules& user, const guard_port& port,
                                 const guarded_message& message) {
  if (!is_application_subject(port, message.subject))
    return go_quote(message.subject) + " belongs to the server or to an API: use a NATS client";
  std::string why = missing_permission(user, message.subject, message.reply);
  return why.empty() ? guard_message(user, port, message).refusal : why;
}

std::string objection_to_kick(const user_rules& user, const guard_port& port,
                              bool in_system_account, const guarded_message& request) {
  if (!in_system_account) return "needs a user of the system account who may send KICK";
  std::string why = objection_to_mapping(port, request.subject);
  if (why.empty()) why = missing_permission(user, request.subject, {});
  return why.empty() ? guard_message(user, port, request).refusal : why;
}

} // namespace troupe::jetstream

#include "actors/auth/session_guard.hpp"

#include "protocol/jetstream/ack_subject.hpp"
#include "protocol/jetstream/scope_header.hpp"

namespace troupe {
namespace {

/// The part of a pull's or an ack's subject that names the consumer; empty for any other.
std::string_view consumer_part_of(std::string_view subject) {
  if (subject.starts_with("$JS.API.CONSUMER.MSG.NEXT.")) return subject;
  const auto ack = parse_ack_names(subject);
  return ack ? std::string_view(subject.data(), ack->consumer.data() + ack->consumer.size())
             : std::string_view();
}

} // namespace

guard_verdict session_guard::check(const user_rules& user, const guard_port& port,
                                   const guarded_message& message, bool is_answer) {
  const std::string_view subject = message.subject;
  const bool is_call = is_below_jetstream(subject);
  const bool has_plain_reply = message.reply.empty() || is_inbox_subject(message.reply);
  if (is_call && has_plain_reply && message.headers.empty())
    if (const std::string_view named = consumer_part_of(subject); !named.empty())
      return check_consumer(user, port, message, named);
  const bool subject_decides =
      !is_call && !is_answer && has_plain_reply && are_plain_headers(message.headers);
  if (subject_decides && allowed_.find(subject).has_value()) return {};
  guard_verdict verdict = guard_message(user, port, message, is_answer);
  if (subject_decides && verdict.is_allowed()) allowed_.put(subject, true);
  return verdict;
}

guard_verdict session_guard::check_consumer(const user_rules& user, const guard_port& port,
                                            const guarded_message& message,
                                            std::string_view named) {
  for (const known_consumer& known : consumers_)
    if (known.subject == named && (known.scope.empty() || port.scope_objection().empty()))
      return {{}, known.scope};
  guard_verdict verdict = guard_message(user, port, message);
  if (!verdict.is_allowed()) return verdict;
  if (consumers_.size() == most_known_consumers) consumers_.erase(consumers_.begin());
  scoped_ack ack;
  if (!verdict.scope.empty() && named.starts_with("$JS.ACK.")) {
    ack.payload = add_scope(named, "+ACK", ack.header_bytes, verdict.scope);
    ack.scope = verdict.scope;
  }
  consumers_.push_back({std::string(named), verdict.scope, std::move(ack)});
  return verdict;
}

const scoped_ack* session_guard::known_ack(std::string_view subject) const {
  for (const known_consumer& known : consumers_)
    if (!known.ack.payload.empty() && subject.starts_with(known.subject)
        && consumer_part_of(subject).size() == known.subject.size())
      return &known.ack;
  return nullptr;
}

} // namespace troupe

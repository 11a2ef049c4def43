#include "actors/leaf/leaf_permissions.hpp"

#include <algorithm>

#include "protocol/mqtt/store_subjects.hpp"
#include "protocol/peer/handover_group.hpp"
#include "protocol/peer/offer_group.hpp"
#include "protocol/subject/private_subject.hpp"

namespace troupe::leaf {
namespace {

constexpr std::string_view gateway_reply = "_GR_.", service_reply = "_R_.";
constexpr size_t gateway_reply_bytes = gateway_reply.size() + sizeof "cluste.server";

/// The reply subject that a gateway has put its prefix before, or the subject itself.
std::string_view plain_subject(std::string_view subject) {
  const bool routed = subject.size() > gateway_reply_bytes && subject.starts_with(gateway_reply);
  return routed ? subject.substr(gateway_reply_bytes) : subject;
}

/// Interest that the servers need, whatever the user may do.
bool is_of_servers(std::string_view filter) {
  return filter.starts_with(loop_subject_prefix) || filter.starts_with(gateway_reply)
         || filter.starts_with("$GR.")
         || (filter.starts_with(service_reply) && has_wildcard(filter));
}

template <class Lists>
void restrict_gate(subject_gate& gate, const std::optional<Lists>& lists) {
  if (!lists) return;
  if (!lists->allow.empty()) gate.allow_only(lists->allow);
  gate.deny(lists->deny);
}

/// A rule that cannot be filled in denies everything.
std::vector<std::string> with_accounts(std::vector<std::string> subjects,
                                       const account_names& names) {
  for (std::string& subject : subjects) {
    const result<std::string> filled = fill_account_functions(subject, names);
    subject = filled ? *filled : std::string(any_tail);
  }
  return subjects;
}

using rule_list = std::vector<std::string>;

bool is_covered(const std::string& rule, const rule_list& by) {
  const std::string subject = split_rule(rule).first;
  return std::ranges::count(by, rule) != 0 || std::ranges::any_of(by, [&](const std::string& one) {
           const auto [wider, queue] = split_rule(one);
           return queue.empty() && !wider.empty() && is_subset_match(subject, wider);
         });
}

bool touches(const std::string& rule, const rule_list& others) {
  const std::string subject = split_rule(rule).first;
  return std::ranges::any_of(others, [&](const std::string& one) {
    return subjects_collide(split_rule(one).first, subject);
  });
}

/// One direction of a user's permissions. With `allow_responses` an empty list allows nothing.
struct direction {
  config::subject_permission lists;
  bool allows_all;

  direction(const std::optional<config::subject_permission>& given, bool has_responses)
      : lists(given.value_or(config::subject_permission{})),
        allows_all(lists.allow.empty() && !has_responses) {}

  bool is_within(const direction& now) const {
    const auto is_harmless_denial = [&](const std::string& rule) {
      return is_covered(rule, lists.deny) || (!allows_all && !touches(rule, lists.allow));
    };
    // A rule with a queue group shuts the other groups out of its subject.
    const auto is_harmless_grant = [&](const std::string& rule) {
      return split_rule(rule).second.empty() || std::ranges::count(lists.allow, rule) != 0
             || !touches(rule, lists.allow);
    };
    const auto is_kept = [&](const std::string& rule) {
      return split_rule(rule).second.empty() ? is_covered(rule, now.lists.allow)
                                             : std::ranges::count(now.lists.allow, rule) != 0;
    };
    return std::ranges::all_of(now.lists.deny, is_harmless_denial)
           && (now.allows_all
               || (!allows_all && std::ranges::all_of(lists.allow, is_kept)
                   && std::ranges::all_of(now.lists.allow, is_harmless_grant)));
  }
};

} // namespace

bool names_a_group(const rule_list& allow, const rule_list& deny) {
  const auto has_group = [](const std::string& rule) { return !split_rule(rule).second.empty(); };
  return std::ranges::any_of(allow, has_group) || std::ranges::any_of(deny, has_group);
}

bool takes_nothing_away(const std::optional<config::permissions>& before,
                        const std::optional<config::permissions>& now) {
  const config::permissions from = before.value_or(config::permissions{});
  const config::permissions to = now.value_or(config::permissions{});
  const direction publish(to.publish, to.responses.has_value());
  const bool keeps_responses = !from.responses || from.responses == to.responses
                               || (publish.allows_all && publish.lists.deny.empty());
  return keeps_responses && direction(from.publish, from.responses.has_value()).is_within(publish)
         && direction(from.subscribe, false).is_within(direction(to.subscribe, false));
}

void subject_gate::allow_only(const std::vector<std::string>& rules) {
  if (!lists_) lists_ = std::make_unique<lists>();
  if (!lists_->allowed) lists_->allowed.emplace();
  for (const std::string& rule : rules) {
    auto [subject, queue] = split_rule(rule);
    if (lists_->allowed->add(subject, queue))
      lists_->allowed_subjects.push_back(std::move(subject));
  }
}

void subject_gate::deny(const std::vector<std::string>& rules) {
  for (const std::string& rule : rules) {
    if (!lists_) lists_ = std::make_unique<lists>();
    const auto [subject, queue] = split_rule(rule);
    lists_->denied.add(subject, queue);
  }
}

bool subject_gate::judge(std::string_view subject, std::string_view queue) const {
  if (lists_->allowed) {
    const auto found = lists_->allowed->match(subject, filter_set::reading::literal, queue);
    if (!queue.empty() && found.queued ? !found.in_queue : !found.plain) return false;
  }
  const auto found = lists_->denied.match(subject, filter_set::reading::literal, queue);
  return !found.plain && !found.in_queue;
}

bool subject_gate::judge_some(std::string_view filter) const {
  if (lists_->denied.match(filter, filter_set::reading::filter).plain) return false;
  if (!lists_->allowed) return true;
  const auto found = lists_->allowed->match(filter, filter_set::reading::literal);
  if (found.plain || found.queued) return true;
  return has_wildcard(filter)
         && std::ranges::any_of(lists_->allowed_subjects,
                                [&](const auto& one) { return subjects_collide(one, filter); });
}

void leaf_permissions::restrict_peer(const config::permissions& user,
                                     const leaf_permissions* earlier) {
  restrict_gate(user_in_, user.publish);
  restrict_gate(user_out_, user.subscribe);
  if (!user.responses) return;
  user_in_.allow_only({});
  if (earlier != nullptr) responses_ = earlier->responses_;
  if (!responses_) responses_ = std::make_shared<permission_state>(permission_set::make(user));
}

void leaf_permissions::restrict_self(const std::optional<subject_permission>& imports,
                                     const std::optional<subject_permission>& exports) {
  restrict_gate(in_, imports);
  restrict_gate(out_, exports);
}

void leaf_permissions::deny_inbound(const std::vector<std::string>& subjects,
                                    const account_names& names) {
  in_.deny(with_accounts(subjects, names));
}

void leaf_permissions::deny_outbound(const std::vector<std::string>& subjects,
                                     const account_names& names) {
  out_.deny(with_accounts(subjects, names));
}

bool leaf_permissions::stops_at_border(std::string_view subject) const {
  if (!subject.starts_with('$')) return false;
  if (is_private_subject(subject)) return !border_.replicates;
  if (border_.cluster && (subject.starts_with("$JSC.") || subject.starts_with("$NRG.")))
    return true;
  return border_.api
         && (subject.starts_with("$JS.API.") || subject.starts_with("$KV.")
             || subject.starts_with("$OBJ.") || subject.starts_with(mqtt::nameless_store_prefix));
}

bool leaf_permissions::may_announce(std::string_view filter) const {
  return is_of_servers(filter)
         || (!stops_at_border(filter) && user_in_.passes_some(filter) && in_.passes_some(filter));
}

bool leaf_permissions::may_send(std::string_view subject, std::string_view queue) const {
  subject = plain_subject(subject);
  // Rules for groups are about those of clients.
  if (is_offer_group(queue) || is_handover_group(queue)) queue = {};
  if (!border_.own_api.empty() && subject.starts_with(border_.own_api)) return false;
  if (!border_.own_store.empty() && subject.starts_with(border_.own_store)) return false;
  return !stops_at_border(subject) && user_out_.passes(subject, queue)
         && out_.passes(subject, queue);
}

passage leaf_permissions::judge_interest(std::string_view filter) const {
  if (is_of_servers(filter)) return passage::allowed;
  if (!user_out_.passes_some(filter))
    return has_wildcard(filter) ? passage::dropped : passage::violation;
  return !stops_at_border(filter) && out_.passes_some(filter) ? passage::allowed : passage::dropped;
}

bool leaf_permissions::may_receive(std::string_view subject) const {
  return !stops_at_border(subject) && user_in_.passes(subject, {}) && in_.passes(subject, {});
}

passage leaf_permissions::judge_message(std::string_view subject, nanos now) {
  const std::string_view plain = plain_subject(subject);
  if (plain.starts_with(service_reply)) return passage::allowed;
  if (!user_in_.passes(plain, {}) && !(responses_ && responses_->may_publish(subject, now)))
    return passage::violation;
  // The hub has applied the rules that name a queue group. A wildcard is plain text here.
  const bool passes = in_.passes(plain, {}) || (!has_wildcard(plain) && in_.passes_some(plain));
  return passes && !stops_at_border(plain) ? passage::allowed : passage::dropped;
}

} // namespace troupe::leaf

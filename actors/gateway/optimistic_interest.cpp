#include "actors/gateway/optimistic_interest.hpp"

#include "protocol/subject/subject.hpp"

namespace troupe::gateway {
namespace {

constexpr size_t bytes_per_entry = 128;
/// Twice the number after which nats-server switches the account. Bounds the work for a wildcard.
constexpr size_t most_refused_subjects = 2000;

} // namespace

const optimistic_interest::account_state&
optimistic_interest::state_of(std::string_view account) const {
  static const account_state unmentioned;
  const auto it = accounts_.find(account);
  return it == accounts_.end() ? unmentioned : it->second;
}

optimistic_interest::account_state* optimistic_interest::entry_of(std::string_view account) {
  if (const auto it = accounts_.find(account); it != accounts_.end()) return &it->second;
  if (bytes_ >= most_bytes) return nullptr;
  bytes_ += account.size() + bytes_per_entry;
  return &accounts_[std::string(account)];
}

void optimistic_interest::revoke_refusals(account_state& state, std::string_view filter) {
  std::erase_if(state.refused, [&](const std::string& subject) {
    if (filter != ">" && !matches_filter(subject, filter)) return false;
    bytes_ -= subject.size() + bytes_per_entry;
    return true;
  });
}

bool optimistic_interest::apply(const peer_op& change) {
  const bool begins = change.kind == peer_op_kind::subscribe;
  const bool of_subject = begins || change.kind == peer_op_kind::unsubscribe;
  if (of_subject && !change.queue.empty()) return true;
  account_state* const state = entry_of(change.account);
  if (state == nullptr) return false;
  if (state->current >= mode::switching) {
    if (of_subject && change.subject == ">") state->wants_all = begins;
    return of_subject;
  }
  state->current =
      change.kind == peer_op_kind::account_unsubscribe ? mode::refused : mode::optimistic;
  if (begins || !of_subject) {
    revoke_refusals(*state, begins ? change.subject : ">");
  } else if (bytes_ < most_bytes && state->refused.size() < most_refused_subjects
             && state->refused.emplace(change.subject).second) {
    bytes_ += change.subject.size() + bytes_per_entry;
  }
  return false;
}

void optimistic_interest::begin_switch(std::string_view account) {
  account_state* const state = entry_of(account);
  if (state == nullptr || state->current >= mode::switching) return;
  state->current = mode::switching;
  revoke_refusals(*state, ">");
}

bool optimistic_interest::complete_switch(std::string_view account) {
  const auto it = accounts_.find(account);
  if (it == accounts_.end() || it->second.current != mode::switching) return false;
  it->second.current = mode::interest_only;
  return !it->second.wants_all;
}

bool optimistic_interest::wants(std::string_view account, std::string_view subject) const {
  const account_state& state = state_of(account);
  return state.current != mode::refused && !state.refused.contains(subject);
}

bool optimistic_interest::is_optimistic(std::string_view account) const {
  return state_of(account).current != mode::interest_only;
}

size_t optimistic_interest::refused_subjects(std::string_view account) const {
  return state_of(account).refused.size();
}

} // namespace troupe::gateway

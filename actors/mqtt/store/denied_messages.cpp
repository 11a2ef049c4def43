#include "actors/mqtt/store/denied_messages.hpp"

#include <algorithm>
#include <string>
#include <utility>

namespace troupe::mqtt {
namespace {

bool do_all_deny(const shared_group& group, const withheld_record& what) {
  return std::ranges::all_of(group.members, [&](const auto& member) {
    const session_rights& rights = member.second->rights;
    return rights.of_owner && what.message > rights.changed_at
           && std::ranges::binary_search(what.denied, *rights.of_owner);
  });
}

/// Each reader has a record of its own for the message, so their sum is bounded too.
bool can_withhold(const store_state& s, const list_reader& reader) {
  constexpr uint64_t cost_of_record = 128, most_sets_of_rights = 1024;
  return s.withheld * cost_of_record < s.share_bytes
         && !(reader.withheld
              && (reader.withheld->bytes >= s.share_bytes
                  || reader.withheld->all.size() >= most_sets_of_rights));
}

rights_set earlier_denials(const shared_group* group, stream_seq seq) {
  if (!group) return {};
  const auto found = group->denials_in_flight.find(seq);
  return found == group->denials_in_flight.end() ? rights_set{} : found->second;
}

} // namespace

void note_login(store_state& state, stored_session& session, const attach_op& login) {
  session.rights.has_guest =
      session.record.was_present && login.user != session.record.user
      && (!login.feed.rights || login.feed.rights != session.rights.of_owner);
  session.serial_at_login = session.progress.last_serial;
  if (!session.rights.has_guest) session.record.user = login.user;
  note_rights(state, session, login.feed);
}

void note_rights(store_state& state, stored_session& session, const feed_terms& feed) {
  session_rights& rights = session.rights;
  if (!feed.rights || rights.has_guest || feed.rights == rights.of_owner) return;
  if (std::exchange(rights.of_owner, feed.rights)) rights.changed_at = state.log.last();
  state.write_record(session);
}

reason decline(store_state& state, stored_session& session, flight& one, const denial& why) {
  const auto dealer = state.groups.find(one.group);
  shared_group* const group = dealer == state.groups.end() ? nullptr : &dealer->second;
  list_reader& reader = group ? static_cast<list_reader&>(*group) : session;
  withheld_record record{reader.number, one.seq, one.qos, earlier_denials(group, one.seq)};
  if (!std::ranges::binary_search(record.denied, why.rights))
    record.denied.insert(std::ranges::upper_bound(record.denied, why.rights), why.rights);
  const bool is_for_others = why.rights != session.rights.of_owner
                             || one.seq <= session.rights.changed_at
                             || (group && !do_all_deny(*group, record));
  const bool is_kept = state.messages.find(one.seq) && (is_for_others || !why.is_subscribed);
  // The owner may have that one, and would take it for a new message under another packet id.
  const bool needs_its_id = is_for_others && one.qos == 2 && one.key <= session.serial_at_login;
  if (is_kept && !needs_its_id && can_withhold(state, reader)) {
    state.log.encode(record);
    state.withhold(reader, std::move(record), state.log.append(record_kind::withheld));
    if (!group)
      state.port.report("withheld",
                        "messages wait for a login that may read them; last in " + session.name());
  } else if (is_kept && is_for_others) {
    state.port.report(
        "withheld", "a client is closed, since it may not read messages that have to stay; last in "
                        + session.name());
    return reason::not_authorized;
  } else if (is_kept || group) {
    state.port.report("withheld", "a message is dropped, since no login may read it; last in "
                                      + session.name());
  }
  state.end_flight(session, one);
  state.write_progress(session);
  state.wake(reader);
  state.wake(session);
  return reason::success;
}

} // namespace troupe::mqtt

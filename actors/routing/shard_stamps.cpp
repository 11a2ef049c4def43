// The part of `shard_actor` that routes the messages of publish groups and repeat groups.
#include "actors/routing/handover_order.hpp"
#include "actors/routing/publish_sender.hpp"
#include "actors/routing/request_repeater.hpp"
#include "actors/routing/shard_actor.hpp"
#include "protocol/rollback.hpp"

namespace troupe::routing {

shard_actor::~shard_actor() = default;

publish_sender& shard_actor::sender() {
  if (!sender_) sender_ = std::make_unique<publish_sender>(*this);
  return *sender_;
}

void shard_actor::note_group_interest(std::string_view subject, std::string_view queue) {
  if (peers_ && subject.starts_with(probe_prefix)) sender().on_interest(queue);
}

void shard_actor::note_repeat_interest(std::string_view subject, std::string_view queue) {
  if (repeater_ && is_repeat_group(queue)) repeater_->on_interest(subject);
}

void shard_actor::keep_for_next_leader(const message& m) {
  if (peers_ && m.subject.starts_with('$'))
    request_repeater::on_publish(*this, m, core_.match(m.subject));
}

bool shard_actor::deliver_stamped(const queue_match& q, const message& m,
                                  const publish_stamp& stamp) {
  if (q.members.empty()) return false;
  stamp_ = stamp;
  const rollback done([this] { stamp_ = {}; });
  return deliver_one(*q.members.front(), m);
}

void shard_actor::note_next_place(const queue_match& q, std::string_view name, uint8_t hops) {
  const auto next = next_handover_place(q, home().index(), 0, links_place_);
  if (!next) return;
  remote_delivery& how = queue_targets_[*next];
  how.queues.push_back(name);
  how.hops = hops;
  queue_target_set_ |= uint64_t{1} << *next;
}

bool shard_actor::publish_to_stream(const match_result& r, const queue_match& q, const message& m) {
  const auto admitted = peers_ ? sender().admit(q.name, m, r.queues) : publish_sender::admission{};
  if (admitted.is_refused) return true;
  if (admitted.name == nullptr) return deliver_queue(q, m, 0);
  if (q.members.empty()) {
    append_stamp(*admitted.name, admitted.stamp);
    note_next_place(q, *admitted.name, 0);
    return true;
  }
  if (deliver_stamped(q, m, admitted.stamp)) return true;
  sender_->retract(admitted.stamp); // it is the stream's own answer
  return false;
}

std::string_view shard_actor::stamp_for_link(const match_result& r, std::string_view group,
                                             const message& m) {
  const auto admitted = peers_ ? sender().admit(group, m, r.queues) : publish_sender::admission{};
  if (admitted.name == nullptr) return admitted.is_refused ? std::string_view() : group;
  append_stamp(*admitted.name, admitted.stamp);
  return *admitted.name;
}

void shard_actor::refuse_late(std::string_view group, const message& m) {
  if (peers_) sender().refuse_late(group, m);
}

bool shard_actor::awaits_leader(std::string_view subject) {
  if (!sender_) return false;
  const match_result& r = core_.match(subject);
  // With a probe subject the group has a standby, which counts as one distant member.
  const auto is_vacant = [this](const queue_match& q) {
    return is_publish_group(q.name) && q.total_weight == 1 && q.members.empty()
           && q.remote.front().reactor > links_place_
           && core_.has_interest(publish_probe_subject(q.name));
  };
  return r.plain.empty() && r.remote_plain == 0 && !r.queues.empty()
         && std::ranges::all_of(r.queues, is_vacant);
}

bool shard_actor::send_to_group(std::string_view group, const message& m,
                                const publish_stamp& stamp) {
  const match_result& r = core_.match(m.subject);
  const auto q = std::ranges::find(r.queues, group, &queue_match::name);
  if (q == r.queues.end()) return false;
  if (deliver_stamped(*q, m, stamp)) return true;
  if (queue_target_set_ != 0) forget_queue_targets();
  std::string name(group);
  if (stamp.number != 0) append_stamp(name, stamp);
  note_next_place(*q, name, 1); // a hop, since plain subscriptions have had it
  forward(m, 0, nullptr, true);
  return true;
}

/// Without a member here it goes no further: its sender repeats it.
bool shard_actor::take_stamped(const match_result& r, const message& m, std::string_view name) {
  const std::string_view group = without_stamp(name);
  const auto q = std::ranges::find(r.queues, group, &queue_match::name);
  const auto stamp = read_stamp(name.substr(group.size()));
  return stamp && q != r.queues.end() && deliver_stamped(*q, m, *stamp);
}

} // namespace troupe::routing

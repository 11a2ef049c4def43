#include "actors/jetstream/handover/message_relay.hpp"

#include <list>
#include <set>
#include <string>
#include <utility>

#include "actors/jetstream/report/cluster_board.hpp"
#include "actors/jetstream/stream/cluster_subjects.hpp"
#include "actors/observe/logger.hpp"
#include "actors/observe/units.hpp"

namespace troupe::jetstream {
namespace {

constexpr std::chrono::milliseconds relay_tick{5};
/// Longer than a handover that fails, shorter than the 5 s that clients wait.
constexpr std::chrono::seconds wait_for_successor{2};
constexpr std::size_t relay_holds_from_bytes = 4 << 20, replayed_per_turn = 4096;

routing::message message_of(const relayed_message& from, reactor_index here) {
  routing::message m;
  m.subject = from.subject;
  m.reply = from.reply;
  m.payload = from.payload;
  if (from.header_bytes > 0) m.header_bytes = static_cast<std::int32_t>(from.header_bytes);
  m.producer = {here, client_id{routing::remote_producer}};
  return m;
}

} // namespace

message_relay::message_relay(const replica_parts& stream, raft::group_member& member,
                             const raft::raft_port& port)
    : s_(stream), member_(member), port_(port),
      subjects_(
          s_.bus, [this](const routing::message& m) { take(m, false); }, s_.bus.queue()),
      probes_(s_.bus, [](const routing::message&) {}),
      consumers_(
          s_.bus, [this](const routing::message& m) { take(m, true); }, s_.bus.consumer_queue()),
      feeds_(s_.bus,
             [this](const routing::message& m, const publish_stamp& stamp) {
               if (stamp.number == 0) take(m, false); // a sender repeats the others
             }),
      held_(*s_.setup.tools->hubs.at(s_.bus.reactor())) {}

message_relay::~message_relay() {
  s_.service.divert(nullptr);
  unsubscribe();
  held_.release();
}

void message_relay::unsubscribe() {
  subjects_.set({});
  probes_.set({});
  consumers_.set({});
  feeds_.close();
  has_senders_ = false;
}

void message_relay::begin(const std::function<void()>& close_service) {
  const std::set<std::string> of_consumers = s_.service.consumer_filters();
  std::list<relayed_message> backlog;
  s_.service.give_back_waiting([&backlog](const published_message& m) {
    backlog.push_back({std::string(m.subject), std::string(m.reply),
                       std::string(m.headers).append(m.body),
                       static_cast<std::uint32_t>(m.headers.size()), false});
  });
  core_.put_first(std::move(backlog));
  const std::vector<std::string>& subjects = s_.core.config().subjects;
  const std::string_view group = s_.service.inlet().queue();
  subjects_.move_to(group);
  probes_.move_to(group);
  // A probe must not find the successor while the messages still come here.
  if (s_.service.inlet().invites_stamps() && !subjects.empty())
    probes_.set_private({publish_probe_subject(group)});
  const std::set<std::string> filters(subjects.begin(), subjects.end());
  const bool has_feeds = s_.service.inlet().has_feeds();
  if (has_feeds) feeds_.set(group, filters, import_feeds::mode::taking);
  subjects_.set_imports(!has_feeds);
  subjects_.set(filters);
  consumers_.set(of_consumers);
  close_service();
  seen_successor_ = {};
  core_.begin(member_.term());
}

void message_relay::keep_batches() {
  has_senders_ = core_.is_catching() && s_.service.inlet().senders() != nullptr;
  if (!core_.is_catching()) return;
  batches_ = s_.service.open_fast_batches();
  core_.keep_batches(s_.service.take_atomic_batches(), s_.core.store().totals().last,
                     member_.last().index);
}

void message_relay::announce(raft::node_id successor) {
  if (!core_.is_catching()) return;
  if (s_.bus.shard().core().has_interest(forward_subject(successor))) seen_successor_ = successor;
  relay_note note = core_.first_note();
  note.batches = batches_;
  const level_number level = member_.level();
  std::size_t passed = note.atomic ? note.atomic->open.size() : 0;
  // A full port still has room for a small note.
  if (!member_.send_note(successor, encode_note(note, level)) && passed > 0) {
    passed = 0;
    note.atomic.emplace();
    member_.send_note(successor, encode_note(std::move(note), level));
  }
  if (passed > 0) passed_batches_in_ = member_.term();
  if (passed < core_.batch_count())
    log::warn("{} cannot pass {} of its open atomic batches to its next leader; their clients get "
              "error 10176 and have to send them again",
              label_of(s_.setup), core_.batch_count() - passed);
}

bool message_relay::take_revocation() {
  return std::exchange(passed_batches_in_, std::nullopt) == member_.term();
}

void message_relay::take(const routing::message& m, bool is_for_consumer) {
  relayed_message copy{std::string(is_for_consumer ? m.subject : m.shown_subject()),
                       std::string(m.reply),
                       std::string(m.payload),
                       static_cast<std::uint32_t>(m.headers().size()),
                       is_for_consumer,
                       s_.bus.shard().stamp()};
  s_.turns.soon();
  // A message on its way from another reactor would be overtaken once the subscription has ended.
  if (core_.bytes() > relay_holds_from_bytes || (has_successor_ && !m.producer.is_remote()))
    held_.hold(m.producer);
  if (core_.bytes() > s_.setup.tools->most_waiting_bytes) refuse(copy);
  else core_.add(std::move(copy), now());
}

void message_relay::on_note(raft::node_id from, relay_note note) {
  if (core_.bytes() > 2 * s_.setup.tools->most_waiting_bytes)
    for (const relayed_message& m : std::exchange(note.messages, {}))
      refuse(m);
  if (const publish_inlet& inlet = s_.service.inlet();
      inlet.has_far_publishers() && is_publish_group(inlet.queue()))
    for (const relayed_message& m : core_.take_overtaken(note))
      s_.bus.shard().refuse_late(inlet.queue(), message_of(m, s_.bus.reactor()));
  if (!note.batches.empty()) batches_ = std::exchange(note.batches, {});
  core_.on_note(from, std::move(note), now());
}

void message_relay::advance(role now_is) {
  if (member_.is_leader() && member_.term() != core_.lead_term())
    core_.on_lead(member_.last(), member_.previous_term());
  if (core_.awaits_notes()) {
    if (port_.is_reachable(core_.predecessor())) core_.on_time(now());
    else core_.stop_awaiting();
    is_active_ = true;
  }
  if (now_is == role::serving) core_.on_serving();
  if (!is_active_ && !core_.is_busy()) return;
  const raft::node_id leader = member_.leader();
  has_successor_ = now_is == role::other && leader != raft::node_id{} && !member_.is_leader()
                   && leader != core_.predecessor() && serves(leader);
  if (now_is == role::serving) replay();
  else if (has_successor_) pass_on(leader);

  if (now_is != role::other || !holds_messages()) stranded_since_.reset();
  else if (!stranded_since_) stranded_since_ = now();
  else if (now() >= *stranded_since_ + wait_for_successor) give_up();

  is_active_ = core_.is_busy();
  if (is_active_) {
    s_.service.divert([this](const routing::message& m) { take(m, false); });
    if (now_is != role::other || holds_messages()) s_.alarm.not_after(now() + relay_tick);
    return;
  }
  has_successor_ = false;
  batches_.clear();
  core_.drop_batches();
  s_.service.divert(nullptr);
  s_.turns.once_published([this] { held_.release(); });
  report_drops();
}

bool message_relay::is_unseen(raft::node_id node) const {
  // A node's interest also ends with its link, and a message without its stamp would count twice.
  return s_.setup.tools->cluster->board->beyond_leaf.contains(node) && node != seen_successor_
         && !s_.bus.shard().core().has_interest(forward_subject(node));
}

bool message_relay::serves(raft::node_id leader) const {
  if (is_unseen(leader)) return member_.last_committed().term == member_.term();
  return s_.bus.shard().core().has_interest(leader_subject(s_.setup.place.id, leader));
}

void message_relay::report_drops() {
  if (refused_ == 0) return;
  log::warn("{} has dropped {} during a change of its leader", label_of(s_.setup),
            observe::format_count(refused_, "message"));
  s_.setup.tools->cluster->board->on_dropped(
      {s_.setup.account->name(), s_.setup.config.name, std::exchange(refused_, 0), now()});
}

void message_relay::replay() {
  core_.end_catching();
  unsubscribe();
  for (const open_fast_batch& one : std::exchange(batches_, {}))
    s_.service.resume(one);
  s_.service.resume(core_.take_batches(s_.core.store().totals().last));
  for (std::size_t n = 0; s_.service.has_room(); ++n) {
    if (n == replayed_per_turn) return s_.turns.next_turn();
    const std::optional<relayed_message> next = core_.take_message();
    if (!next) return;
    const routing::message m = message_of(*next, s_.bus.reactor());
    if (!next->is_for_consumer) s_.service.take_diverted(m, next->stamp);
    else if (!s_.bus.deliver_to_consumer(m) && !m.reply.empty()) s_.bus.post_no_responders(m.reply);
  }
}

void message_relay::pass_on(raft::node_id successor) {
  core_.on_successor(now(), is_unseen(successor) || s_.service.inlet().has_far_publishers());
  constexpr std::uint64_t step = raft::raft_core::unique_term_step;
  // A leader between this one and the successor may have taken further messages.
  const bool moves = has_senders_ && is_unseen(successor)
                     && value(member_.term()) / step == value(core_.term()) / step + 1;
  if (is_unseen(successor))
    core_.remove_stamps([&](const relayed_message& m) {
      return moves && !m.subject.starts_with(probe_prefix) && s_.service.inlet().take_over(m.stamp);
    });
  if (moves) s_.service.inlet().confirm_taken_over();
  if (!core_.is_catching()) unsubscribe();
  if (!core_.is_catching() && moves) s_.service.inlet().announce_move();
  if (!core_.is_passing()) return give_up(); // it was deposed before it could serve them
  while (std::optional<relay_note> taken = core_.take_note()) {
    replica_note note = std::move(*taken);
    if (!member_.send_note(successor, encode_note(note, member_.level())))
      return core_.put_back(std::get<relay_note>(std::move(note)));
    stranded_since_.reset();
  }
}

void message_relay::refuse(const relayed_message& m) {
  if (m.stamp.number != 0) return; // its sender repeats it
  ++refused_;
  // Only a leader knows that nobody else has stored the message: the stream may have gone on with
  // one replica, which subscribes outside of the queue group.
  if (!m.reply.empty() && member_.is_leader()) s_.bus.post_no_responders(m.reply);
}

void message_relay::give_up(bool is_deleted) {
  core_.end_catching();
  core_.stop_awaiting();
  unsubscribe();
  while (const auto dropped = core_.take_message())
    if (dropped->stamp.number == 0) ++refused_;
  if (is_deleted) refused_ = 0;
  report_drops();
}

} // namespace troupe::jetstream

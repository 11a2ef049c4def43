#include "actors/jetstream/replica/replica_leader.hpp"

#include <algorithm>
#include <charconv>
#include <stdexcept>
#include <string>
#include <utility>
#include <vector>

#include "actors/jetstream/replica/replica_rules.hpp"
#include "actors/jetstream/stream/read_clock.hpp"
#include "protocol/invariant.hpp"
#include "protocol/jetstream/ack_body.hpp"
#include "protocol/jetstream/repeated_requests.hpp"
#include "protocol/jetstream/scope_header.hpp"

namespace troupe::jetstream {
namespace {

/// The followers learn of an update from the catalog, and then report that they reopen their files.
constexpr std::chrono::milliseconds wait_for_followers_catalogs{300};
/// Several times as long as a reopening takes.
constexpr std::chrono::seconds min_wait_for_reopening{10};
constexpr std::chrono::microseconds wait_per_reopened_message{3};

} // namespace

void hand_in_pulls(waiting_pulls& pulls, raft::group_member& member) {
  if (member.is_leader() || member.leader() == raft::node_id{}) return;
  if (const pulls_note* note = pulls.note_for_leader(member.term()))
    pulls.on_note_sent(member.send_note(member.leader(), encode_note(*note, member.level())));
}

replica_leader::replica_leader(const replica_parts& stream, const leader_parts& group)
    : s_(stream), g_(group), term_(g_.member.term()),
      log_(g_.commits, s_.core.store().totals().last, [this] { return end_entry(); }),
      repeat_group_(repeat_group(value(s_.setup.group->id),
                                 static_cast<std::uint64_t>(s_.turns.home().now().count()))),
      repeats_(s_.bus, [this](const routing::message& m) { take_repeats(m); }, repeat_group_) {
  const storage::log_content stored = g_.files.content();
  load_config(stored.metadata);
  if (s_.service.is_paused()) g_.pulls.on_own_handover();
  const waiting_pulls::inbox_map earlier =
      g_.pulls.take_over(g_.member.previous_term(), term_, s_.turns.home().now());
  g_.files.lead();
  s_.core.lead([&files = g_.files](std::string_view id, stream_seq seq, std::int64_t time) {
    files.note_id(id, seq, time);
  });
  s_.service.load(s_.core, log_, &g_.log, stored, true);
  s_.service.open();
  s_.bus.hold_in(&log_.messages());
  version_after_ = g_.member.applied().index;
  update_config();
  for (const auto& [reply, inbox] : earlier)
    take_pulls(reply, inbox);
}

void replica_leader::take_pulls(const std::string& reply, const pull_inbox& inbox) {
  if (!s_.bus.has_interest(reply)) return g_.pulls.on_absent(reply, inbox, s_.turns.home().now());
  const consumer_core* consumer = s_.service.consumers()->find(inbox.consumer);
  if (inbox.pulls.empty() || consumer == nullptr || consumer->mark() != inbox.mark)
    return end_pulls(reply, inbox);
  g_.pulls.settle(reply);
  for (const pull_rest& one : inbox.pulls)
    s_.service.resume_pull(inbox.consumer, reply, one);
  g_.pulls.keep_awaited(reply, inbox);
}

void replica_leader::end_pulls(const std::string& reply, const pull_inbox& inbox) {
  if (!g_.pulls.settle(reply)) return;
  const consumer_core* consumer = s_.service.consumers()->find(inbox.consumer);
  const bool has_limits =
      consumer != nullptr && (consumer->config().max_batch > 0 || consumer->config().max_bytes > 0);
  for (std::string& status : statuses_to_end(inbox, has_limits))
    s_.bus.post({reply, std::move(status)});
  if (inbox.batch <= 0) return;
  // The status or the next pull may die with this leader too, and that pull may be a smaller one.
  g_.pulls.on_pull({reply, inbox.consumer}, s_.turns.home().now());
  g_.pulls.keep_awaited(reply, inbox);
}

void replica_leader::ask_for_repeats() {
  if (asked_at_ || s_.service.consumers()->all().empty()) return;
  asked_at_ = steady_now();
  repeats_.set_private({std::string(repeat_subject_prefix) + s_.setup.config.name});
}

void replica_leader::take_repeats(const routing::message& m) {
  const nanos now = steady_now();
  const std::int64_t wall = read_clock(s_.core.clock(), s_.turns.home());
  // Each age was measured after this time, so a delay can only make an ack look older.
  const std::int64_t asked_at = wall - (now - asked_at_.value_or(now)).count();
  for (const repeated_request& one : decode_repeats(m.payload)) {
    const ack_or_pull to = parse_ack_or_pull(one.subject);
    consumer_actor* consumer =
        to.stream == s_.setup.config.name ? s_.service.find_consumer(to.consumer) : nullptr;
    if (consumer == nullptr) continue;
    const ack_body said = to.is_pull ? ack_body{ack_kind::next, std::nullopt, one.body(), false}
                                     : parse_ack(scoped_ack_body(one.body()));
    // The relay of a handover may still bring the original, and only an ack is idempotent.
    const bool is_ack = said.kind == ack_kind::ack || said.kind == ack_kind::next;
    if (!to.is_pull && (is_ack || !g_.pulls.follows_handover()))
      consumer->take_repeated_ack(one, asked_at - one.age.count());
    if (said.kind != ack_kind::next || one.reply.empty() || one.age > max_repeated_pull_age
        || !g_.pulls.may_be_lost(one.reply, one.age, now))
      continue;
    // A pull from before the consumer's creation has found no responders.
    if (wall - one.age.count() < s_.service.consumers()->find(to.consumer)->mark().created)
      continue;
    pull_request request;
    const bool is_malformed = read_pull_request(said.argument, request).has_value();
    if (!is_malformed) g_.pulls.on_lost(one.reply, to.consumer, request, now);
  }
  s_.turns.soon();
}

replica_leader::~replica_leader() {
  repeats_.set({});
  s_.service.close();
  s_.bus.drop_notices();
  s_.bus.hold_in(nullptr);
  s_.service.refuse_calls(log_.give_up(), make_api_error(api_errc::cluster_not_avail));
  s_.service.release();
  s_.setup.manager->set_version(0);
  if (full_links_ != 0) s_.turns.home().stop_waiting(*this);
}

// The configuration.

/// The entry's text is the version, a line feed and the stream's JSON.
void replica_leader::load_config(const storage::stream_metadata& stored) {
  const auto found = stored.find_text(storage::metadata_kind::config);
  if (!found) return;
  config_entry_ = found->entry;
  const std::string_view text = found->text;
  std::from_chars(text.data(), text.data() + text.size(), version_);
  auto config = read_stream_config(text.substr(text.find('\n') + 1));
  // A later version from the catalog replaces it in `update_config`.
  if (!config && !has_unstaged_update())
    throw std::runtime_error(unsupported_text(config.error().context));
  if (!config) return;
  if (has_unstaged_update()) s_.core.follow_outdated(std::move(*config));
  else s_.core.follow(std::move(*config));
}

void replica_leader::update_config() {
  const stream_setup& wanted = s_.setup;
  if (is_draining_ || !has_unstaged_update()) return;
  if (s_.core.would_reopen_for(wanted.config)) return postpone_update();
  wants_successor_at_ = reopens_at_ = nanos::max();
  version_ = wanted.place.version;
  config_entry_.set_text(g_.log, std::to_string(version_) + '\n' + to_json(wanted.config));
  log_.tie_log();
  version_after_ = g_.member.last().index + 1; // `seal` follows in this turn
  s_.service.change(wanted.config);
}

void replica_leader::postpone_update() {
  const nanos now = s_.turns.home().now();
  if (reopens_at_ == nanos::max()) {
    const auto messages = static_cast<std::int64_t>(s_.core.store().totals().messages);
    wants_successor_at_ = now + wait_for_followers_catalogs;
    reopens_at_ = now;
    if (g_.member.members().voters.size() > 1)
      reopens_at_ += min_wait_for_reopening + messages * wait_per_reopened_message;
  }
  for (const nanos due : {wants_successor_at_, reopens_at_})
    if (now < due) s_.alarm.not_after(due);
}

// Turns.

void replica_leader::work() {
  if (!is_draining_) {
    update_config();
    s_.service.work();
    s_.service.set_alarm();
    ask_for_repeats();
    tell_pulls();
  }
  // A consumer may have passed over the damaged message; that must not be committed.
  if (!s_.core.store().suspects().empty()) return;
  s_.bus.flush_notices();
  seal();
  s_.alarm.not_after(log_.next_due());
}

bool replica_leader::end_entry() {
  if (!s_.core.store().suspects().empty()) return false;
  if (!g_.files.has_message_changes()) return true;
  s_.service.seal_receipts(); // an entry has the records of its messages' senders
  seal();
  return true;
}

void replica_leader::seal() {
  raft::group_member& member = g_.member;
  const nanos now = s_.turns.home().now();
  replicated_log::turn_end end;
  end.has_entry = std::exchange(owes_entry_, false) || g_.files.has_message_changes()
                  || (g_.files.has_consumer_changes() && log_.wants_consumer_entry(now));
  if (end.has_entry) {
    const raft::log_position at{member.last().index + 1, term_};
    const std::size_t messages = g_.files.staged_messages();
    std::string body = g_.files.take_entry(at);
    const entry_size size = size_of_entry(body);
    count_traffic(messages, size.bytes);
    const raft::log_position proposed = member.propose_applied(std::move(body), messages);
    invariant(proposed == at);
    g_.follower.on_proposed(at.index, size);
  } else {
    if (log_.needs_round() && rules_in_force.confirms_answers) end.round = member.begin_round();
    if (g_.files.has_consumer_changes()) log_.touch_log(now);
  }
  g_.follower.advance_drafts();
  end.after = member.applied().index;
  end.last = s_.core.store().totals().last;
  log_.seal(end, now);
}

/// Entries travel in the system account. As in nats-server, those with messages also count as the
/// route traffic of the stream's account, once for each other replica.
void replica_leader::count_traffic(std::size_t messages, std::size_t entry_bytes) {
  if (messages == 0) return;
  const raft::membership& members = g_.member.members();
  const std::size_t others = members.voters.size() + members.learners.size() - 1;
  observe::link_counters& routes = s_.bus.shard().traffic().routes;
  routes.out_msgs.add(messages * others);
  routes.out_bytes.add(entry_bytes * others);
}

void replica_leader::release() {
  const raft::group_member& member = g_.member;
  const nanos now = s_.turns.home().now();
  const bool took_deliveries = log_.takes_deliveries();
  s_.bus.hold_in(nullptr);
  const raft::log_index committed =
      rules_in_force.holds_output ? member.committed() : member.last().index;
  while (const auto turn = log_.take_ready(committed, member.confirmed_round(), now)) {
    s_.service.send(turn->answers);
    turn->messages.for_each([this](const held_message& m) { s_.bus.release(m, this); });
  }
  s_.bus.hold_in(&log_.messages());
  if (is_drained() && !std::exchange(has_passed_pulls_, true))
    tell_voters(g_.pulls.take_list(s_.service.list_pulls(), true, now));
  if (is_draining_) return;
  s_.service.on_committed(0, 0);
  if (!took_deliveries && log_.takes_deliveries()) s_.turns.soon();
  if (version_after_ && *version_after_ <= member.committed()) {
    version_after_.reset();
    s_.turns.once_published(
        [link = s_.setup.manager, version = version_] { link->set_version(version); });
  }
}

void replica_leader::tell_pulls() {
  const nanos now = s_.turns.home().now();
  for (const auto& [reply, inbox] : g_.pulls.take_handed_in())
    take_pulls(reply, inbox);
  for (const auto& [reply, inbox] : g_.pulls.take_absent(now))
    if (s_.bus.has_interest(reply)) end_pulls(reply, inbox);
  for (const auto& [reply, inbox] : g_.pulls.take_lost(now))
    if (s_.bus.has_interest(reply)) end_pulls(reply, inbox);
  if (g_.pulls.wants_list(log_.stalled_since(), now))
    tell_voters(g_.pulls.take_list(s_.service.list_pulls(), false, now));
  else if (auto changes = g_.pulls.take_changes(now)) tell_voters(std::move(*changes));
  s_.alarm.not_after(g_.pulls.next_due());
}

void replica_leader::tell_voters(pulls_note note) {
  const std::string bytes = encode_note(std::move(note), g_.member.level());
  for (const raft::node_id peer : g_.member.members().voters)
    if (peer != g_.member.self()) g_.member.send_note(peer, bytes);
}

// The end.

void replica_leader::drain() {
  if (std::exchange(is_draining_, true)) return;
  repeats_.set({});
  tell_pulls();
  s_.service.save_progress();
  s_.service.close();
  log_.tie_log();
  s_.turns.soon();
}

bool replica_leader::is_clean() const {
  return !log_.has_uncommitted_entries() && !g_.files.has_message_changes()
         && !g_.files.has_consumer_changes();
}

void replica_leader::end_requests() {
  repeats_.set({});
  s_.bus.drop_notices();
  s_.bus.hold_in(nullptr);
  s_.service.end_requests(true);
  log_.give_up();
  s_.service.give_back_held();
  s_.service.close();
  s_.bus.flush_notices();
}

void replica_leader::pause_for_link(reactor_index target) {
  const std::uint64_t link = std::uint64_t{1} << target;
  if ((full_links_ & link) != 0) return;
  full_links_ |= link;
  log_.set_paused(true);
  s_.turns.home().wait_for_link(target, *this);
}

void replica_leader::link_opened(reactor_index target) {
  full_links_ &= ~(std::uint64_t{1} << target);
  log_.set_paused(full_links_ != 0);
  s_.turns.soon();
}

} // namespace troupe::jetstream

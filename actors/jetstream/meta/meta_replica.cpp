#include "actors/jetstream/meta/meta_replica.hpp"

#include <algorithm>
#include <chrono>
#include <stdexcept>

#include "actors/jetstream/consumer/consumer_board.hpp"
#include "actors/jetstream/replica/group_info.hpp"
#include "actors/jetstream/replica/missing_peers.hpp"
#include "actors/observe/logger.hpp"
#include "actors/reactor/cluster_clock.hpp"
#include "actors/reactor/machine_port.hpp"
#include "protocol/codec/field_codec.hpp"
#include "protocol/jetstream/cluster_requests.hpp"

namespace troupe::jetstream {
namespace {

constexpr std::chrono::seconds checkpoint_after{1}, save_again_after{10}, ask_for_catalog_after{1};
constexpr std::size_t applied_weight_per_turn = 256 * 1024;
/// Long lists take milliseconds to read and to index, so the reactor gets a rest behind each.
constexpr std::size_t large_catalog_entry_bytes = 32 << 10;
constexpr std::chrono::milliseconds rest_after_large_entry{2};

raft::member_setup meta_member_setup(const meta_context& context, storage::stored_group stored) {
  raft::member_setup out;
  out.group = raft::meta_group;
  out.label = "JetStream meta group";
  out.port = &context.port;
  out.log = context.tools.log.get();
  out.stored = std::move(stored);
  out.lineage = context.tools.lineage.get();
  return out;
}

} // namespace

meta_replica::meta_replica(const meta_context& context, raft::domain_id domain, stored_meta stored)
    : context_(context), domain_(domain),
      member_(meta_member_setup(context, std::move(stored.group)),
              {context.wake, context.send_log_result}) {
  load(std::move(stored.file));
  index_at_start_ = std::max(member_.last().index, loaded_);
}

meta_replica::~meta_replica() { stop_leading(); }

void meta_replica::load(found_catalog file) {
  if (file) {
    catalog_ = std::move(file->catalog);
    loaded_ = file->snapshot.at.index;
  }
  for (const auto& [id, node] : catalog_.nodes())
    context_.tools.set_name(id, node.name);
  context_.tools.consumers->assign(catalog_.consumers());
  if (loaded_ < member_.applied().index) {
    log::error("JetStream: the file of the catalog is missing or damaged; it is copied from the "
               "meta leader");
    member_.begin_receiving();
  } else if (file && loaded_ > member_.last().index) {
    member_.install(file->snapshot.at, file->snapshot.members, {});
  } else if (file) {
    member_.note_committed(file->snapshot.at);
  }
  if (const auto applied = decode_fields<raft::log_position>(member_.checkpoint_state()))
    member_.note_committed(*applied);
}

raft::log_index meta_replica::applied() const {
  return member_.needs_transfer() ? loaded_ : std::max(member_.applied().index, loaded_);
}

nanos meta_replica::next_due() const {
  const bool asks = member_.is_receiving() && member_.leader() != raft::node_id{};
  const nanos due = std::min(checkpoint_at_, rests_until_.value_or(nanos::max()));
  if (is_saving_) return due;
  return std::min({due, saves_.due(), asks ? ask_at_ : nanos::max()});
}

void meta_replica::advance() {
  member_.advance();
  if (!member_.failure().empty()) throw std::runtime_error(member_.failure());
  if (leader_ && !leads()) stop_leading();
  apply_commands();
  consider_handover();
  check_leadership();
  exchange_catalog();
  save_if_due();
  if (context_.now() >= checkpoint_at_) checkpoint(member_.last_checkpoint().at);
  has_been_current_ = has_been_current_ || member_.is_current();
  member_.advance();
}

void meta_replica::apply_commands() {
  if (rests_until_ && context_.now() < *rests_until_) return;
  rests_until_.reset();
  std::uint64_t weight = 0;
  while (const raft::log_entry* entry = member_.next_command()) {
    if (weight >= applied_weight_per_turn) {
      context_.wake();
      break;
    }
    if (entry->at.index > loaded_) {
      apply(*entry);
      weight += catalog_weight(entry->body->size());
      if (has_been_current_ && entry->body->size() >= large_catalog_entry_bytes)
        rests_until_ = steady_now() + rest_after_large_entry;
    }
    member_.pop_command();
    if (rests_until_) break;
  }
  if (weight == 0) return;
  const nanos now = context_.now();
  saves_.on_change(weight, catalog_.weight(), now);
  // The node writes at a new level once its store has it.
  if (catalog_.domain().level > context_.port.level()) saves_.not_after(now);
  if (saves_.due() > now + checkpoint_after)
    checkpoint_at_ = std::min(checkpoint_at_, now + checkpoint_after);
}

void meta_replica::apply(const raft::log_entry& entry) {
  const auto command = entry.body ? decode_command(*entry.body) : std::nullopt;
  if (!command) throw std::runtime_error("its log has an entry of a later release");
  if (auto ok = catalog_.apply(entry.at.index, *command); !ok)
    throw std::runtime_error("an entry cannot be applied: " + ok.error().context);
  if (const auto* node = std::get_if<catalog_node>(&*command))
    context_.tools.set_name(node->id, node->name);
  if (const auto* stream = std::get_if<stream_assignment>(&*command))
    changes_.streams.emplace(stream->account, stream->name);
  if (const auto* removal = std::get_if<stream_removal>(&*command)) {
    changes_.streams.emplace(removal->account, removal->name);
    context_.tools.consumers->erase(removal->account, removal->name);
  }
  if (const auto* edit = std::get_if<consumer_edit>(&*command))
    context_.tools.consumers->apply(*edit);
}

// Leading.

void meta_replica::set_view(domain_view view) {
  view_ = std::move(view);
  if (leads()) leader_->on_view(view_);
}

void meta_replica::check_leadership() {
  if (!leader_ && member_.may_serve()) {
    log::info("Self is new JetStream cluster metadata leader");
    leader_term_ = member_.term();
    leader_.emplace(
        catalog_,
        [this](const catalog_command& command, level_number level) {
          return member_.propose(encode_command(command, level)).index;
        },
        random_seed());
    if (auto order = std::exchange(seizure_, std::nullopt)) {
      leader_->members().on_seized(order->first.survivors);
      hold({member_.last().index, 0, {}, std::move(order->second), call_shares::owner()});
    }
    leader_->on_view(view_);
  }
  if (!leader_) return;
  for (const std::string& line : leader_->take_warnings())
    log::warn("{}", line);
  want_voters();
  for (; !held_.empty(); held_.pop_front()) {
    held_reply& oldest = held_.front();
    if (oldest.after > member_.committed() || oldest.round > member_.confirmed_round()) return;
    held_shares_.remove(oldest.owner);
    oldest.send(std::move(oldest.reply));
  }
  if (const auto to = successor_) {
    stop_leading();
    member_.hand_over(*to);
  }
}

void meta_replica::consider_handover() {
  using enum raft::reluctance;
  const nanos now = context_.now();
  const bool is_full = context_.tools.log->health().is_full;
  if (is_full) pace_.on_full_turn();
  else pace_.on_turn(member_.committed(), member_.writable(), now);
  raft::reluctance own = pace_.is_slow(now) || context_.tools.lacks_cold_claim ? slow_disk : none;
  if (context_.tools.is_leaving()) own = leaving;
  if (is_full) own = full_disk;
  member_.set_reluctance(own);
  if (!leader_ || successor_ || own == none || now < hand_over_at_) return;
  successor_ = fittest_peer(member_.peers(), own, 0);
  if (successor_) hand_over_at_ = now + hand_over_again_after;
}

bool meta_replica::is_removing_voter() const {
  return !std::ranges::includes(leader_->voters(), member_.members().voters);
}

/// A removal waits for the learners, so those that are down make way for it.
void meta_replica::want_voters() {
  std::vector<raft::node_id> voters = leader_->voters();
  if (is_removing_voter())
    std::erase_if(voters, [this](raft::node_id node) {
      return !member_.members().is_voter(node) && !context_.port.is_up(node);
    });
  std::vector<raft::node_id> observers;
  for (const heard_node& node : view_.nodes)
    if (node.is_observer && std::erase(voters, node.id) > 0) observers.push_back(node.id);
  member_.want_voters(std::move(voters), std::move(observers));
}

void meta_replica::on_return(raft::node_id node, bool is_empty) {
  if (leads()) leader_->members().on_return(node, is_empty);
}

void meta_replica::seize(const seize_call& call, call_port::on_reply reply) {
  call_reply out;
  if (seizure_ || !standing_of(member_, context_.port).is_stranded)
    out.response = "the meta group has a leader, or all its servers are up";
  else if (member_.needs_transfer() || member_.last().index == raft::log_index{}
           || !has_node(call.survivors, member_.self()))
    out.response = "no server that is up has the catalog";
  if (!out.response.empty()) return reply(std::move(out));
  log::warn(
      "JetStream rescue: the meta group goes on with {}. Changes of the catalog that only the "
      "other servers had are lost",
      name_list(call.survivors, context_.tools));
  seizure_.emplace(call, std::move(reply));
  member_.seize();
}

void meta_replica::hold(held_reply reply) {
  held_shares_.add(reply.owner);
  held_.push_back(std::move(reply));
}

void meta_replica::stop_leading() {
  leader_.reset();
  successor_.reset();
  held_shares_ = {};
  for (const held_reply& one : std::exchange(held_, {})) {
    call_reply reply;
    reply.outcome = one.reply.has_changed ? call_outcome::unknown : call_outcome::again;
    one.send(std::move(reply));
  }
}

void meta_replica::serve(raft::node_id from, call_body call, call_port::on_reply reply) {
  if (const auto* order = std::get_if<seize_call>(&call)) return seize(*order, std::move(reply));
  const bool needs_all =
      std::holds_alternative<barrier_call>(call) || std::holds_alternative<change_call>(call);
  call_shares::owner owner = call_shares::owner_of(from, call);
  if (!leads() || successor_ || !held_shares_.has_room(owner)
      || (needs_all && !leader_->is_complete())) {
    call_reply again;
    again.outcome = call_outcome::again;
    return reply(std::move(again));
  }
  call_reply decided = decide(from, std::move(call));
  const raft::log_index after = decided.index = member_.last().index;
  const std::uint64_t round = decided.has_changed ? 0 : member_.begin_round();
  hold({after, round, std::move(decided), std::move(reply), std::move(owner)});
}

call_reply meta_replica::decide(raft::node_id from, call_body call) {
  call_reply out;
  if (const auto* change = std::get_if<change_call>(&call)) {
    if (change->what == api_call::server_remove && is_removing_voter()) {
      out.response = error_response(
          change->what, make_api_error(api_errc::cluster_server_member_change_inflight));
      return out;
    }
    const raft::log_index before = member_.last().index;
    out = leader_->change(*change, cluster_time(), random_seed());
    out.has_changed = member_.last().index > before;
  } else if (auto* offer = std::get_if<offer_call>(&call)) {
    leader_->on_offer(from, std::move(*offer));
  } else if (auto* part = std::get_if<partial_offer>(&call)) {
    leader_->on_offer(from, std::move(part->offer));
  } else if (const auto* done = std::get_if<removals_done>(&call)) {
    leader_->on_removals_done({from, done->ids});
  } else if (const auto* ended = std::get_if<ended_restores>(&call)) {
    leader_->on_ended(*ended);
  } else if (const auto* edit = std::get_if<consumer_edit>(&call)) {
    out = leader_->edit_consumers(from, *edit);
  } else if (auto* claim = std::get_if<claim_edit>(&call)) {
    out = leader_->edit_claims(std::move(*claim));
  } else if (const auto* order = std::get_if<step_down_call>(&call)) {
    out.response = step_down(*order);
  } else if (const auto* report = std::get_if<peers_report>(&call)) {
    leader_->members().on_report(from, *report);
  } else if (const auto* rescue = std::get_if<rescue_call>(&call)) {
    out.streams = leader_->members().rescue(*rescue);
    out.has_changed = !out.streams.empty();
  } else if (std::holds_alternative<level_call>(call)) {
    out.response = leader_->raise_level();
  }
  return out;
}

std::string meta_replica::step_down(const step_down_call& call) {
  constexpr api_call what = api_call::meta_leader_stepdown;
  step_down_request asked;
  raft::node_id to{};
  auto why = read_request(call.body, unknown_fields::ignored, asked);
  if (!why)
    why = choose_successor({member_, context_.port, context_.tools},
                           asked.placement.value_or(stream_placement{}), to);
  if (why) return error_response(what, *why);
  successor_ = to;
  return success_response(what);
}

// The file and its transfer. An empty note asks for the snapshot, and a `head_request` for its next
// piece.

catalog_snapshot meta_replica::snapshot() const {
  const raft::log_position at = member_.applied();
  return {domain_,
          at,
          member_.members_at(at.index),
          {},
          std::make_shared<const catalog_image>(catalog_.image())};
}

void meta_replica::exchange_catalog() {
  if (copy_.term != member_.term()) pieces_ = {};
  if (copy_.term != member_.term() || !member_.is_receiving())
    copy_ = {member_.term(), {}, context_.now(), {}};
  pieces_.expire(context_.now());
  std::map<raft::node_id, head_request> asking;
  for (raft::group_note& one : member_.take_notes()) {
    const replica_note note =
        one.body.empty() ? head_request{} : decode_note(one.body).value_or(replica_note{});
    if (const auto* asked = std::get_if<head_request>(&note)) asking[one.from] = *asked;
    else if (one.from != member_.leader() || !member_.is_receiving() || is_saving_) continue;
    else if (const auto* piece = std::get_if<note_piece>(&note)) on_piece(*piece);
  }
  if (member_.is_leader() && member_.applied().index >= loaded_)
    for (const auto& [to, asked] : asking)
      send_catalog(to, asked);
  if (member_.needs_transfer() && !member_.is_receiving()) member_.begin_receiving();
  ask_for_catalog();
}

/// The follower asks again for a note that the port drops.
void meta_replica::send_catalog(raft::node_id to, const head_request& asked) {
  const level_number level = context_.port.level();
  if (auto piece = pieces_.next(to, asked, context_.now())) {
    member_.send_note(to, encode_note(std::move(*piece), level));
    return;
  }
  if (!encoding_for_.insert(to).second) return;
  const auto then = [this, to, level, transfer = asked.transfer,
                     term = member_.term()](result<std::string> bytes) {
    encoding_for_.erase(to);
    if (!bytes) return log::error("JetStream cannot send its catalog: {}", bytes.error().context);
    if (!member_.is_leader() || member_.term() != term) return;
    member_.send_note(
        to, encode_note(pieces_.begin(to, transfer, std::move(*bytes), context_.now()), level));
  };
  context_.order<result<std::string>>(encode_catalog{snapshot(), catalog_.domain().level}, alive_,
                                      then);
}

void meta_replica::ask_for_catalog() {
  if (!member_.is_receiving() || member_.leader() == raft::node_id{} || is_saving_
      || context_.now() < ask_at_)
    return;
  ask_at_ = context_.now()
            + std::clamp<nanos>(copy_.timeout, ask_for_catalog_after, piece_sender::timeout / 3);
  member_.send_note(
      member_.leader(),
      copy_.pieces.has_begun() ? encode_note(copy_.pieces.request(0), context_.port.level()) : "");
}

void meta_replica::on_piece(const note_piece& piece) {
  if (!copy_.pieces.add(piece)) return;
  if (auto whole = copy_.pieces.take()) return on_snapshot(std::move(*whole));
  ask_at_ = context_.now();
  copy_.timeout = 2 * (ask_at_ - std::exchange(copy_.began, ask_at_));
}

void meta_replica::on_snapshot(std::string bytes) {
  is_saving_ = true;
  const auto then = [this](result<found_catalog> parsed) {
    is_saving_ = false;
    if (!parsed)
      throw std::runtime_error("the leader's catalog cannot be read: " + parsed.error().context);
    if (found_catalog& theirs = *parsed; theirs && member_.is_receiving())
      install(std::move(*theirs));
  };
  context_.order<result<found_catalog>>(parse_catalog{std::move(bytes), domain_}, alive_, then);
}

void meta_replica::install(parsed_catalog theirs) {
  catalog_snapshot& snapshot = theirs.snapshot;
  // A leader that has not applied all yet: this node's streams may be newer than its catalog.
  if (snapshot.at.index < loaded_ || snapshot.at.index < member_.applied().index) return;
  is_saving_ = true;
  const level_number level = theirs.catalog.domain().level;
  const auto then =
      [this, at = snapshot.at, members = snapshot.members,
       next = std::make_shared<meta_catalog>(std::move(theirs.catalog))](const result<void>& how) {
        is_saving_ = false;
        if (!how) return log::error("JetStream cannot store its catalog: {}", how.error().context);
        catalog_ = std::move(*next);
        context_.tools.consumers->assign(catalog_.consumers());
        for (const auto& [id, node] : catalog_.nodes())
          context_.tools.set_name(id, node.name);
        loaded_ = at.index;
        changes_.is_all = true;
        member_.install(at, members, {});
        log::info("JetStream has copied the catalog from the meta leader");
      };
  context_.order<result<void>>(save_catalog{std::move(snapshot), level}, alive_, then);
}

void meta_replica::save_if_due() {
  if (is_saving_ || context_.now() < saves_.due()) return;
  saves_ = {};
  if (member_.is_receiving() || member_.needs_transfer()) return;
  is_saving_ = true;
  const auto then = [this, at = member_.applied()](const result<void>& how) {
    is_saving_ = false;
    if (!how) {
      log::error("JetStream cannot store its catalog: {}", how.error().context);
      saves_ = {};
      saves_.not_after(context_.now() + save_again_after);
      return;
    }
    loaded_ = at.index;
    checkpoint(at);
  };
  context_.order<result<void>>(save_catalog{snapshot(), catalog_.domain().level}, alive_, then);
}

/// Its state is the last applied entry. A start applies the log up to there, and so routes requests
/// without a meta leader.
void meta_replica::checkpoint(raft::log_position saved) {
  checkpoint_at_ = nanos::max();
  if (!member_.is_receiving()) member_.checkpoint(saved, encode_fields(member_.applied()));
}

} // namespace troupe::jetstream

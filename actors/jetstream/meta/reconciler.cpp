#include "actors/jetstream/meta/reconciler.hpp"

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <iterator>
#include <utility>

#include "actors/jetstream/meta/catalog_versions.hpp"
#include "actors/jetstream/replica/replica_rules.hpp"
#include "actors/jetstream/report/cluster_board.hpp"
#include "actors/raft/store_lineage.hpp"

namespace troupe::jetstream {
namespace {

constexpr std::chrono::seconds plan_again_after{5}, leader_patience{2};
constexpr std::chrono::milliseconds tell_again_after{200};
constexpr std::ptrdiff_t most_told_removals = 16'384;

listed_stream listing_of(const meta_catalog& catalog, const stream_assignment& stream) {
  const stream_config& config = *catalog.account(stream.account).registry.find(stream.name);
  listed_stream out;
  out.id = stream.id;
  out.account = stream.account;
  out.name = stream.name;
  if (config.mirror) out.origin = config.mirror->name;
  out.subjects = config.subjects;
  out.storage = config.storage;
  out.replicas = std::clamp<std::int64_t>(config.num_replicas, 1, 5);
  out.peers = stream.peers;
  out.is_changing = stream.is_changing();
  for (const raft::node_id peer : stream.peers)
    if (const auto node = catalog.nodes().find(peer); node != catalog.nodes().end())
      out.cluster = node->second.cluster;
  return out;
}

void list_changes(stream_directory& directory, const meta_catalog& catalog,
                  const catalog_changes& changes) {
  if (!changes.is_all) {
    for (const stream_directory::name& name : changes.streams) {
      if (const assignment_ptr stream = catalog.find(name.first, name.second))
        directory.put(listing_of(catalog, *stream));
      else directory.erase(name);
    }
    return;
  }
  for (const stream_directory::entry& one : directory.entries())
    if (!catalog.find(one.stream->account, one.stream->name))
      directory.erase({one.stream->account, one.stream->name});
  for (const auto& [account, in] : catalog.accounts())
    for (const auto& [name, stream] : in.streams)
      directory.put(listing_of(catalog, *stream));
}

/// A rescue begins with one voter, and is counted only by a later entry. A stream is forgotten two
/// entries after its last version at the earliest: its removal, and the confirmation.
void tell_passed_versions(raft::store_lineage& lineage, meta_replica& meta) {
  const std::uint64_t first = version_base(meta.catalog().domain().rescues);
  const std::uint64_t applied = value(meta.applied());
  const bool is_known = applied > 0 && meta.member().members().voters.size() > 1;
  lineage.on_current_catalog(first, is_known ? first + applied - 1 : first);
}

} // namespace

reconciler::reconciler(const meta_context& context, raft::domain_id domain, meta_replica& meta,
                       call_port& calls)
    : context_(context), domain_(domain), meta_(meta), calls_(calls) {
  if (!context.tools.lineage) return;
  const meta_catalog& stored = meta.catalog();
  std::set<std::uint64_t> streams;
  for (const auto& [account, in] : stored.accounts())
    for (const auto& [name, stream] : in.streams)
      streams.insert(stream->id);
  for (const auto& [id, tombstone] : stored.tombstones())
    streams.insert(id);
  context.tools.lineage->on_stored_catalog(
      version_base(stored.domain().rescues) + value(meta.applied()), std::move(streams));
}

void reconciler::advance() {
  // An older catalog could take a stream's successor for a stranger.
  if (!meta_.has_been_current()) return;
  plan();
  if (wants_unlisted_ && !awaits_offer_) ask_for_offer();
  if (context_.now() >= tell_at_) tell_leader();
}

void reconciler::plan() {
  catalog_changes changes = meta_.take_changes();
  if (context_.now() >= plan_at_) {
    plan_at_ = nanos::max();
    changes.is_all = wants_unlisted_ = true;
  }
  const meta_catalog& catalog = meta_.catalog();
  const bool is_departing = catalog.role_of(context_.port.self()) != node_role::member;
  const bool has_new_role = std::exchange(is_departing_, is_departing) != is_departing;
  if (!changes.is_all && changes.streams.empty() && !has_new_role) return;
  cluster_board& board = *context_.tools.board;
  board.with_directory([&](stream_directory& all) { list_changes(all, catalog, changes); });
  const bool is_first_plan = !board.has_catalog(); // the board outlives a failed meta member
  if (changes.is_all) board.on_catalog_listed();
  apply_plan next;
  next.domain = domain_;
  next.has_all_streams = changes.is_all;
  next.is_departing = is_departing;
  for (const auto& [id, tombstone] : catalog.tombstones())
    if (std::ranges::count(tombstone.nodes, context_.port.self()) > 0 && !removed_.contains(id)
        && removing_.insert(id).second)
      next.tombstones.push_back(tombstone);
  if (changes.is_all) {
    for (const auto& [account, in] : catalog.accounts())
      for (const auto& [name, stream] : in.streams)
        next.streams.push_back(stream);
  } else {
    for (const auto& [account, name] : changes.streams)
      if (assignment_ptr stream = catalog.find(account, name))
        next.streams.push_back(std::move(stream));
  }
  for (const assignment_ptr& stream : next.streams)
    report_restart(*stream, is_first_plan);
  const raft::group_member& member = meta_.member();
  // The founder has been sound from before the first entry.
  next.files_sound_after = member.is_in_doubt() ? raft::log_index{UINT64_MAX}
                                                : std::max(member.sound_since(), assigned_long_ago);
  next.memory_sound_after = std::max(next.files_sound_after, meta_.index_at_start());
  if (!rules_in_force.doubts_new_replicas) next.files_sound_after = next.memory_sound_after = {};
  for (const auto& [id, node] : catalog.nodes())
    next.clusters[id] = node.cluster;
  context_.order<result<void>>(std::move(next), alive_,
                               [this, is_all = changes.is_all](const result<void>&) {
                                 if (is_all) has_applied_catalog_ = true;
                               });
  if (awaits_offer_ || (offer_ && !offer_->is_empty())) wants_unlisted_ = true;
  prune_offer();
}

/// An offer that outlasted the entry or the tombstone of a stream would bring it back.
void reconciler::prune_offer() {
  if (!offer_) return;
  const meta_catalog& catalog = meta_.catalog();
  std::erase_if(offer_->streams, [&](const offered_stream& one) {
    return catalog.find(one.stream.account, one.stream.name)
           || catalog.tombstones().contains(one.stream.id);
  });
}

void reconciler::ask_for_offer() {
  wants_unlisted_ = false;
  awaits_offer_ = true;
  if (context_.tools.lineage) tell_passed_versions(*context_.tools.lineage, meta_);
  context_.order<offer_call>(offer_streams{domain_, !has_offered()}, alive_,
                             [this](offer_call offer) {
                               awaits_offer_ = false;
                               offer_ = std::move(offer);
                               ++offer_number_;
                               prune_offer();
                               tell_at_ = context_.now();
                             });
}

void reconciler::on_outcome(const stream_outcome& outcome) {
  if (outcome.what == stream_outcome::kind::peers_done) return add_report(outcome.stream);
  removing_.erase(outcome.id);
  if (outcome.what == stream_outcome::kind::failed) {
    plan_at_ = std::min(plan_at_, context_.now() + plan_again_after);
    return;
  }
  removed_.insert(outcome.id);
  tell_at_ = std::min(tell_at_, context_.now() + tell_again_after);
}

/// The meta leader cannot tell a restart from a lost route, and may be new itself.
void reconciler::report_restart(const stream_assignment& stream, bool is_first_plan) {
  const raft::node_id self = context_.port.self();
  if (!has_node(stream.moves.evacuated, self)) evacuated_.erase(stream.id);
  else if (is_first_plan) evacuated_.insert(stream.id);
  if (evacuated_.contains(stream.id) && stream.is_evacuated_from(self))
    add_report({stream.account, stream.name, stream.version});
}

void reconciler::add_report(const stream_version& done) {
  constexpr std::chrono::milliseconds gather_for{10};
  raft::log_index& version = reports_[{done.account, done.name}];
  version = std::max(version, done.version);
  tell_at_ = std::min(tell_at_, context_.now() + gather_for);
}

bool reconciler::has_offered() const {
  const auto& nodes = meta_.catalog().nodes();
  const auto own = nodes.find(context_.port.self());
  return own != nodes.end() && own->second.has_offered;
}

/// All calls may be repeated; the catalog shows their effect.
void reconciler::tell_leader() {
  const meta_catalog& catalog = meta_.catalog();
  std::erase_if(removed_, [&](std::uint64_t id) {
    const auto at = catalog.tombstones().find(id);
    return at == catalog.tombstones().end()
           || std::ranges::count(at->second.nodes, context_.port.self()) == 0;
  });
  std::erase_if(reports_, [&](const auto& one) {
    const assignment_ptr stream = catalog.find(one.first.first, one.first.second);
    return !stream || stream->version != one.second;
  });
  tell_at_ = removed_.empty() && reports_.empty() && !offer_ ? nanos::max()
                                                             : context_.now() + tell_again_after;
  const raft::node_id leader = meta_.member().leader();
  if (leader == raft::node_id{}) return;
  const nanos deadline = context_.now() + leader_patience;
  const auto ignore = [](const call_reply&) {};
  peers_report report;
  for (const auto& [stream, version] : reports_)
    report.streams.push_back({stream.first, stream.second, version});
  if (!reports_.empty()) calls_.call(leader, std::move(report), deadline, ignore);
  // An empty offer frees the names of the streams that waited here, which only its reply shows.
  const auto on_offered = [this, alive = std::weak_ptr<void>(alive_), number = offer_number_,
                           is_last = offer_ && offer_->is_empty()
                                     && has_offered()](const call_reply& reply) {
    if (is_last && reply.outcome == call_outcome::done && !alive.expired()
        && number == offer_number_)
      offer_.reset();
  };
  if (offer_ && offer_->held.empty()) calls_.call(leader, *offer_, deadline, on_offered);
  else if (offer_) calls_.call(leader, partial_offer{*offer_}, deadline, ignore);
  if (removed_.empty()) return;
  // The list becomes an entry of the log, whose reader bounds it.
  const auto last = std::next(removed_.begin(), std::min(std::ssize(removed_), most_told_removals));
  calls_.call(leader, removals_done{{}, {removed_.begin(), last}}, deadline, ignore);
}

} // namespace troupe::jetstream

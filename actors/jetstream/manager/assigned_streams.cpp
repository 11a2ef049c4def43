#include "actors/jetstream/manager/assigned_streams.hpp"

#include <algorithm>
#include <set>
#include <utility>

#include "actors/raft/log_writer.hpp"
#include "actors/raft/store_lineage.hpp"
#include "protocol/auth/nkey.hpp"

namespace troupe::jetstream {
namespace {

/// The stream is on this node, and its account of operator mode is not loaded.
bool awaits_claims(const stream_catalog& local, const stream_assignment& stream) {
  const auto at = local.accounts.find(stream.account);
  if (at == local.accounts.end()) return false;
  const account_entry& of = at->second;
  return of.share.empty() && of.streams.contains(stream.name) && !(of.it && of.it->rules()->claims)
         && is_nkey_id(stream.account, nkey_role::account);
}

std::shared_ptr<const peer_wish> wish_of(const stream_assignment& stream, const apply_plan& plan,
                                         const manager_parts& parts) {
  if (!stream.is_changing()) return nullptr;
  const peer_change& change = stream.moves.change;
  auto wish = std::make_shared<peer_wish>();
  wish->wanted = change.wanted;
  wish->origin = change.origin;
  wish->adds_this_node = !has_node(change.origin, parts.tools->cluster->self)
                         && stream.version > plan.memory_sound_after;
  wish->shown.created = api_time::at(change.began);
  if (const auto at = plan.clusters.find(change.wanted.front()); at != plan.clusters.end())
    wish->shown.name = at->second;
  if (const auto origin = read_stream_config(change.origin_config))
    wish->shown.origin = {origin->num_replicas, origin->placement};
  const stream_outcome reached{
      stream_outcome::kind::peers_done, stream.id, {stream.account, stream.name, stream.version}};
  wish->on_reached = [tell = parts.to_meta, reached] {
    tell(std::make_shared<order_result>(order_result{0, reached}));
  };
  return wish;
}

} // namespace

assigned_streams::assigned_streams(const manager_parts& parts, stream_supervisor& supervisor,
                                   plan_listener listener)
    : parts_(parts), catalog_(*parts.catalog), supervisor_(supervisor),
      listener_(std::move(listener)) {
  if (parts_.tools->cluster) logged_groups_ = parts_.storage->log->groups();
}

void assigned_streams::take(const numbered_order_ptr& order) {
  const std::uint64_t number = order->number;
  const auto* plan = std::get_if<apply_plan>(&order->what);
  const auto* offered = std::get_if<offer_streams>(&order->what);
  if (raising_ != 0 && (plan != nullptr || offered != nullptr)) return held_.push_back(order);
  if (plan != nullptr) return apply(number, *plan);
  if (offered != nullptr) return offer(number, *offered);
  if (const auto* asked = std::get_if<report_node>(&order->what)) {
    if (asked->wanted.streams.empty() && !asked->wanted.wants_usage)
      contain_failure([&] { parts_.fetch_account(asked->wanted.account); });
    std::vector<std::string> awaited = asked->wanted.streams;
    std::erase_if(awaited, [&](const auto& name) {
      return supervisor_.is_stalled(asked->wanted.account, name);
    });
    return supervisor_.when_settled(asked->wanted.account, awaited,
                                    [this, order, asked] { report(order->number, asked->wanted); });
  }
  if (const auto* wanted = std::get_if<hand_over_copy>(&order->what)) {
    const held_copy& heir = wanted->asked.heir;
    if (catalog_.find(heir.account, heir.name) == nullptr)
      return answer(number, result<consumer_page>(error{errc::not_found, "no such copy is here"}));
    return supervisor_.submit(
        heir.account, heir.name, *wanted, [this, number](const slot_result& done) {
          answer(number, done.how ? result<consumer_page>(done.consumers) : done.how.error());
        });
  }
  if (const auto* chosen = std::get_if<release_copy>(&order->what))
    return supervisor_.submit(chosen->which.account, chosen->which.name, *chosen,
                              [this, number](const slot_result& done) {
                                if (done.how) parts_.on_unlisted();
                                answer(number, done.how);
                              });
  write_files(order);
}

void assigned_streams::answer(std::uint64_t number, order_outcome outcome) const {
  parts_.to_meta(std::make_shared<order_result>(order_result{number, std::move(outcome)}));
}

// The domain.

void assigned_streams::write_files(const numbered_order_ptr& order) {
  if (const auto* save = std::get_if<save_catalog>(&order->what);
      save != nullptr && save->level > parts_.tools->cluster->level.get())
    raising_ = order->number;
  const auto tell = [this, number = order->number](order_outcome outcome) {
    listener_.on_written(std::make_shared<order_result>(order_result{number, std::move(outcome)}));
  };
  lane_.run(
      {{},
       [this, order, tell] { tell(files_.carry_out(order->what)); },
       [order, tell](const error& why) { tell(domain_files::failure_of(order->what, why)); }});
  ++writing_;
}

void assigned_streams::on_files_done(const order_result_ptr& done) {
  --writing_;
  const bool has_raised = done->number == raising_;
  parts_.to_meta(done);
  if (!has_raised) return;
  raising_ = 0;
  for (const auto& [account, of] : catalog_.accounts)
    supervisor_.update_limits(of); // wakes the streams, which then see the level
  for (const numbered_order_ptr& order : std::exchange(held_, {}))
    take(order);
}

/// A crash may come between the removal of a stream and the drop of its group.
void assigned_streams::drop_leftover_groups(const apply_plan& plan) {
  std::set<std::uint64_t> kept{value(raft::meta_group)};
  const raft::node_id self = parts_.tools->cluster->self;
  for (const assignment_ptr& stream : plan.streams)
    if (has_node(stream->peers, self) || has_node(stream->moves.leaving, self))
      kept.insert(stream->group());
  for (const storage::stream_meta& meta : parts_.storage->directory->streams())
    kept.insert(meta.group);
  for (const raft::group_id group : std::exchange(logged_groups_, {})) {
    if (kept.contains(value(group))) continue;
    parts_.storage->log->write({.group = group, .drops_group = true}, nullptr);
    parts_.storage->lineage->settle(group);
  }
}

// Plans.

void assigned_streams::apply(std::uint64_t number, const apply_plan& plan) {
  if (plan.has_all_streams && !logged_groups_.empty()) drop_leftover_groups(plan);
  const continuation one_done = after_calls(plan.tombstones.size() + plan.streams.size(),
                                            [this, number] { answer(number, result<void>{}); });
  for (const stream_tombstone& one : plan.tombstones) {
    const stream_outcome removed{
        stream_outcome::kind::removed, one.id, {one.account, one.name, {}}};
    supervisor_.submit(one.account, one.name, one,
                       [this, removed, one_done](const slot_result& done) {
                         if (!done.how)
                           note_failed_order(removed.stream.account, removed.stream.name);
                         report_outcome(removed, done.how);
                         listener_.on_assigned(removed.stream.account, removed.stream.name);
                         one_done();
                       });
  }
  for (const assignment_ptr& stream : plan.streams)
    assign(stream, plan, one_done);
  listener_.on_plan(plan.is_departing);
}

void assigned_streams::assign(const assignment_ptr& stream, const apply_plan& plan,
                              const continuation& then) {
  const raft::node_id self = parts_.tools->cluster->self;
  const bool leaves = has_node(stream->moves.leaving, self);
  const bool stays = !leaves && has_node(stream->peers, self);
  if (!leaves && !stays && catalog_.find(stream->account, stream->name) == nullptr
      && supervisor_.busy_slot(stream->account, stream->name) == nullptr)
    return then();
  if (stays && catalog_.enter(stream->account).share.empty())
    contain_failure([&] { parts_.fetch_account(stream->account); });
  const slot_orders::assign order{stream, plan.domain, plan.files_sound_after,
                                  plan.memory_sound_after, wish_of(*stream, plan, parts_)};
  supervisor_.submit(stream->account, stream->name, order,
                     [this, stream, leaves, then](const slot_result& done) {
                       using enum stream_outcome::kind;
                       if (!done.how) note_failed_order(stream->account, stream->name);
                       // A fetch may fail, and no client of the account may ever come to this node.
                       if (leaves || !done.how || awaits_claims(catalog_, *stream))
                         report_outcome({leaves ? peers_done : failed,
                                         stream->id,
                                         {stream->account, stream->name, stream->version}},
                                        done.how);
                       listener_.on_assigned(stream->account, stream->name);
                       then();
                     });
}

void assigned_streams::report_outcome(stream_outcome outcome, const result<void>& how) const {
  if (!how) {
    log::error("Stream '{} > {}' is not as the cluster's catalog has it, and is tried again: {}",
               outcome.stream.account, outcome.stream.name, how.error().context);
    outcome.what = stream_outcome::kind::failed;
  }
  answer(0, std::move(outcome));
}

void assigned_streams::note_failed_order(const std::string& account, const std::string& name) {
  const stream_entry* stream = catalog_.find(account, name);
  if (stream != nullptr && !stream->is_listed) left_to_plans_.insert(stream->meta.id);
}

// Questions.

/// The catalog has listed it before this start only. Final once the catalog's orders are done.
bool assigned_streams::has_missed_deletion(const stream_entry& stream,
                                           raft::domain_id domain) const {
  if (stream.is_listed || stream.meta.id == 0 || stream.meta.domain != value(domain)) return false;
  const raft::store_lineage& lineage = *parts_.storage->lineage;
  return lineage.must_doubt(raft::store_lineage::stream_folders)
         || lineage.has_catalog_passed(stream.meta.id, stream.meta.version);
}

bool assigned_streams::is_offered(const stream_entry& stream, raft::domain_id domain) const {
  const storage::stream_meta& meta = stream.meta;
  if (stream.is_listed || stream.held || stream.is_tentative()
      || stream.state == slot_state::removing)
    return false;
  if (meta.group != 0 && meta.domain != value(domain)) return false; // its peers are strangers
  if (has_missed_deletion(stream, domain)) return false;
  // The offer could outlast a tombstone, and bring its stream back.
  if (const slot_core* busy = supervisor_.busy_slot(meta.account, meta.name);
      busy != nullptr && busy->follows_catalog())
    return false;
  const auto config = read_stream_config(meta.config);
  return config && config->name == meta.name && meta.unsupported.empty();
}

/// An old store has missed tombstones, and its offer would bring those streams back.
void assigned_streams::offer(std::uint64_t number, const offer_streams& order) {
  const bool is_old = parts_.storage->lineage->must_doubt(raft::store_lineage::stream_folders);
  std::vector<storage::stream_meta> deleted;
  bool has_busy = false;
  for (const auto& [account, of] : catalog_.accounts)
    for (const auto& [name, stream] : of.streams) {
      if (!has_missed_deletion(stream, order.domain)) continue;
      // The order may be a namesake's tombstone, which leaves this stream for the next offer.
      const slot_core* busy = supervisor_.busy_slot(account, name);
      if (busy != nullptr && (busy->follows_catalog() || stream.state == slot_state::removing)) {
        if (is_old)
          return supervisor_.when_settled(account, {name},
                                          [this, number, order] { offer(number, order); });
        has_busy = true;
      } else if (is_old || !left_to_plans_.contains(stream.meta.id)) {
        deleted.push_back(stream.meta);
      }
    }
  if (has_busy) offer_busy_streams_later();
  const auto has_failed = std::make_shared<bool>(false);
  const continuation one_done =
      after_calls(deleted.size(), [this, number, order, is_old, has_failed] {
        raft::store_lineage& lineage = *parts_.storage->lineage;
        if (!is_old && lineage.must_doubt(raft::store_lineage::stream_folders))
          return offer(number, order); // a witness has come meanwhile
        if (!*has_failed) lineage.settle(raft::store_lineage::stream_folders);
        offer_unlisted(number, order);
      });
  for (const storage::stream_meta& meta : deleted) {
    const stream_outcome failure{
        stream_outcome::kind::failed, meta.id, {meta.account, meta.name, {}}};
    supervisor_.submit(meta.account, meta.name,
                       slot_orders::quarantine{meta.id, "only this old copy of the store has it"},
                       [this, failure, has_failed, one_done](const slot_result& done) {
                         if (!done.how) {
                           *has_failed = true;
                           report_outcome(failure, done.how); // brings another offer
                         }
                         one_done();
                       });
  }
}

void assigned_streams::offer_unlisted(std::uint64_t number, const offer_streams& order) {
  std::vector<std::pair<std::string, std::string>> asked;
  for (const auto& [account, of] : catalog_.accounts)
    for (const auto& [name, stream] : of.streams)
      if (is_offered(stream, order.domain)
          || (order.is_first && stream.is_tentative() && stream.meta.domain == 0))
        asked.emplace_back(account, name);
  const auto last = std::make_shared<std::map<std::uint64_t, std::uint64_t>>();
  const continuation one_done = after_calls(asked.size(), [this, number, last, order] {
    answer(number, offer_with(*last, order.domain));
    offer_busy_streams_later();
  });
  for (const auto& key : asked)
    supervisor_.when_settled(
        key.first, std::vector<std::string>(order.is_first ? 1 : 0, key.second),
        [this, key, last, one_done] {
          const stream_entry* stream = catalog_.find(key.first, key.second);
          if (stream == nullptr) return one_done();
          supervisor_.calls().call(key.first, stream->actor, report_stream{},
                                   [id = stream->id(), last, one_done](const stream_answer& got) {
                                     (*last)[id] = got.report ? got.report->info.state.last_seq : 0;
                                     one_done();
                                   });
        });
}

void assigned_streams::offer_busy_streams_later() {
  for (const auto& [account, of] : catalog_.accounts)
    for (const std::string& name : supervisor_.busy_streams(account)) {
      const stream_entry* stream = catalog_.find(account, name);
      const std::pair key(account, name);
      if (stream == nullptr || stream->is_listed || !to_offer_.insert(key).second) continue;
      supervisor_.when_settled(account, {name}, [this, key] {
        to_offer_.erase(key);
        parts_.on_unlisted();
      });
    }
}

/// `last`: the streams' last sequences, by id.
offer_call assigned_streams::offer_with(const std::map<std::uint64_t, std::uint64_t>& last,
                                        raft::domain_id domain) const {
  offer_call out;
  for (const auto& [account, of] : catalog_.accounts)
    for (const auto& [name, stream] : of.streams) {
      const storage::stream_meta& meta = stream.meta;
      if (stream.held) out.held.push_back({account, name, {}, meta.config});
      if (!is_offered(stream, domain)) continue;
      offered_stream& one = out.streams.emplace_back();
      one.stream = {stream.id(), account, name, meta.config, meta.created, {}, {}, {}};
      one.stream.moves.group = meta.group;
      one.stream.moves.has_cold = meta.has_cold;
      for (const std::uint64_t peer : meta.peers)
        one.stream.peers.push_back(raft::node_id{peer});
      if (meta.peers.empty()) one.stream.peers.push_back(parts_.tools->cluster->self);
      if (const auto known = last.find(stream.id()); known != last.end()) one.last = known->second;
    }
  return out;
}

void assigned_streams::report(std::uint64_t number, const report_call& wanted) {
  node_report out;
  const auto at = catalog_.accounts.find(wanted.account);
  if (at == catalog_.accounts.end()) return answer(number, out);
  const account_entry& of = at->second;
  if (wanted.wants_usage) {
    out.usage = of.usage_rows();
    out.api_total = of.api->total;
    out.api_errors = of.api->errors;
  }
  std::vector<stream_handle> actors;
  for (const std::string& name : wanted.streams) {
    const auto stream = of.streams.find(name);
    if (stream == of.streams.end()) continue;
    out.streams.push_back({name, {}, stream->second.offline_reason(), stream->second.meta.version});
    actors.push_back(stream->second.actor);
  }
  stream_config_request update;
  const bool checks = !wanted.update.empty() && actors.size() == 1
                      && !read_request(wanted.update, unknown_fields::ignored, update);
  supervisor_.calls().report(
      wanted.account, actors, {checks}, [this, number, out, update, checks](const auto& reports) {
        node_report whole = out;
        if (checks) whole.consumers_beyond = consumers_beyond(reports[0], update.config);
        for (std::size_t i = 0; i < reports.size(); ++i)
          if (reports[i]) whole.streams[i].info = to_json(reports[i]->info);
        answer(number, std::move(whole));
      });
}

} // namespace troupe::jetstream

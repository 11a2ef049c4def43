#include "actors/jetstream/manager/slot_core.hpp"
#include "actors/jetstream/imported/copy_choice.hpp"

#include <algorithm>
#include <string_view>

#include "protocol/invariant.hpp"

namespace troupe::jetstream {
namespace {

/// Why the local stream is not the catalog's; empty if it is.
std::string_view reason_to_quarantine(const local_stream& local, const stream_assignment& stream,
                                      raft::node_id self) {
  if (local.id() != stream.id) return "the cluster has another stream of that name";
  // Later the founder lacks the group only on an old copy of its store, and must not begin it
  // again.
  const bool founds = stream.moves.founder == self && stream.moves.change.origin.size() == 1;
  const bool fits = local.meta.group == stream.group() || stream.group() == 0 || founds;
  return fits && has_node(stream.peers, self) ? "" : "the stream has gone on without this replica";
}

/// As its `meta` has them: none without a group.
std::vector<std::uint64_t> stored_peers_of(const stream_assignment& stream) {
  std::vector<std::uint64_t> out;
  for (const raft::node_id peer : stream.peers)
    if (stream.group() != 0) out.push_back(value(peer));
  return out;
}

error no_held_copy() { return {errc::not_found, "the imported copy is no longer held"}; }
error deleted_meanwhile() { return {errc::not_found, "the stream was deleted meanwhile"}; }

slot_state state_during(step_kind kind, slot_state before) {
  using enum step_kind;
  switch (kind) {
  case create_folder:
    return slot_state::creating;
  case open_files:
  case start:
    return slot_state::opening;
  case record_empty_start:
  case store_config:
  case replace_config:
  case change:
    return slot_state::changing;
  case suspend:
  case regroup:
    return slot_state::regrouping;
  case finish:
    return slot_state::closing;
  case finish_deleted:
  case remove_folder:
  case quarantine:
    return slot_state::removing;
  default:
    return before;
  }
}

} // namespace

void slot_core::submit(std::uint64_t ticket, slot_order order) {
  const auto assigns = [](const slot_order& one) {
    return std::holds_alternative<slot_orders::assign>(one);
  };
  // The node has to delete a replica that has left, though the next entry may bring it back.
  if (orders_.size() < 2 || !assigns(order) || !assigns(orders_.back().order)
      || !std::get<slot_orders::assign>(orders_.back().order).stream->moves.leaving.empty())
    orders_.emplace_back();
  orders_.back().order = std::move(order);
  orders_.back().tickets.push_back(ticket);
}

slot_core::effect slot_core::next(const slot_setting& setting) {
  setting_ = setting;
  while (!orders_.empty() && !now_.is_in_flight) {
    if (!now_.steps.empty()) {
      const std::optional<step_result> known = shortcut(now_.steps.front());
      now_.is_in_flight = true;
      if (!known) return now_.steps.front();
      on_step(*known);
    } else if (now_.at == stage::planning && now_.how) {
      now_.at = stage::concluding;
      std::visit([this](const auto& one) { plan(one); }, order());
    } else if (std::exchange(now_.at, stage::done) != stage::done) {
      conclude();
    } else {
      slot_outcome out{std::move(orders_.front().tickets), std::exchange(now_, {}).how};
      orders_.pop_front();
      return out;
    }
  }
  return {};
}

local_stream slot_core::stream() const {
  local_stream out = stream_;
  if (!now_.is_in_flight) return out;
  const slot_step& step = now_.steps.front();
  const bool is_for_predecessor =
      step.kind == step_kind::remove_folder && step.meta.id != stream_.meta.id;
  if (now_.is_tentative) out.state = slot_state::creating;
  else if (!is_for_predecessor) out.state = state_during(step.kind, out.state);
  return out;
}

bool slot_core::follows_catalog() const {
  return std::ranges::any_of(orders_, [](const waiting_order& one) {
    return std::holds_alternative<slot_orders::assign>(one.order)
           || std::holds_alternative<stream_tombstone>(one.order);
  });
}

bool slot_core::is_deleted(std::uint64_t id) const {
  return std::ranges::any_of(orders_, [id](const waiting_order& one) {
    const auto* tombstone = std::get_if<stream_tombstone>(&one.order);
    return tombstone != nullptr && tombstone->id == id;
  });
}

// Orders of this node.

void slot_core::plan(const slot_orders::open&) {
  if (is(slot_state::offline)) set_state(slot_state::closed);
  now_.opens = true;
}

void slot_core::plan(const slot_orders::close&) {
  if (is(slot_state::restoring)) return forget();
  add(step_kind::finish);
  if (stream_.meta.id == 0 && !stream_.is_listed) add(step_kind::remove_folder);
}

void slot_core::plan(const slot_orders::create& order) {
  if (!is(slot_state::absent)) {
    now_.how = error{errc::unavailable, "another stream has taken the name meanwhile"};
    return;
  }
  stream_.meta = order.meta;
  stream_.memory_id = order.memory_id;
  now_.is_tentative = true;
  slot_step& step = add(step_kind::create_folder);
  if (order.is_restore) step.meta.config.clear();
  else plan_opening();
}

void slot_core::plan(const slot_orders::end_restore& order) {
  if (!is(slot_state::restoring) || stream_.id() != order.id) {
    now_.how = deleted_meanwhile();
    if (order.memory) return;
    storage::stream_meta& gone = add(step_kind::remove_folder).meta;
    gone.id = order.id;
    gone.has_cold = order.has_cold;
    return;
  }
  set_state(slot_state::closed);
  now_.is_tentative = true;
  if (!order.is_complete) {
    now_.how = error{errc::unavailable, "the transfer has failed"};
    return;
  }
  stream_.meta.has_cold |= order.has_cold;
  add(step_kind::store_restored);
  if (!order.stays_closed) plan_opening();
}

void slot_core::plan(const slot_orders::update& order) {
  if (!is(slot_state::running)) {
    now_.how = error{errc::unavailable, "the stream has ended meanwhile"};
    return;
  }
  storage::stream_meta& next = add(step_kind::store_config).meta;
  next.config = order.config;
  next.has_cold |= order.is_tiered;
  add(step_kind::change);
}

void slot_core::plan(const slot_orders::remove&) {
  if (is(slot_state::restoring)) return forget();
  add(step_kind::finish_deleted);
  add(step_kind::remove_folder);
}

void slot_core::plan(const slot_orders::quarantine& order) {
  if (stream_.id() == order.id && !stream_.is_listed) plan_quarantine(order.reason);
}

void slot_core::plan_quarantine(const std::string& reason) {
  if (stream_.meta.id == 0 || is(slot_state::restoring)) {
    note("is dropped here: " + reason);
    // Its group may go on without it.
    if (stream_.meta.group != 0 && is(slot_state::running)) add(step_kind::finish);
    return plan(slot_orders::remove{});
  }
  add(step_kind::finish);
  add(step_kind::quarantine).reason = reason;
}

void slot_core::plan(const slot_orders::restart& order) {
  if (!is(slot_state::running) || stream_.actor_id != order.actor_id) return;
  set_state(slot_state::closed);
  stream_.last_error = order.reason;
  if (!stream_.restarts.spend(setting_.now))
    return set_offline({errc::unavailable, "it failed too often, last with: " + order.reason});
  const bool is_lost = stream_.meta.id == 0 && stream_.meta.group == 0;
  note(std::string("failed and is restarted ")
       + (is_lost ? "without its messages: " : "from storage: ") + order.reason);
  now_.opens = true;
}

// Orders of the cluster.

void slot_core::plan(const slot_orders::assign& order) {
  const stream_assignment& stream = *order.stream;
  if (has_node(stream.moves.leaving, setting_.self)) return plan_leaving(stream);
  if (is_deleted(stream.id)) return;
  if (is(slot_state::absent)) {
    if (!has_node(stream.peers, setting_.self)) return;
    plan_replica(order);
  } else if (const auto why = reason_to_quarantine(stream_, stream, setting_.self); !why.empty()) {
    const std::uint64_t group = stream_.meta.group;
    plan_quarantine(std::string(why));
    plan_drop(group, true);
  } else if (!plan_alignment(order)) {
    return;
  }
  now_.at = stage::planning;
}

void slot_core::plan_replica(const slot_orders::assign& order) {
  const stream_assignment& stream = *order.stream;
  const bool is_in_memory =
      outline_stream_config(stream.name, stream.config).storage == storage_type::memory;
  storage::stream_meta& meta = stream_.meta;
  (is_in_memory ? stream_.memory_id : meta.id) = stream.id;
  meta.account = stream.account;
  meta.name = stream.name;
  meta.config = stream.config;
  meta.created = stream.created;
  meta.domain = value(order.domain);
  meta.version = value(stream.version);
  meta.group = stream.group();
  meta.peers = stored_peers_of(stream);
  meta.has_cold = stream.moves.has_cold;
  stream_.is_listed = true;
  stream_.is_sound =
      stream.assigned > (is_in_memory ? order.memory_sound_after : order.files_sound_after);
  // It gets its version once the loss is on record, so that no crash can hide that.
  if (!is_in_memory && !stream_.is_sound && meta.group == 0) meta.version = 0;
  add(step_kind::create_folder);
}

bool slot_core::plan_alignment(const slot_orders::assign& order) {
  const stream_assignment& stream = *order.stream;
  const storage::stream_meta& meta = stream_.meta;
  stream_.is_listed = now_.opens = true;
  // Its group, peers and version wait for a release that reads it.
  if (!meta.unsupported.empty()) return false;
  if (meta.config != stream.config
      && (!stream.unsupported.empty() || !read_stream_config(meta.config))) {
    add(step_kind::suspend);
    add(step_kind::replace_config).meta.config = stream.config;
    return true;
  }
  if (!stream.unsupported.empty()) return false;
  if (meta.group != stream.group()) {
    add(step_kind::suspend);
    storage::stream_meta& next = add(step_kind::regroup).meta;
    next.group = stream.group();
    next.peers = stored_peers_of(stream);
    return true;
  }
  // A wish is not stored, so a start needs it anew.
  if (meta.domain == value(order.domain) && meta.version == value(stream.version)
      && !stream.is_changing())
    return false;
  if (meta.domain != 0 && meta.version == 0) add(step_kind::record_empty_start);
  storage::stream_meta& next = add(step_kind::store_config).meta;
  next.config = stream.config;
  next.has_cold |= stream.moves.has_cold;
  next.domain = value(order.domain);
  next.version = value(stream.version);
  next.peers = stored_peers_of(stream);
  add(step_kind::change);
  return false;
}

void slot_core::plan_leaving(const stream_assignment& stream) {
  if (stream_.id() == stream.id) {
    note("has left this server, which deletes its replica", false);
    add(step_kind::finish);
  }
  plan(stream_tombstone{stream.id, {}, {}, {}});
  // A later replica must not find the log of this one.
  plan_drop(stream.group(), false);
}

void slot_core::plan(const stream_tombstone& order) {
  const bool is_here = stream_.id() == order.id;
  const std::uint64_t group = is_here && stream_.meta.group != 0 ? stream_.meta.group : order.id;
  if (is_here) plan(slot_orders::remove{});
  plan_drop(group, true);
}

/// After a failure the next start drops it.
void slot_core::plan_drop(std::uint64_t group, bool may_fail) {
  if (group == 0) return;
  slot_step& step = add(step_kind::drop_group);
  step.meta.group = group;
  step.may_fail = may_fail;
}

void slot_core::plan(const hand_over_copy&) {
  if (stream_.is_held_copy()) add(step_kind::read_consumers);
  else now_.how = no_held_copy();
}

void slot_core::plan(const release_copy& order) {
  now_.opens = stream_.is_held_copy() && stream_.meta.id == order.which.id;
  if (now_.opens) add(step_kind::complete_copy);
  else now_.how = no_held_copy();
}

// Opening.

/// Unless the stream is tentative, a failure leaves it offline or brings a `restart`.
void slot_core::plan_opening() {
  add(step_kind::open_files).may_fail = !now_.is_tentative;
  add(step_kind::start).may_fail = !now_.is_tentative;
}

void slot_core::conclude() {
  if (now_.is_tentative && !now_.how) return plan(slot_orders::remove{});
  if (!now_.opens || !is(slot_state::closed) || !setting_.may_open || is_deleted(stream_.id()))
    return;
  if (!stream_.held || obstacle()) return plan_opening();
  set_state(slot_state::held);
  stream_.offline = awaits_copies_text;
}

std::optional<error> slot_core::obstacle() const {
  const storage::stream_meta& meta = stream_.meta;
  const auto config = read_stream_config(meta.config);
  if (!config || !meta.unsupported.empty())
    return error{errc::unsupported,
                 unsupported_text(config ? meta.unsupported : config.error().context)};
  const bool can_replicate = setting_.self != raft::node_id{};
  std::string why;
  if (!setting_.may_open) why = "JetStream has ended for its account";
  else if (config->name != meta.name) why = "unsupported configuration: it names another stream";
  else if (stream_.held) why = stream_.held->failure;
  else if (meta.group != 0 && !can_replicate)
    why = "it is replicated, and this server has no cluster, server_name or system account";
  else if (meta.group != 0 && std::ranges::count(meta.peers, value(setting_.self)) == 0)
    why = "it is the replica of another server";
  else if (config->num_replicas > 1 && meta.domain == 0 && !can_replicate)
    why = "unsupported configuration: replicas";
  if (why.empty()) return std::nullopt;
  return error{errc::unavailable, std::move(why)};
}

// Steps.

std::optional<step_result> slot_core::shortcut(const slot_step& step) const {
  using enum step_kind;
  if (step.kind == open_files)
    if (const std::optional<error> why = obstacle()) return step_result{*why};
  const bool needs_folder = step.kind >= create_folder && step.kind <= quarantine;
  if (is_disk_job(step.kind) ? needs_folder && step.meta.id == 0 : !is(slot_state::running))
    return step_result{};
  return std::nullopt;
}

void slot_core::on_step(const step_result& done) {
  invariant(std::exchange(now_.is_in_flight, false));
  const slot_step step = std::move(now_.steps.front());
  now_.steps.pop_front();
  if (done.stored && step.kind == step_kind::create_folder) stream_.meta.key = done.stored->key;
  else if (done.stored) stream_.meta = *done.stored;
  if (done.how) on_success(step, done);
  else on_failure(step, done.how.error());
  invariant(is(slot_state::running) == (stream_.actor_id != 0));
}

void slot_core::on_success(const slot_step& step, const step_result& done) {
  using enum step_kind;
  switch (step.kind) {
  case finish:
  case finish_deleted:
  case suspend:
    if (is(slot_state::running) || step.kind == suspend) set_state(slot_state::closed);
    return;
  case create_folder:
    return set_state(now_.is_tentative && step.meta.config.empty() ? slot_state::restoring
                                                                   : slot_state::closed);
  case store_config:
    if (const auto* assigned = std::get_if<slot_orders::assign>(&order()))
      stream_.wish = assigned->wish;
    [[fallthrough]];
  case replace_config:
    stream_.meta = step.meta;
    return;
  case remove_folder:
  case quarantine:
    if (step.meta.id == stream_.meta.id && !is(slot_state::absent)) forget();
    return;
  case open_files:
    set_state(slot_state::running);
    stream_.actor_id = done.actor_id;
    stream_.is_sound = false;
    return;
  case read_consumers: {
    const held_copy& heir = std::get<hand_over_copy>(order()).asked.heir;
    const storage::copy_extent& own = stream_.held->origin.extent;
    if (!done.has_more_consumers && is_same_stream(own, heir.extent)
        && own.last <= heir.extent.last)
      stream_.heir = heir.id;
    return;
  }
  case complete_copy:
    stream_.held.reset();
    return set_state(slot_state::closed);
  default:
    return;
  }
}

void slot_core::on_failure(const slot_step& step, const error& why) {
  using enum step_kind;
  if (step.kind == create_folder) {
    forget();
  } else if (step.kind == open_files) {
    stream_.is_sound = false;
    if (setting_.may_open) set_offline(why); // otherwise a stop has met a creation
  } else if (step.kind == replace_config) {
    set_offline({errc::unavailable, "its configuration cannot be stored: " + why.context});
  } else if (step.kind == quarantine) {
    set_offline({errc::unavailable, step.reason});
  } else if (step.kind == remove_folder && step.meta.id != stream_.meta.id) {
    notes_.push_back({true, "JetStream cannot delete an unfinished restore: " + why.context});
  } else if (step.kind == remove_folder) {
    set_offline({errc::unavailable, "it could not be deleted: " + why.context});
  }
  if (step.may_fail) return;
  now_.steps.clear();
  if (now_.how) now_.how = why;
}

void slot_core::set_state(slot_state state) {
  stream_.state = state;
  stream_.actor_id = 0;
  stream_.offline.clear();
  stream_.is_unsupported = false;
}

void slot_core::set_offline(const error& why) {
  invariant(stream_.actor_id == 0);
  set_state(slot_state::offline);
  stream_.offline = why.context;
  stream_.was_offline = true;
  stream_.is_unsupported = why.code == errc::unsupported;
  note("is offline: " + why.context);
}

void slot_core::forget() {
  invariant(stream_.actor_id == 0);
  stream_ = {};
  was_removed_ = true;
}

void slot_core::note(const std::string& text, bool is_error) {
  notes_.push_back(
      {is_error, "Stream '" + stream_.meta.account + " > " + stream_.meta.name + "' " + text});
}

} // namespace troupe::jetstream

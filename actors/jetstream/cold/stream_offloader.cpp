#include "actors/jetstream/cold/stream_offloader.hpp"

#include <algorithm>
#include <map>
#include <utility>

#include "actors/jetstream/cold/claim_format.hpp"
#include "actors/observe/logger.hpp"

namespace troupe::jetstream {
namespace {

using storage::cold_stage;

constexpr std::chrono::milliseconds cold_look_interval{1000}, wait_for_upload_memory{50};
constexpr int hours_between_listings = 24;

/// Returns one of the node's places for an upload in memory; null if all are taken.
std::shared_ptr<const void> take_upload_place(const std::shared_ptr<std::atomic<unsigned>>& taken) {
  std::shared_ptr<const void> place(taken.get(), [taken](const void*) { --*taken; });
  return ++*taken <= cold_tools::max_uploads ? place : nullptr;
}

void compare_listing(storage::blob_store& store, const std::string& folder,
                     const std::vector<std::weak_ptr<storage::cold_object>>& objects) {
  const auto listed = store.list(folder);
  if (!listed) return;
  for (const auto& weak : objects) {
    const auto object = weak.lock();
    if (!object) continue;
    const std::string_view name = std::string_view(object->row().name).substr(folder.size() + 1);
    const auto at = std::ranges::lower_bound(*listed, name, {}, &storage::blob_entry::name);
    object->check_listing(at != listed->end() && at->name == name ? &*at : nullptr);
  }
}

} // namespace

/// Passes between the stream and the lanes.
struct stream_offloader::upload_state {
  std::shared_ptr<const void> place;
  cold_upload messages;
  std::uint64_t erasures = 0;
  storage::built_object object{};
};

stream_offloader::stream_offloader(const offloader_parts& parts)
    : s_(parts), tools_(*parts.setup.tools->cold),
      core_(offload_rules_of(parts.core.config(), tools_.setup)),
      list_at_(now() + tools_.setup.hour) {}

stream_offloader::~stream_offloader() { tools_.board.erase(this); }

void stream_offloader::on_change() {
  core_.set_rules(offload_rules_of(s_.core.config(), tools_.setup));
  old_until_ = {};
  look_at_ = {};
}

cold_stream stream_offloader::stream() const {
  return {s_.setup.store.stream_id, s_.setup.account->name(), s_.core.config()};
}

void stream_offloader::work(std::int64_t wall) {
  if (next_ && now() >= next_at_) std::exchange(next_, nullptr)();
  if (now() >= look_at_) look(wall);
  if (now() >= list_at_) check_listing();
  s_.alarm.not_after(next_ ? std::min(next_at_, look_at_) : look_at_);
}

// Looking.

std::string stream_offloader::claim_obstacle(const cold_claims::view& claims) const {
  if (tools_.options.read_only) return "`cold_storage.read_only` is set";
  if (!claims.may_write) return "this server has not found its claim in the cold store";
  if (!s_.setup.facts.voters) return {};
  const std::vector<raft::node_id> voters = s_.setup.facts.voters();
  const auto finds = [this](raft::node_id node) {
    return node == s_.setup.tools->cluster->self || tools_.claims.is_found_by(node);
  };
  if (2 * std::ranges::count_if(voters, finds) > std::ssize(voters)) return {};
  return "no majority of its servers finds the cluster's claim; give them all the same "
         "`cold_storage`";
}

void stream_offloader::read_and_look(stream_seq missing, bool& is_reading) {
  if (std::exchange(is_reading, true)) return;
  s_.turns.read_elsewhere(store(), missing, [this, &is_reading, life = std::weak_ptr(life_)] {
    if (life.expired()) return;
    is_reading = false;
    look_at_ = {};
  });
}

/// Rows change only by this object's steps, and with the removal of their messages.
const stream_offloader::row_survey& stream_offloader::survey_rows() {
  const auto all = store().cold_segments();
  const std::uint64_t messages = store().cold_totals().messages;
  if (survey_ && survey_->messages == messages && survey_->objects == all.size()) return *survey_;
  survey_ = row_survey{messages, all.size()};
  for (const auto& in : all) {
    const storage::cold_row& row = in->cold->object->row();
    survey_->object_bytes += row.size;
    const bool is_half_removed = 2 * in->bytes <= in->record_bytes;
    if (is_half_removed || in->cold->has_erasure)
      survey_->worn.push_back(
          {row.number, row.name, in->messages == 0, is_half_removed, in->cold->has_erasure});
  }
  return *survey_;
}

/// It is no part of the stream's expiry, which must not wait for the cold store.
void stream_offloader::cut_expired(std::int64_t wall) {
  const auto all = store().cold_segments();
  if (all.empty() || is_reading_cold_ || !s_.core.clock().is_trusted()) return;
  const storage::segment& first = *all.front();
  const std::int64_t young_from = wall - core_.rules().max_age + 1;
  if (!core_.rules().outlasts_max_age(first.cold->first_time, wall) || first.last_time < young_from)
    return;
  // Times may fall, as after a restore, so only a walk finds the first young message.
  const stream_seq end = first.gaps->end();
  for (step_budget budget; (old_until_ = store().next_live(old_until_)) < end; ++old_until_) {
    if (!budget) {
      look_at_ = {};
      return;
    }
    const auto message = store().read(old_until_);
    if (would_wait(message)) return read_and_look(old_until_, is_reading_cold_);
    if (!message || message->time >= young_from) break;
    budget.spend(message);
  }
  const auto missing = store().remove_before(std::min(old_until_, end)).needs_read;
  if (missing) read_and_look(*missing, is_reading_cold_);
  else s_.core.note_removals();
}

void stream_offloader::look(std::int64_t wall) {
  look_at_ = now() + std::min<nanos>(cold_look_interval, tools_.setup.hour / 8);
  cut_expired(wall);
  auto [view, missing] = view_local_messages(store(), core_.rules(), wall);
  if (missing) read_and_look(*missing, is_reading_local_);
  observe::cold_stream_snapshot figures{.account = stream().account,
                                        .stream = stream().config.name,
                                        .is_leader = true,
                                        .local_bytes = view.local_bytes,
                                        .cold_bytes = store().cold_totals().bytes,
                                        .cold_messages = store().cold_totals().messages,
                                        .unused_objects = store().cold_orders().size(),
                                        .backlog_bytes = core_.rules().backlog(view)};
  const row_survey& rows = survey_rows();
  figures.objects = rows.objects;
  figures.object_bytes = rows.object_bytes;
  const cold_claims::view claims = tools_.claims.get();
  const std::string of_claims = claim_obstacle(claims);
  const std::string of_share = share_obstacle(tools_, figures.account);
  if (figures.backlog_bytes > 0 || !rows.worn.empty())
    figures.upload_obstacle = !of_claims.empty()  ? of_claims
                              : !of_share.empty() ? of_share
                                                  : failure_;
  tools_.board.set(this, std::move(figures));
  view.worn_rows = rows.worn;
  view.orders = &store().cold_orders();
  view.may_write = of_claims.empty() && s_.core.clock().is_trusted();
  view.has_share = of_share.empty();
  view.claims = claims.counted;
  view.claims_to_wait = claims.to_wait;
  view.may_order = claims.may_order;
  if (!answer_operator()) return;
  if (const auto step = core_.next(view, now().count()))
    std::visit([this](const auto& one) { begin(one); }, *step);
}

void stream_offloader::check_listing() {
  list_at_ = now() + hours_between_listings * tools_.setup.hour;
  std::map<std::string, std::vector<std::weak_ptr<storage::cold_object>>> by_folder;
  for (const auto& in : store().cold_segments()) {
    const std::string& name = in->cold->object->row().name;
    if (name.contains('/')) by_folder[name.substr(0, name.rfind('/'))].push_back(in->cold->object);
  }
  for (const auto& one : by_folder)
    tools_.writers.run(
        {owner_of(s_.setup),
         [blobs = tools_.store, one] { compare_listing(*blobs, one.first, one.second); },
         {}});
}

bool stream_offloader::answer_operator() {
  if (!inquiry_) inquiry_ = tools_.inquiries.take(s_.setup.store.stream_id);
  if (!inquiry_) return true;
  known_objects known;
  const storage::segment* dropped = nullptr;
  for (const auto& in : store().cold_segments()) {
    const storage::cold_row& row = in->cold->object->row();
    if (in->messages == 0) known.orders.insert(row.name);
    else known.rows[row.name] = row.size;
    if (in->messages > 0 && row.name == inquiry_->drop) dropped = &*in;
  }
  for (const auto& [name, order] : store().cold_orders())
    known.orders.insert(name);
  if (inquiry_->drop.empty()) {
    std::exchange(inquiry_, std::nullopt)->reply(std::move(known));
    return true;
  }
  if (core_.is_busy() || committed_ || next_) return false;
  if (dropped == nullptr) {
    std::exchange(inquiry_, std::nullopt)
        ->reply(error{errc::not_found, "the stream has no message in that object"});
    return true;
  }
  const auto lost = dropped->gaps->ranges();
  if (const auto missing = store().drop_cold(dropped->cold->object->row().number)) {
    s_.turns.read_elsewhere(store(), *missing, resuming([this] { look_at_ = {}; }));
    return false;
  }
  s_.core.note_removals();
  after_commit([this, lost] {
    std::ranges::for_each(lost, s_.setup.store.on_lost);
    tools_.board.clear_bad_object(inquiry_->drop);
    log::error("{} has lost the messages {} to {}: the operator has dropped {}", label_of(s_.setup),
               value(lost.front().first), value(end_of(lost.back())) - 1, inquiry_->drop);
    std::exchange(inquiry_, std::nullopt)->reply(known_objects{});
  });
  return false;
}

// The steps.

void stream_offloader::begin(const offload_core::upload& due) {
  begin_upload([this, due] { return cold_upload(tools_, stream(), store(), due); });
}

void stream_offloader::begin(const offload_core::rewrite& of) {
  begin_upload([this, of]() -> std::optional<cold_upload> {
    for (const auto& in : store().cold_segments())
      if (const storage::cold_row& row = in->cold->object->row(); row.number == of.row)
        return cold_upload(tools_, stream(), row);
    return std::nullopt;
  });
}

void stream_offloader::begin_upload(const std::function<std::optional<cold_upload>()>& make) {
  const auto again = [this, make] { begin_upload(make); };
  // In an outage each attempt would cost a build, and leave a name to be deleted.
  if (!tools_.board.is_store_up()) {
    const auto probe = [blobs = tools_.store]() -> result<void> {
      const auto listed = blobs->list(std::string(claims_folder));
      return listed ? result<void>{} : listed.error();
    };
    return elsewhere(tools_.writers, probe, again);
  }
  auto place = take_upload_place(tools_.uploads);
  if (!place) {
    next_ = again;
    next_at_ = now() + wait_for_upload_memory;
    return;
  }
  auto messages = make();
  if (!messages) return end_step({});
  upload_ = std::make_shared<upload_state>(std::move(place), std::move(*messages));
  commit({{upload_->messages.name()}}, [this] {
    upload_->erasures = store().erasures();
    snapshot_.emplace(store(), upload_->messages.next(), cold_upload::snapshot_sizes);
    read_batch();
  });
}

void stream_offloader::read_batch() {
  cold_upload& messages = upload_->messages;
  if (messages.is_full()) return put_object();
  auto batch = snapshot_->batch_from(messages.next());
  if (!batch) return end_step(batch.error());
  const auto how = std::make_shared<result<void>>();
  const auto read = [how, upload = upload_, batch = std::move(*batch)]() mutable {
    *how = upload->messages.add(batch);
    return result<void>{};
  };
  elsewhere(messages.is_rewrite() ? tools_.writers : tools_.builders, read, [this, how] {
    const stream_seq unread = upload_->messages.next();
    if (*how || snapshot_->recover(unread)) return read_batch();
    // The loss of a damaged message is on record, and a replica would be repaired instead.
    if (const auto again = store().read(unread); !s_.setup.group && !again
                                                 && again.error().code == errc::malformed
                                                 && store().remove(unread)) {
      s_.core.note_removals();
      upload_->messages.skip();
      return read_batch();
    }
    end_step(error{errc::io_failed, std::format("message {} cannot be read: {}", value(unread),
                                                how->error().context)});
  });
}

void stream_offloader::put_object() {
  snapshot_.reset();
  const auto finish = [upload = upload_]() -> result<void> {
    auto object = upload->messages.finish();
    if (!object) return object.error();
    upload->object = std::move(*object);
    return {};
  };
  const auto put = [upload = upload_, blobs = tools_.store] {
    return blobs->put(upload->object.row.name, upload->object.bytes);
  };
  elsewhere(tools_.builders, finish,
            [this, put] { elsewhere(tools_.writers, put, [this] { store_object(); }); });
}

void stream_offloader::store_object() {
  const storage::cold_row& row = upload_->object.row;
  if (store().next_live(row.first) >= row.end) return end_step({});
  result<std::optional<stream_seq>> missing = error{errc::unavailable, "this replica is damaged"};
  s_.commits.stage_alone([&] { missing = store().store_cold(upload_->object, upload_->erasures); });
  if (!missing) return end_step(missing.error());
  if (*missing)
    return s_.turns.read_elsewhere(store(), **missing, resuming([this] { store_object(); }));
  upload_.reset();
  failure_.clear();
  s_.core.note_removals();
  after_commit([this] { end_step({}); });
}

void stream_offloader::begin(const offload_core::deletion& of) {
  // The lane ends before the tools do.
  const auto remove = [&tools = tools_, names = of.names]() -> result<void> {
    if (auto ok = tools.claims.check_sole(*tools.store); !ok) return ok;
    for (const std::string& name : names)
      if (const auto gone = tools.store->remove(name); !gone) return gone.error();
    return {};
  };
  std::vector<storage::cold_order> done;
  done.reserve(of.names.size());
  for (const std::string& name : of.names)
    done.push_back({name, cold_stage::deleted});
  elsewhere(tools_.writers, remove, [this, done] { commit(done, [this] { end_step({}); }); });
}

void stream_offloader::end_step(const result<void>& how) {
  // A failed deletion shows as the store's error, or as a foreign claim.
  const bool is_failed_upload = !how && how.error().code != errc::not_found && !core_.is_deleting();
  if (is_failed_upload && failure_.empty())
    log::warn("{} cannot move messages to the cold store, and tries again: {}", label_of(s_.setup),
              how.error().context);
  if (is_failed_upload) failure_ = how.error().context;
  snapshot_.reset();
  upload_.reset();
  survey_.reset();
  core_.on_done(static_cast<bool>(how), now().count(), random_seed());
  look_at_ = {};
}

// Waiting.

void stream_offloader::commit(const std::vector<storage::cold_order>& orders, call then) {
  for (const storage::cold_order& one : orders)
    if (const auto done = store().apply_cold(one); !done) return end_step(done.error());
  after_commit(std::move(then));
}

void stream_offloader::after_commit(call then) {
  committed_ = std::move(then);
  s_.commits.after_messages().add(answer_kind::cold_signal, {}, {}, {});
}

void stream_offloader::on_committed() {
  if (committed_) resuming(std::exchange(committed_, nullptr))();
  s_.turns.soon();
}

stream_offloader::call stream_offloader::resuming(call then) {
  return [this, life = std::weak_ptr(life_), then = std::move(then)] {
    if (life.expired()) return;
    next_ = then;
    next_at_ = {};
  };
}

void stream_offloader::elsewhere(work_lane& lane, std::function<result<void>()> work, call then) {
  const auto how = std::make_shared<result<void>>();
  const auto go_on = [this, how, then = std::move(then)] { *how ? then() : end_step(*how); };
  if (!s_.turns.elsewhere(lane, [how, work = std::move(work)] { *how = work(); }, resuming(go_on)))
    end_step(error{errc::unavailable, "too many jobs wait for the cold store"});
}

} // namespace troupe::jetstream

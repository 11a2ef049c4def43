#include "actors/jetstream/stream/publish_inlet.hpp"

#include <array>
#include <cstring>
#include <functional>
#include <utility>

#include "actors/reactor/machine_port.hpp"
#include "protocol/codec/field_codec.hpp"
#include "protocol/jetstream/pub_ack.hpp"

namespace troupe::jetstream {
namespace {

/// A message whose server has not heard of the publish group by then gets no answer.
constexpr std::chrono::seconds announce_group_for{1};

struct due_receipt {
  std::uint64_t sender, through; // sender 0: for the first record of the table
};

void add_receipt(commit_log& commits, const due_receipt& due) {
  std::array<char, sizeof due> body{};
  std::memcpy(body.data(), &due, sizeof due);
  commits.after_messages().add(answer_kind::receipt, {}, {}, {body.data(), body.size()});
}

} // namespace

publish_inlet::publish_inlet(stream_setup& setup, stream_bus& bus, stream_turns& turns,
                             const bus_subscriptions::handler& on_message,
                             import_feeds::handler on_imported,
                             const bus_subscriptions::handler& on_traced)
    : setup_(setup), bus_(bus), turns_(turns), subjects_(bus, on_message, bus.queue()),
      probes_(bus, on_message), ignored_(bus, [](const routing::message&) {}),
      on_imported_(std::move(on_imported)),
      feeds_(bus, std::bind_front(&publish_inlet::take_imported, this), on_traced) {
  subjects_.trace_by(on_traced);
}

// Start and end.

void publish_inlet::load(commit_log& commits, storage::consumer_log* log,
                         const storage::stream_metadata& stored, bool follows_relay) {
  // A stream without a group stays open while it replaces its store.
  if (std::exchange(commits_, &commits) != nullptr || setup_.place.id == 0) return;
  subjects_.regroup(queue(), bus_.queue());
  load_table(commits, log, stored, follows_relay);
  // A relay and its successor have to take imported messages in the same groups.
  has_feeds_ = table_ && (has_feeds_ || !follows_relay || import_feeds::are_in_use(bus_, group_));
  std::erase_if(routes_, [this](const auto& one) { return !table_ || !table_->knows(one.first); });
}

void publish_inlet::load_table(commit_log& commits, storage::consumer_log* log,
                               const storage::stream_metadata& stored, bool follows_relay) {
  const std::shared_ptr<sender_table> earlier = std::exchange(table_, nullptr);
  const bool was_paused = std::exchange(is_paused_, false);
  if (!was_paused) filters_.clear();
  group_ = publish_group(setup_.place.id);
  const bool has_standby = bus_.shard().core().has_interest(publish_probe_subject(group_));
  invites_stamps_ |= has_standby;
  if (auto logged = std::make_shared<sender_table>(false, now());
      log != nullptr && log_.emplace(*log).load(stored, *logged, now()))
    return begin_stamps(std::move(logged), true);
  if (was_paused && earlier && earlier->is_settled()) return begin_stamps(earlier, false);
  if (earlier || !follows_relay || has_standby)
    begin_stamps(std::make_shared<sender_table>(commits.committed() == stream_seq{}, now()), false);
}

void publish_inlet::begin_stamps(std::shared_ptr<sender_table> table, bool is_logged) {
  table_ = std::move(table);
  leadership_ = random_seed() | 1;
  ack_start_ = pub_ack_writer(setup_.config.name, setup_.facts.domain).start();
  subjects_.move_to(group_);
  probes_.move_to(group_);
  if (!log_ || is_logged) {
    invites_stamps_ = true;
    return;
  }
  log_->save(*table_, 0, now());
  for (const std::uint64_t sender : table_->senders())
    log_->save(*table_, sender, now());
  commits_->tie_log();
  if (!invites_stamps_) add_receipt(*commits_, {});
}

nanos publish_inlet::advance() {
  if (commits_ == nullptr) return nanos::max();
  if (table_) return has_feeds_ ? nanos::max() : advance_feeds();
  if (setup_.place.id == 0) return nanos::max();
  if (stamps_at_ == nanos::max()) {
    stamps_at_ = now() + announce_group_for;
    group_ = publish_group(setup_.place.id);
    ignored_.move_to(group_);
    subscribe(filters_);
  }
  if (now() < stamps_at_) return stamps_at_;
  subscribe({});
  stamps_at_ = nanos::max();
  begin_stamps(std::make_shared<sender_table>(true, now()), false);
  subscribe(filters_);
  return now(); // for the feeds
}

nanos publish_inlet::advance_feeds() {
  if (feeds_at_ == nanos::max()) {
    feeds_at_ = now() + announce_group_for;
    subscribe(filters_);
  }
  if (now() < feeds_at_ && !feeds_.empty()) return feeds_at_;
  feeds_at_ = nanos::max();
  has_feeds_ = true;
  subscribe(filters_);
  turns_.soon(); // a handover may have waited
  return nanos::max();
}

void publish_inlet::subscribe(const std::set<std::string>& filters) {
  // First, so that no sender sees the subjects without it.
  if (invites_stamps() && !filters.empty()) {
    const std::string probe = publish_probe_subject(group_);
    probes_.set_private({probe, setup_.config.no_ack ? no_ack_subject(probe) : probe});
  }
  const bool takes_feeds = has_feeds(); // they invite stamps, so they wait for the table too
  if (filters.empty()) feeds_.close();
  else if (takes_feeds) feeds_.set(group_, filters, import_feeds::mode::taking);
  else if (has_feeds_ || feeds_at_ != nanos::max())
    feeds_.set(group_, filters, import_feeds::mode::announcing);
  subjects_.set_imports(!takes_feeds);
  subjects_.set(filters);
  answered_.set(table_ || setup_.config.no_ack ? std::set<std::string>() : filters);
  if (filters.empty()) probes_.set({});
  if (stamps_at_ != nanos::max()) ignored_.set_without_imports(filters);
}

void publish_inlet::set_subjects(const std::vector<std::string>& subjects) {
  if (setup_.awaits_catalog && setup_.place.id == 0) return;
  const bool is_adopted = std::exchange(setup_.awaits_catalog, false) && !table_;
  if (is_adopted) {
    group_ = publish_group(setup_.place.id);
    begin_stamps(std::make_shared<sender_table>(true, now()), false);
    has_feeds_ = true;
  }
  if (subjects.empty() && has_feeds_ && !filters_.empty()) feeds_.end(group_, filters_);
  std::set<std::string> ended = std::exchange(filters_, {subjects.begin(), subjects.end()});
  subscribe(filters_);
  if (is_adopted) bus_.shard().send_interest(); // ahead of the restore's answer
  std::erase_if(ended, [this](const std::string& one) { return filters_.contains(one); });
  if (table_ || stamps_at_ != nanos::max())
    announce_group_end(bus_.shard(), group_, ended, filters_.empty());
}

void publish_inlet::close() {
  pause();
  subscribe({});
  is_paused_ = false;
}

void publish_inlet::pause() {
  is_paused_ = true;
  asked_.clear();
  seal();
  ignored_.set({});
  if (commits_ != nullptr && table_) table_->drop_unfinished();
  commits_ = nullptr;
  log_.reset();
  stamps_at_ = feeds_at_ = nanos::max();
}

// Messages.

void publish_inlet::take_imported(const routing::message& m, const publish_stamp& stamp) {
  on_imported_(m, stamp);
  if (stamp.number == 0 || routes_.contains(stamp.sender)) return;
  if (table_->knows(stamp.sender) || asked_.contains(stamp.sender))
    routes_.emplace(stamp.sender, feeds_.route());
}

void publish_inlet::forget_route(std::uint64_t sender) {
  if (!routes_.empty() && !table_->knows(sender)) routes_.erase(sender);
}

void publish_inlet::seal(bool records) {
  if (!table_ || commits_ == nullptr) return;
  for (const std::uint64_t sender : table_->take_evicted()) {
    if (log_) log_->forget(sender);
    forget_route(sender);
  }
  for (const std::uint64_t sender : table_->take_changed()) {
    add_receipt(*commits_, {sender, table_->seal(sender)});
    if (log_ && records) log_->save(*table_, sender, now());
  }
  if (asked_.empty()) return;
  for (const auto& [sender, probe] : std::exchange(asked_, {})) {
    send(sender, table_->answer_probe(probe, leadership_, now()));
    forget_route(sender);
  }
  seal(); // a sender on this reactor has published its answers, perhaps to this stream
}

void publish_inlet::send_receipt(std::string_view body, std::string_view refusal) {
  due_receipt due{};
  std::memcpy(&due, body.data(), sizeof due);
  if (due.sender != 0) return send(due.sender, table_->release(due.sender, due.through, refusal));
  if (!refusal.empty()) return;
  invites_stamps_ = true;
  if (commits_ == nullptr) return;
  subscribe(filters_);
  bus_.shard().send_interest(); // ahead of the answer to the stream's creation
  turns_.soon();                // a handover may have waited
}

void publish_inlet::send(std::uint64_t sender, std::vector<publish_receipt> receipts) {
  if (const auto at = routes_.find(sender); at != routes_.end()) {
    const import_route route = at->second;
    const routing::account_ptr exporter = route.exporter.lock();
    for (publish_receipt& one : receipts) {
      one.group = route.group;
      if (exporter)
        bus_.send_private(receipt_subject(route.sender), encode_fields(one, receipt_level),
                          exporter.get());
    }
    return;
  }
  for (publish_receipt& one : receipts) {
    one.group = group_;
    one.ack_start = ack_start_;
    bus_.send_private(receipt_subject(sender), encode_fields(one, receipt_level));
  }
}

// A move across a leaf connection.

bool publish_inlet::take_over(const publish_stamp& stamp) {
  if (!accept(stamp)) return false;
  table_->finish(stamp);
  return true;
}

void publish_inlet::confirm_taken_over() {
  for (const std::uint64_t sender : table_->take_changed())
    send(sender, table_->release_all(sender));
}

void publish_inlet::announce_move() {
  announce_group_end(bus_.shard(), group_, filters_, true);
  if (has_feeds_) feeds_.end(group_, filters_);
  for (const std::uint64_t sender : table_->senders()) {
    std::vector<publish_receipt> last = table_->release_all(sender);
    last.back().has_moved = true;
    send(sender, std::move(last));
  }
}

} // namespace troupe::jetstream

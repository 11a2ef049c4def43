#include "actors/jetstream/consumer/consumer_set.hpp"

#include <algorithm>
#include <utility>

#include "protocol/jetstream/consumer_rules.hpp"
#include "protocol/jetstream/own_consumers.hpp"
#include "protocol/release.hpp"

namespace troupe::jetstream {
namespace {

/// Pending messages that go with a removal of more messages are not reported as terminated.
constexpr std::uint64_t most_advised_removals = 1024;
constexpr std::size_t consumers_per_step = 4;
constexpr std::size_t generated_name_bytes = 8;

} // namespace

consumer_set::consumer_set(stream_core& stream, storage::consumer_log* log,
                           consumer_settings settings, stream_port& port,
                           consumer_listener& listener)
    : stream_(stream), log_(log), listener_(listener),
      host_{std::move(settings),
            stream.store(),
            stream.clock(),
            port,
            [this](stream_seq seq) { release(seq); },
            stream.store().totals().last} {
  host_.is_work_queue = stream.config().retention == retention_policy::workqueue;
  host_.stores = [this](std::string_view subject) {
    return stores_subject(stream_.config(), subject);
  };
  host_.exclusions = job_exclusions(log);
  host_.moves.last_redriven = host_.committed;
  host_.sweep = [this] { sweep(); };
  host_.is_replicated = [this](const consumer_config& config) {
    return replicas_of(config, stream_.config()) > 1;
  };
  stream_.store().observe(this);
  stream_.set_interest([this](std::string_view subject) {
    return !offline_.empty() || by_filter_.any_of(subject, [](consumer_core*) { return true; });
  });
}

consumer_set::~consumer_set() {
  stream_.store().observe(nullptr);
  stream_.set_interest(nullptr);
}

consumer_core* consumer_set::find(std::string_view name) {
  const auto at = consumers_.find(name);
  return at == consumers_.end() ? nullptr : &at->second;
}

std::vector<storage::stored_consumer> consumer_set::stored(bool with_direct) const {
  std::vector<storage::stored_consumer> out;
  for (const auto& [name, one] : consumers_)
    if (with_direct || !one.config().direct) out.push_back(one.stored());
  for (const auto& [name, one] : offline_)
    out.push_back(one.stored);
  return out;
}

std::vector<const consumer_core*> consumer_set::colliding(const std::vector<std::string>& filters) {
  if (filters.empty()) return colliding({std::string(any_tail)});
  std::vector<const consumer_core*> found;
  const std::uint64_t end = by_filter_.steps() + max_subject_comparisons;
  for (const std::string& filter : filters) {
    by_filter_.for_colliding(filter, [&](const consumer_core* one) { found.push_back(one); });
    if (found.size() <= consumers_.size() && by_filter_.steps() < end) continue;
    found.clear();
    for (const auto& [name, one] : consumers_)
      found.push_back(&one);
    break;
  }
  return found;
}

std::vector<const consumer_core*> consumer_set::takers_of(std::string_view subject) {
  std::vector<const consumer_core*> found;
  by_filter_.any_of(subject, [&](const consumer_core* one) {
    found.push_back(one);
    return false;
  });
  return found;
}

std::string consumer_set::unused_name() {
  for (;;) {
    std::string name = host_.ids.next();
    name.erase(0, name.size() - generated_name_bytes);
    if (!consumers_.contains(name) && !offline_.contains(name)) return name;
  }
}

consumer_core& consumer_set::add(consumer_config&& config, const storage::stored_consumer& from,
                                 std::optional<storage::subject_filters> filters) {
  if (!filters) filters.emplace(config.filters());
  storage::consumer_log* log = from.number == storage::consumer_number{} ? nullptr : log_;
  consumer_core& added =
      consumers_
          .try_emplace(from.name, host_, log, std::move(config), std::move(*filters), from, now_)
          .first->second;
  if (added.config().direct) ++direct_;
  if (is_limitable(added.config())) ++limitable_;
  count_owner(added.config());
  by_filter_.add(added);
  listener_.on_added(added);
  return added;
}

void consumer_set::erase(consumer_core& consumer) {
  listener_.on_removed(consumer);
  by_filter_.remove(consumer);
  if (consumer.config().direct) --direct_;
  if (is_limitable(consumer.config())) --limitable_;
  uncount_owner(consumer.config());
  consumers_.erase(consumers_.find(consumer.name()));
}

void consumer_set::count_owner(const consumer_config& config) {
  if (is_owned_consumer(config)) ++owned_[std::string(consumer_owner(config))];
}

void consumer_set::uncount_owner(const consumer_config& config) {
  const auto owner = owned_.find(consumer_owner(config));
  if (owner != owned_.end() && --owner->second == 0) owned_.erase(owner);
}

std::size_t consumer_set::count_owned_by(std::string_view owner) const {
  const auto found = owned_.find(owner);
  return found != owned_.end() ? found->second : 0;
}

void consumer_set::load(const storage::stored_consumer& from) {
  remove(from.name); // damage to the log may have cost the removal of a predecessor
  result<consumer_config> config = read_consumer_config(from.config);
  if (config) add(std::move(*config), from);
  else offline_[from.name] = {from, unsupported_text(config.error().context)};
  if (const consumer_core* one = find(from.name); one != nullptr && !one->cursor().is_ready())
    unready_.push_back(from.name);
}

void consumer_set::restore(const std::string& name, const std::string& config,
                           std::int64_t created) {
  remove(name);
  stream_seq first = stream_.store().totals().first;
  if (const auto read = read_consumer_config(config))
    first = std::max(first, stream_seq{std::min(read->opt_start_seq, highest_start)});
  storage::stored_consumer from{{}, name, config, created, {}};
  from.state.delivered.stream = from.state.ack_floor.stream = first - 1;
  if (log_ != nullptr) {
    from.number = log_->create(name, config, created);
    log_->reset(from.number, from.state);
  }
  load(from);
}

void consumer_set::note_change(const consumer_core& consumer) {
  if (watcher_ != nullptr && consumer.config().is_durable()) watcher_->on_changed(consumer.name());
}

consumer_core& consumer_set::create(const std::string& name, consumer_config config,
                                    stream_seq first,
                                    std::optional<storage::subject_filters> filters) {
  storage::stored_consumer from;
  from.name = name;
  from.created = now_;
  from.state.delivered.stream = from.state.ack_floor.stream = first - 1;
  const bool lasts = !config.mem_storage || (host_.settings.logs_durables && config.is_durable());
  if (log_ != nullptr && (host_.settings.logs_all || (lasts && !config.direct))) {
    from.number = log_->create(name, to_json(config), now_);
    log_->reset(from.number, from.state);
  }
  consumer_core& added = add(std::move(config), from, std::move(filters));
  note_change(added);
  const consumer_config& its = added.config();
  if (!its.direct) added.events(now_).created();
  if (host_.settings.on_created) host_.settings.on_created(name);
  if (its.pause_until && now_ < its.pause_until->unix_ns())
    added.events(now_).paused(*its.pause_until);
  return added;
}

void consumer_set::update(consumer_core& consumer, consumer_config config) {
  if (config.filters() != consumer.config().filters()) sweep_subjects_of(consumer);
  by_filter_.remove(consumer);
  uncount_owner(consumer.config());
  count_owner(config);
  consumer.update(std::move(config), now_);
  by_filter_.add(consumer);
  note_change(consumer);
  listener_.on_updated(consumer);
}

void consumer_set::fit_to_stream() {
  for (auto& [name, consumer] : consumers_) {
    const std::int64_t replicas = fitting_replicas(consumer.config(), stream_.config());
    if (replicas == consumer.config().num_replicas) continue;
    consumer_config config = consumer.config();
    config.num_replicas = replicas;
    consumer.update(std::move(config), now_);
    note_change(consumer);
  }
}

void consumer_set::reset(consumer_core& consumer, stream_seq from) {
  if (from > consumer.ack_floor() + 1) sweep_subjects_of(consumer);
  consumer.reset(from);
}

bool consumer_set::remove(std::string_view name) {
  if (consumer_core* consumer = find(name)) {
    failures_.erase(consumer->name());
    host_.exclusions.forget(name);
    note_change(*consumer);
    consumer->on_deleted(now_);
    sweep_subjects_of(*consumer);
    erase(*consumer);
  } else if (const auto at = offline_.find(name); at != offline_.end()) {
    if (log_ != nullptr) log_->remove(at->second.stored.number);
    host_.activities.raise_fence(name, at->second.stored.state.delivered.stream);
    failures_.erase(at->first);
    host_.exclusions.forget(name);
    if (watcher_ != nullptr) watcher_->on_changed(at->first);
    offline_.erase(at);
    sweep();
  } else {
    return false;
  }
  return true;
}

bool consumer_set::count_failure(const consumer_core& consumer, std::string why,
                                 restart_budget::nanos now) {
  consumer_failures& its = failures_[consumer.name()];
  its.last_error = std::move(why);
  return its.restarts.spend(now);
}

void consumer_set::restart(consumer_core& consumer, std::string_view offline_reason) {
  const storage::stored_consumer state = consumer.stored();
  erase(consumer);
  if (offline_reason.empty()) load(state);
  else offline_[state.name] = {state, std::string(offline_reason)};
}

void consumer_set::end_requests(const status_line& why) {
  for (auto& [name, consumer] : consumers_)
    consumer.end_requests(why);
}

void consumer_set::save_positions() {
  for (auto& [name, consumer] : consumers_)
    consumer.save_position();
}

storage::step_result consumer_set::make_exact(consumer_core& consumer, stream_seq front) {
  const storage::step_result counting = consumer.cursor().prepare(items_per_step);
  if (!counting.is_done) return counting;
  const auto is_exact = [&] {
    return stream_.store().settled_before() >= front || !consumer.may_count_removed();
  };
  if (is_exact()) return {true};
  const std::optional<stream_seq> missing = stream_.store().settle(items_per_step).needs_read;
  return is_exact() ? storage::step_result{true} : storage::step_result{false, missing};
}

// Changes of the store.

void consumer_set::on_append(stream_seq seq, std::string_view subject) {
  if (!consumers_.empty()) by_filter_.on_append(seq, subject);
}

void consumer_set::on_remove(stream_seq seq, std::string_view subject) {
  if (consumers_.empty()) return;
  by_filter_.any_of(subject, [&](consumer_core* one) {
    one->on_remove(seq, subject, !purging_, now_);
    return false;
  });
}

void consumer_set::before_remove_before(stream_seq seq) {
  host_.exclusions.erase_before(seq);
  const storage::stream_store& store = stream_.store();
  if (consumers_.empty()) return;
  if (!purging_) {
    if (seq - store.marks().live <= most_advised_removals) return;
    stream_seq at = store.marks().live;
    for (std::uint64_t n = 0; n < most_advised_removals && at < seq; ++n)
      at = store.next_live(at + 1);
    if (at >= std::min(seq, store.marks().next)) return;
  }
  for (auto& [name, consumer] : consumers_)
    consumer.on_remove_before(seq, false, now_);
}

std::size_t consumer_set::tell_settled(std::string_view subject, const auto& tell) {
  if (consumers_.empty()) return 0;
  const stream_seq front = stream_.store().marks().live;
  std::size_t told = 0;
  by_filter_.any_of(subject, [&](consumer_core* one) {
    tell(*one);
    one->on_remove_before(front, true, now_);
    ++told;
    return false;
  });
  return told / consumers_per_step;
}

std::size_t consumer_set::on_settled(std::string_view subject, std::span<const stream_seq> gone) {
  return tell_settled(subject, [&](consumer_core& one) { one.on_settled(subject, gone); });
}

std::size_t consumer_set::on_settled_span(std::string_view subject,
                                          const storage::message_span& gone) {
  return tell_settled(subject, [&](consumer_core& one) { one.on_settled_span(gone); });
}

void consumer_set::on_emptied() {
  for (auto& [name, consumer] : consumers_) {
    consumer.on_emptied();
    consumer.on_remove_before(stream_.store().marks().live, true, now_);
  }
}

void consumer_set::on_purged(std::string_view filter) {
  for (auto& [name, consumer] : consumers_)
    consumer.on_purged(filter);
}

// Retention.

void consumer_set::release(stream_seq seq) {
  if (!remove_if_unneeded(seq)) released_.push_back(seq);
}

bool consumer_set::remove_if_unneeded(stream_seq seq) {
  const retention_policy retention = stream_.config().retention;
  if (retention == retention_policy::limits) return true;
  // The interest of an offline consumer is unknown.
  if (retention == retention_policy::interest && !offline_.empty()) return true;
  const auto message = stream_.store().read(seq);
  if (!message) return !would_wait(message);
  subject_ = message->subject;
  return by_filter_.needing(subject_, seq) != nullptr
         || !stream_.remove_acked(seq, subject_).needs_read;
}

void consumer_set::sweep(std::string_view filter) {
  if (stream_.config().retention != retention_policy::interest) return;
  sweep_filter_ = sweep_filter_.empty() || sweep_filter_ == filter ? filter : any_tail;
  sweep_end_ = stream_.store().marks().next;
}

void consumer_set::on_new_retention() {
  sweep();
  if (consumers_.empty() && stream_.awaits_resident_store()) retain();
}

void consumer_set::sweep_subjects_of(const consumer_core& consumer) {
  const std::vector<std::string>& filters = consumer.cursor().filters();
  sweep(filters.size() == 1 ? std::string_view{filters.front()} : any_tail);
}

request_step consumer_set::clean() {
  const storage::stream_store& store = stream_.store();
  storage::step_result counting{true};
  for (const std::uint64_t end = store.steps() + items_per_step;
       !unready_.empty() && counting.is_done && store.steps() < end;) {
    if (consumer_core* consumer = find(unready_.front()))
      counting = consumer->cursor().prepare(end - store.steps());
    if (counting.is_done) unready_.pop_front();
  }
  const request_step step = retain();
  if (step.what == request_step::outcome::needs_read || unready_.empty()) return step;
  return request_step::of({false, counting.needs_read});
}

request_step consumer_set::retain() {
  using outcome = request_step::outcome;
  std::size_t left = removals_per_step(consumers_.size());
  for (; !released_.empty(); released_.pop_front()) {
    if (--left == 0) return {outcome::again};
    if (!remove_if_unneeded(released_.front())) return {outcome::needs_read, released_.front()};
  }
  if (!sweep_ && sweep_filter_.empty()) return {};
  // The removal of an offline consumer begins a sweep of all messages.
  const bool may_remove =
      stream_.config().retention == retention_policy::interest && offline_.empty();
  if (may_remove && !consumers_.empty()) {
    if (!sweep_)
      sweep_.emplace(std::exchange(sweep_filter_, {}), sweep_end_, stream_.store(), by_filter_);
    const storage::step_result step = sweep_->advance(stream_, by_filter_, left);
    if (step.is_done) sweep_.reset();
    return request_step::of({step.is_done && sweep_filter_.empty(), step.needs_read});
  }
  sweep_.reset();
  sweep_filter_.clear();
  if (!may_remove) return {};
  stream_.store().remove_before(sweep_end_).value();
  stream_.note_removals();
  return {};
}

} // namespace troupe::jetstream

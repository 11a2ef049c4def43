#include "actors/jetstream/consumer/consumer_actor.hpp"

#include "actors/jetstream/stream/imported_service.hpp"
#include "actors/jetstream/stream/read_clock.hpp"
#include "actors/observe/dropped_acks.hpp"
#include "actors/observe/logger.hpp"
#include "actors/observe/removed_options.hpp"
#include "actors/observe/units.hpp"
#include "actors/session/client_hub.hpp"
#include "config/version.hpp"
#include "protocol/client/go_quote.hpp"
#include "protocol/jetstream/ack_subject.hpp"
#include "protocol/jetstream/own_consumers.hpp"

namespace troupe::jetstream {
namespace {

/// A worker sends under the id of its consumer, with its number in bits that no client id reaches.
constexpr unsigned worker_id_shift = 52;
static_assert((std::uint64_t{worker_pacing::most_workers} << worker_id_shift)
              < routing::remote_producer / 2);

constexpr std::chrono::milliseconds receiving_leader_poll{20};

ack_path path_of(const routing::producer_ref& sender, const consumer_tools& tools) {
  if (tools.bus.has_leaf_connections()) return ack_path::by_leaf;
  return sender.is_remote() || !tools.settings.domain.empty() ? ack_path::near : ack_path::closed;
}

} // namespace

consumer_actor::consumer_actor(caf::actor_config& cfg, const consumer_tools* tools,
                               consumer_core* core, client_id id)
    : pinned(cfg), tools_(*tools), core_(core), id_(id),
      subscriptions_(
          tools->bus, [this](const routing::message& m) { take(m); },
          tools->bus.present_consumer_queue(), this),
      alarm_(home(), [this] { wake(); }) {}

consumer_actor::behavior_type consumer_actor::make_behavior() {
  return {[this](const message_was_read&) {
    reads_.on_read();
    wake();
  }};
}

void consumer_actor::start() {
  add_producer(0);
  core_->wake_by([this] { wake(); });
  follow_config();
  wake();
}

void consumer_actor::subscribe() {
  const consumer_settings& s = tools_.settings;
  const std::string& name = core_->name();
  const std::string short_acks = ack_prefix(s.stream, name);
  const std::string long_acks = ack_prefix(s.domain, s.account_hash, s.stream, name);
  std::set<std::string> filters{"$JS.API.CONSUMER.MSG.NEXT." + s.stream + "." + name};
  // Both forms, since a client may answer a delivery from before a restart or a reload.
  if (core_->config().ack != ack_policy::none) filters.insert({short_acks + ">", long_acks + ">"});
  if (core_->config().flow_control || core_->sends_dead_letters())
    filters.insert({flow_control_prefix(short_acks) + "*", flow_control_prefix(long_acks) + "*"});
  const std::string_view queue = tools_.bus.present_consumer_queue();
  subscriptions_.regroup(queue, queue);
  subscriptions_.set(filters);
  if (queue == tools_.bus.consumer_queue()) return end_announcement();
  if (!announced_)
    announced_ = std::make_unique<bus_subscriptions>(
        tools_.bus, [](const routing::message&) {}, tools_.bus.consumer_queue(), this);
  announced_->set_without_imports(filters);
}

void consumer_actor::end_announcement() {
  if (const auto ended = std::move(announced_)) ended->set({});
}

void consumer_actor::give_back_acks(const std::function<void(const waiting_acks::ack&)>& take) {
  std::int64_t budget = INT64_MAX;
  waiting_acks_.take_some(budget, [&](const waiting_acks::ack& one) {
    if (!one.sent_at) take(one);
    return true;
  });
}

void consumer_actor::follow_config() {
  admitted_headers_.clear();
  subscribe();
  const consumer_config& config = core_->config();
  observe::report_removed_options(tools_.bus.account_name(), tools_.settings.stream, core_->name(),
                                  std::exchange(options_, options_in_force(config)),
                                  config.metadata);
  if (!config.is_push()) return;
  routing::shard_core& shard = tools_.bus.shard().core();
  shard.clear_notification(interest_watch_);
  interest_watch_ =
      shard.register_notification(config.deliver_subject, config.deliver_group, [this](bool there) {
        core_->set_bound(
            there || is_imported_service(tools_.bus.shard(), core_->config().deliver_subject),
            read_clock(core_->clock(), home()));
      });
}

void consumer_actor::stop() {
  if (!waiting_acks_.empty()) {
    observe::record_dropped_acks(tools_.bus.account_name(), tools_.settings.stream, core_->name(),
                                 waiting_acks_.size());
    report_dropped(waiting_acks_.size(), "at its end");
  }
  tools_.bus.shard().core().clear_notification(interest_watch_);
  for (std::size_t worker = 0; worker < workers_.size(); ++worker)
    tools_.hub.remove_internal_producer(producer_id(worker));
  subscriptions_.set({});
  end_announcement();
  alarm_.cancel();
  if (full_links_ != 0) home().stop_waiting(*this);
  std::exchange(core_, nullptr)->wake_by(nullptr);
  end_with(caf::exit_reason::user_shutdown);
}

void consumer_actor::release() {
  if (holds_ > 0 && --holds_ == 0) wake();
}

client_id consumer_actor::producer_id(std::size_t worker) const {
  return client_id{value(id_) | std::uint64_t{worker} << worker_id_shift};
}

void consumer_actor::add_producer(std::size_t worker) {
  tools_.hub.add_internal_producer(producer_id(worker), [this, worker](const pace_notice& notice) {
    if (workers_.on_notice(worker, notice, tools_.hub.policy().settings.max_pending, home().now()))
      wake();
    alarm_.not_after(workers_.deadline());
  });
}

/// The reply subject stands for the connection, whose id only the earlier server knew.
void consumer_actor::resume_pull(std::string_view reply, const pull_rest& rest) {
  core_->resume_pull(reply, rest, read_clock(core_->clock(), home()),
                     worker_of(std::hash<std::string_view>{}(reply)));
}

worker_ptr consumer_actor::worker_of(std::uint64_t connection) {
  const std::size_t known = workers_.size();
  worker_ptr worker = workers_.worker_of(connection, home().now());
  if (worker->number >= known) add_producer(worker->number);
  return worker;
}

std::string consumer_actor::fault_label() const {
  if (core_ == nullptr || failure_) return {};
  return std::string(tools_.bus.account_name()) + " > " + tools_.settings.stream + " > "
         + core_->name();
}

void consumer_actor::describe_load(observe::actor_facts& facts) {
  pinned::describe_load(facts);
  if (core_ == nullptr) return;
  facts.name = tools_.settings.stream + " > " + core_->name();
  facts.account = tools_.bus.account_name();
  facts.queued_msgs += core_->backlog();
}

void consumer_actor::fail(std::exception_ptr why) {
  failure_ = std::move(why);
  wake();
}

void consumer_actor::take(const routing::message& m) {
  try {
    on_message(m);
  } catch (const std::exception&) {
    fail(std::current_exception());
  }
}

void consumer_actor::wake() {
  if (core_ != nullptr && !is_scheduled) tools_.schedule(*this);
}

/// Returns whether the message's scope admits it.
/// One check on arrival is enough, since a consumer never passes to another user.
consumer_actor::scope_verdict consumer_actor::judge_scope(std::string_view headers) {
  if (headers.empty()) return scope_verdict::none;
  if (headers == admitted_headers_) return scope_verdict::admitted;
  const auto scope = request_scope::of(headers);
  if (!scope) return scope_verdict::none;
  if (!admits(*scope, core_->config())) return scope_verdict::refused;
  if (headers.size() <= max_admitted_header_bytes) admitted_headers_ = headers;
  return scope_verdict::admitted;
}

void consumer_actor::on_message(const routing::message& m) {
  const std::string_view body = m.payload.substr(m.headers().size());
  const std::int64_t now = read_clock(core_->clock(), home());
  const scope_verdict scope = judge_scope(m.headers());
  if (scope == scope_verdict::refused) {
    // Clients take any answer to an ack as its confirmation.
    const bool pulls =
        m.subject.starts_with("$JS.API.") || scoped_ack_body(body).starts_with("+NXT");
    if (pulls && !m.reply.empty())
      tools_.bus.post({std::string(m.reply), status_headers(pull_statuses::foreign_consumer)});
  } else if (m.subject.starts_with("$JS.ACK.")) {
    on_ack(m, scope == scope_verdict::admitted ? scoped_ack_body(body) : body, now);
  } else if (m.subject.starts_with("$JS.FC.")) {
    core_->on_flow_reply(m.subject, m.headers(), now, body);
  } else if (!check_required_api_level(m.headers(), config::jetstream_api_level)) {
    core_->on_pull(m.reply, body, now, worker_of(value(m.producer.id)));
  } else if (!m.reply.empty()) {
    tools_.bus.post({std::string(m.reply), status_headers(pull_statuses::required_api_level)});
  }
}

void consumer_actor::on_ack(const routing::message& m, std::string_view body, std::int64_t now) {
  const ack_path path = path_of(m.producer, tools_);
  const auto about = [&] {
    return stream_seq{parse_ack_subject(m.subject).value_or(ack_subject{}).stream_seq};
  };
  const bool is_behind = !waiting_acks_.empty() && waiting_acks_.has_one_for(about());
  const worker_ptr worker = body.starts_with("+NXT") ? worker_of(value(m.producer.id)) : nullptr;
  if (!is_behind && take_ack(m.subject, m.reply, body, path, worker, now)) return;
  wait_for_read(
      {std::string(m.subject), std::string(m.reply), std::string(body), about(), path, worker});
}

void consumer_actor::take_repeated_ack(const repeated_request& ack, std::int64_t sent_at) {
  const auto scope = request_scope::of(ack.headers());
  if (scope && !admits(*scope, core_->config())) return;
  const std::string_view body = scope ? scoped_ack_body(ack.body()) : ack.body();
  const stream_seq about{parse_ack_subject(ack.subject).value_or(ack_subject{}).stream_seq};
  try {
    const std::int64_t now = read_clock(core_->clock(), home());
    if (waiting_acks_.has_one_for(about)
        || core_->on_repeated_ack(ack.subject, body, sent_at, now) == ack_outcome::needs_read)
      wait_for_read({std::string(ack.subject), {}, std::string(body), about, {}, {}, sent_at});
  } catch (const std::exception&) {
    fail(std::current_exception());
  }
}

void consumer_actor::wait_for_read(waiting_acks::ack one) {
  const waiting_acks::verdict verdict = waiting_acks_.add(std::move(one));
  if (verdict == waiting_acks::verdict::waits) return wake();
  observe::record_dropped_acks(tools_.bus.account_name(), tools_.settings.stream, core_->name(), 1);
  if (verdict == waiting_acks::verdict::dropped_warn)
    report_dropped(waiting_acks_.refused(), "so far");
}

void consumer_actor::report_dropped(std::uint64_t acks, std::string_view when) const {
  log::warn("Consumer {} of stream {} has dropped {} acks {}: their messages had to be read from "
            "the disk first, and may be delivered again",
            go_quote(core_->name()), go_quote(tools_.settings.stream), acks, when);
}

void consumer_actor::report_letters(const letter_trouble& trouble) const {
  const auto report = [&](std::uint64_t count, const char* reason, const std::string& detail) {
    if (count == 0) return;
    observe::incident event;
    event.kind = observe::incident_kind::dead_letters;
    event.reason = reason;
    event.account = tools_.bus.account_name();
    event.stream = tools_.settings.stream;
    event.consumer = core_->name();
    event.detail = detail;
    event.count = count;
    observe::record_incident(std::move(event));
    if (trouble.is_worth_a_line)
      log::warn("Consumer {} of stream {}: dead letters {}: {}", go_quote(core_->name()),
                go_quote(tools_.settings.stream), reason, go_quote(detail));
  };
  if (trouble.failures > 0)
    report(trouble.failures, "wait",
           std::format("{} for {}: {}", observe::format_count(trouble.waiting, "letter"),
                       trouble.subject.substr(0, 200), trouble.cause));
  report(trouble.lost, "are lost", "their stream has removed them before another one had them");
}

bool consumer_actor::take_ack(std::string_view subject, std::string_view reply,
                              std::string_view body, ack_path path, const worker_ptr& worker,
                              std::int64_t now) {
  const ack_outcome outcome = core_->on_ack(subject, reply, body, now, path, worker);
  if (outcome == ack_outcome::confirm) tools_.confirm(reply);
  return outcome != ack_outcome::needs_read;
}

delivery_step consumer_actor::run(std::int64_t& budget, std::int64_t now) {
  const busy_scope busy(*this);
  if (failure_) std::rethrow_exception(failure_);
  workers_.on_time(home().now());
  const auto take = [&](const waiting_acks::ack& one) {
    if (!one.sent_at) return take_ack(one.subject, one.reply, one.body, one.path, one.worker, now);
    return core_->on_repeated_ack(one.subject, one.body, *one.sent_at, now)
           != ack_outcome::needs_read;
  };
  const delivery_step step = reads_.run([&] { return waiting_acks_.take_some(budget, take); },
                                        [&] { return deliver_slice(budget, now); });
  if (core_->sends_dead_letters()) report_letters(core_->take_letter_trouble(now));
  alarm_.not_after(workers_.deadline());
  alarm_.not_after(core_->next_deadline(now), now);
  return step;
}

delivery_step consumer_actor::deliver_slice(std::int64_t& budget, std::int64_t now) {
  if (holds_ > 0 || full_links_ != 0 || workers_.subscribers().pacing.waits()) return {};
  // Here the messages can wait for any time; the shard would give them up after seconds.
  if (const consumer_config& config = core_->config();
      config.is_push() && tools_.bus.shard().awaits_leader(config.deliver_subject)) {
    alarm_.not_after(home().now() + receiving_leader_poll);
    return {};
  }
  const delivery_step step = core_->deliver(*this, budget, now);
  workers_.end_slice(home().now());
  return step;
}

bool consumer_actor::send(const delivery& what) {
  paced_worker& to = what.worker != nullptr ? *what.worker : workers_.subscribers();
  const auto bytes = static_cast<std::int64_t>(what.to.size() + what.reply.size()
                                               + what.headers.size() + what.body.size());
  const haste hurry = workers_.on_delivery(to, bytes, home().now());
  count_messages(1, home().now());
  return tools_.bus.deliver(what, producer_id(to.number), hurry, *this);
}

void consumer_actor::pause_for_link(reactor_index target) {
  const std::uint64_t link = std::uint64_t{1} << target;
  if (core_ == nullptr || (full_links_ & link) != 0) return;
  full_links_ |= link;
  home().wait_for_link(target, *this);
}

void consumer_actor::link_opened(reactor_index target) {
  full_links_ &= ~(std::uint64_t{1} << target);
  wake();
}

} // namespace troupe::jetstream

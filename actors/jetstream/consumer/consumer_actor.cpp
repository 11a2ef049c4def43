#include "actors/jetstream/consumer/consumer_actor.hpp"

#include <bit>

#include "actors/jetstream/stream/imported_service.hpp"
#include "actors/observe/logger.hpp"
#include "actors/session/client_hub.hpp"
#include "config/version.hpp"
#include "protocol/client/go_quote.hpp"
#include "protocol/jetstream/ack_subject.hpp"

namespace troupe::jetstream {
namespace {

ack_path path_of(const routing::producer_ref& sender, const consumer_tools& tools) {
  if (tools.bus.has_leaf_connections()) return ack_path::by_leaf;
  return sender.is_remote() || !tools.settings.domain.empty() ? ack_path::near : ack_path::closed;
}

} // namespace

consumer_actor::consumer_actor(caf::actor_config& cfg, const consumer_tools* tools,
                               consumer_core* core, client_id id)
    : pinned(cfg), tools_(*tools), core_(core), id_(id),
      subscriptions_(tools->bus, [this](const routing::message& m) { on_message(m); }),
      alarm_(home(), [this] { wake(); }) {}

consumer_actor::behavior_type consumer_actor::make_behavior() {
  return {[this](const message_was_read&) {
    reading_ = false;
    wake();
  }};
}

void consumer_actor::start() {
  const consumer_settings& s = tools_.settings;
  const std::string& name = core_->name();
  const std::string short_acks = ack_prefix(s.stream, name);
  const std::string long_acks = ack_prefix(s.domain, s.account_hash, s.stream, name);
  std::set<std::string> filters{"$JS.API.CONSUMER.MSG.NEXT." + s.stream + "." + name};
  // Both forms, since a client may answer a delivery from before a restart or a reload.
  if (core_->config().ack != ack_policy::none) filters.insert({short_acks + ">", long_acks + ">"});
  if (core_->config().flow_control)
    filters.insert({flow_control_prefix(short_acks) + "*", flow_control_prefix(long_acks) + "*"});
  subscriptions_.set(filters);
  tools_.hub.add_internal_producer(id_, [this](const pace_notice& notice) { on_notice(notice); });
  core_->wake_by([this] { wake(); });
  watch_interest();
  wake();
}

void consumer_actor::watch_interest() {
  const consumer_config& config = core_->config();
  if (!config.is_push()) return;
  routing::shard_core& shard = tools_.bus.shard().core();
  shard.clear_notification(interest_watch_);
  interest_watch_ =
      shard.register_notification(config.deliver_subject, config.deliver_group, [this](bool there) {
        core_->set_bound(
            there || is_imported_service(tools_.bus.shard(), core_->config().deliver_subject),
            observe::wall_nanoseconds());
      });
}

void consumer_actor::stop() {
  if (!waiting_acks_.empty()) report_dropped(waiting_acks_.size(), "at its end");
  tools_.bus.shard().core().clear_notification(interest_watch_);
  tools_.hub.remove_internal_producer(id_);
  subscriptions_.set({});
  alarm_.cancel();
  if (full_links_ != 0) home().stop_waiting(*this);
  std::exchange(core_, nullptr)->wake_by(nullptr);
  end_with(caf::exit_reason::user_shutdown);
}

void consumer_actor::release() {
  if (holds_ > 0 && --holds_ == 0) wake();
}

void consumer_actor::on_notice(const pace_notice& notice) {
  // Its messages wait in the stream, so only a subscriber that keeps up is a reason to hurry.
  if (is_call_to_hurry(notice)) return;
  const bool waited = pacing_.waits();
  pacing_.on_notice(notice, tools_.hub.policy().settings.max_pending, home().now());
  alarm_.not_after(pacing_.deadline());
  if (waited && !pacing_.waits()) wake();
}

void consumer_actor::wake() {
  if (core_ != nullptr && !is_scheduled) tools_.schedule(*this);
}

void consumer_actor::on_message(const routing::message& m) {
  const std::string_view body = m.payload.substr(m.headers().size());
  const std::int64_t now = observe::wall_nanoseconds();
  if (m.subject.starts_with("$JS.ACK.")) {
    on_ack(m, body, now);
  } else if (m.subject.starts_with("$JS.FC.")) {
    core_->on_flow_reply(m.subject, m.headers(), now);
  } else if (!check_required_api_level(m.headers(), config::jetstream_api_level)) {
    core_->on_pull(m.reply, body, now);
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
  if (!is_behind && take_ack(m.subject, m.reply, body, path, now)) return;
  if (waiting_acks_.add(
          {std::string(m.subject), std::string(m.reply), std::string(body), about(), path}))
    wake();
  else if (std::has_single_bit(waiting_acks_.refused()))
    report_dropped(waiting_acks_.refused(), "so far");
}

void consumer_actor::report_dropped(std::uint64_t acks, std::string_view when) const {
  log::warn("Consumer {} of stream {} has dropped {} acks {}: their messages had to be read from "
            "the disk first, and may be delivered again",
            go_quote(core_->name()), go_quote(tools_.settings.stream), acks, when);
}

bool consumer_actor::take_ack(std::string_view subject, std::string_view reply,
                              std::string_view body, ack_path path, std::int64_t now) {
  const ack_outcome outcome = core_->on_ack(subject, reply, body, now, path);
  if (outcome == ack_outcome::confirm) tools_.confirm(reply);
  return outcome != ack_outcome::needs_read;
}

delivery_step consumer_actor::take_waiting_acks(std::int64_t& budget, std::int64_t now) {
  for (; !waiting_acks_.empty(); waiting_acks_.pop()) {
    if (budget <= 0) return {delivery_step::outcome::more};
    budget -= consumer_core::cost_of_message;
    const waiting_acks::ack& next = waiting_acks_.front();
    if (take_ack(next.subject, next.reply, next.body, next.path, now)) continue;
    return {delivery_step::outcome::needs_read, next.about};
  }
  return {};
}

delivery_step consumer_actor::run(std::int64_t& budget, std::int64_t now) {
  using enum delivery_step::outcome;
  const delivery_step of_acks = reading_ ? delivery_step{} : take_waiting_acks(budget, now);
  delivery_step step;
  if (pacing_.deadline() <= home().now()) pacing_.on_deadline(home().now());
  if (holds_ == 0 && !pacing_.waits() && full_links_ == 0 && !reading_ && of_acks.what != more) {
    step = core_->deliver(*this, budget, now);
    pacing_.on_read(std::exchange(watched_bytes_, 0), home().now());
  }
  if (of_acks.what != waits && step.what != damaged) {
    reads_for_ack_ = step.what != needs_read || !reads_for_ack_;
    if (reads_for_ack_) step = of_acks;
  }
  reading_ = reading_ || step.what == needs_read;
  alarm_.not_after(pacing_.deadline());
  alarm_.not_after(core_->next_deadline(now), now);
  return step;
}

bool consumer_actor::send(const delivery& what) {
  const haste hurry = pacing_.current();
  if (hurry != haste::none)
    watched_bytes_ += static_cast<std::int64_t>(what.to.size() + what.reply.size()
                                                + what.headers.size() + what.body.size());
  return tools_.bus.deliver(what, id_, hurry, *this);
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

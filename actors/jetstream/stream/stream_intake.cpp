#include "actors/jetstream/stream/stream_intake.hpp"

#include <algorithm>
#include <utility>

namespace troupe::jetstream {

stream_intake::stream_intake(stream_core& core, const stream_facts& facts,
                             const std::string& account)
    : core_(core), limits_(facts.batches), replies_(core.config().name, facts.domain),
      atomic_(core, replies_, *limits_, limits_->of(account)),
      fast_(core, replies_, *limits_, limits_->of(account)) {}

void stream_intake::publish(const published_message& m, std::int64_t now, held_answers& out) {
  if (backlog_.empty() && !core_.is_on_hold() && !awaits_room() && !take(m, now, out)) return;
  if (is_backlog_full()) return refuse(m, make_api_error(api_errc::stream_too_many_requests), out);
  backlog_.push(m);
  if (core_.is_on_hold()) left_from_hold_ = backlog_.size();
}

std::optional<stream_seq> stream_intake::take(const published_message& published, std::int64_t now,
                                              held_answers& out) {
  const std::optional<stream_seq> missing = stage(published, now, out);
  if (!missing && published.senders != nullptr) published.senders->finish(published.stamp);
  return missing;
}

std::optional<stream_seq> stream_intake::stage(const published_message& published, std::int64_t now,
                                               held_answers& out) {
  incoming_message m{message_origin::client, published.subject, published.headers, published.body};
  const reply_target reply{core_.config().no_ack ? std::string_view{} : published.reply, out,
                           published.answers_by(), &published.stamp};
  const auto answer_with = [&](const publish_result& how) -> std::optional<stream_seq> {
    if (how.what == publish_result::outcome::needs_read) return how.seq;
    replies_.acknowledge(reply, how, m.counter_value);
    return std::nullopt;
  };
  std::string imported;
  std::string_view control = published.reply;
  if (control.starts_with("_R_."))
    control = imported = imported_fast_batch_reply(published.headers);
  const bool is_fast = is_fast_batch_reply(control);
  if (!is_fast && m.said.batch.id.value_or("").empty())
    return answer_with(core_.accept(m, now, out));
  const objection found =
      is_fast ? fast_.publish(m, control, {published.reply, out, reply.senders, reply.stamp}, now)
              : atomic_.publish(m, reply, now);
  return found ? answer_with(*found) : std::nullopt;
}

publish_forecast stream_intake::forecast(const published_message& published, std::int64_t now) {
  if (core_.awaits_resident_store()) return {std::string(published.subject)};
  incoming_message m{message_origin::client, published.subject, published.headers, published.body};
  const objection found = core_.check(m, nullptr, now);
  if (found && found->why) return {.error = found->why->description};
  if (found && found->what == publish_result::outcome::duplicate)
    return {.error = "msgid is duplicate"};
  return {std::string(m.subject), !m.is_wanted};
}

void stream_intake::refuse(const published_message& m, const api_error& why, held_answers& out) {
  if (!core_.config().no_ack) replies_.refuse({m.reply, out, m.answers_by(), &m.stamp}, why);
  if (m.senders != nullptr) m.senders->finish(m.stamp);
}

void stream_intake::give_back_waiting(const std::function<void(const published_message&)>& take) {
  for (message_backlog all = std::exchange(backlog_, {}); !all.empty(); all.pop())
    if (all.front().senders == nullptr) take(all.front());
  left_from_hold_ = 0;
}

std::size_t stream_intake::refuse_waiting(const api_error& why, held_answers& out) {
  left_from_hold_ = 0;
  const std::size_t count = backlog_.size();
  for (message_backlog all = std::exchange(backlog_, {}); !all.empty(); all.pop())
    refuse(all.front(), why, out);
  return count;
}

std::int64_t stream_intake::next_due() const {
  if (!backlog_.empty()) return awaits_room() ? never : 0;
  return std::min({std::max(core_.next_due(), core_.clock().wall(core_paused_until_)),
                   atomic_.next_due(), fast_.next_due()});
}

blocking_work stream_intake::advance(std::int64_t now, held_answers& out) {
  blocking_work for_backlog = drain_backlog(now, out), for_core;
  if (backlog_.empty()) { // otherwise the next message of a batch may be waiting
    atomic_.expire(now, out);
    fast_.expire(now);
  }
  if (const std::int64_t steady = core_.clock().steady(now); steady >= core_paused_until_) {
    const std::uint64_t waits = core_.store().page_waits();
    const auto missing = core_.advance(now, out);
    if (core_reads_.is_hopeless(missing, steady, core_.store().page_waits() > waits))
      core_paused_until_ = steady + second_ns;
    else if (missing) for_core = load(*missing);
  }
  if (!for_backlog || !for_core) return for_backlog ? for_backlog : for_core;
  return [for_backlog, for_core] {
    for_backlog();
    for_core();
  };
}

blocking_work stream_intake::drain_backlog(std::int64_t now, held_answers& out) {
  for (step_budget budget; budget && !backlog_.empty() && !awaits_room(); backlog_.pop()) {
    const published_message m = backlog_.front();
    const std::uint64_t waits = core_.store().page_waits();
    const auto missing = take(m, now, out);
    if (backlog_reads_.is_hopeless(missing, core_.clock().steady(now),
                                   core_.store().page_waits() > waits))
      refuse(m, make_api_error(api_errc::stream_store_failed, "the disk cannot be read"), out);
    else if (missing) return load(*missing);
    budget.spend(1 + message_backlog::bytes_of(m) / 1024);
    if (left_from_hold_ > 0) --left_from_hold_;
  }
  return {};
}

blocking_work stream_intake::load(stream_seq missing) {
  if (missing == stream_seq{}) return {}; // a rollup goes on in the next step
  return [fetch = core_.store().prefetch(missing)] { static_cast<void>(fetch()); };
}

} // namespace troupe::jetstream

#include "actors/jetstream/stream/fast_batches.hpp"

#include <algorithm>
#include <utility>

namespace troupe::jetstream {

fast_batches::fast_batches(stream_core& core, publish_replies& replies, batch_limits& limits,
                           batch_usage& account)
    : core_(core), replies_(replies),
      open_(limits, {limits.node.open_fast, account.open_fast}, 1000, 50'000, core.clock()) {}

objection fast_batches::publish(incoming_message& m, std::string_view control,
                                const reply_target& reply, std::int64_t now) {
  using operation = fast_batch_reply::operation;
  if (objection found = core_.check_arrival(m)) return found;
  if (!core_.config().allow_batched)
    return publish_result::refusal(api_errc::batch_publish_disabled);
  const auto asked = parse_fast_batch_reply(control);
  if (!asked) return publish_result::refusal(api_errc::batch_publish_invalid_pattern);
  if (asked->id.size() > max_batch_id_bytes)
    return publish_result::refusal(api_errc::batch_publish_invalid_batch_id);

  // Their counts would confirm messages that a failed write has lost.
  if (std::exchange(generation_, core_.generation()) != core_.generation()) open_.clear();
  batch* of = open_.touch(asked->id, now);
  if (!of && (asked->seq != 1 || asked->what == operation::ping))
    return publish_result::refusal(api_errc::batch_publish_unknown_batch_id);
  if (!of) of = open(*asked, now);
  if (!of) return publish_result::refusal(api_errc::batch_publish_too_many_inflight);
  if (auto why = take_required_level(m)) {
    open_.close(asked->id);
    return publish_result{publish_result::outcome::refused, {}, std::move(why)};
  }

  const arrival a{*of, *asked, reply};
  if (asked->what == operation::ping) {
    on_ping(a);
  } else if (!reach(a, asked->seq) || asked->what == operation::end) {
    finish(a);
  } else {
    objection found = core_.check(m, &nothing_staged_, now);
    if (found && found->what == publish_result::outcome::needs_read) return found;
    if (asked->what == operation::start)
      reply.send(answer_kind::stored, fast_batch_ack(0, of->window));
    on_message(a, found ? *found : core_.append(m, now, reply.out));
  }
  return {};
}

fast_batches::batch* fast_batches::open(const fast_batch_reply& asked, std::int64_t now) {
  batch* fresh = open_.open(asked.id, now);
  if (!fresh) return nullptr;
  fresh->allows_gaps = asked.allows_gaps;
  fresh->max_window = asked.max_window;
  fresh->window = open_.size() > 1 ? 1 : std::min(shared_window, asked.max_window);
  return fresh;
}

std::vector<open_fast_batch> fast_batches::all() const {
  std::vector<open_fast_batch> out;
  open_.for_each([&out](const std::string& id, const batch& one) { out.push_back({id, one}); });
  return out;
}

void fast_batches::resume(const open_fast_batch& one, std::int64_t now) {
  const batch& state = one.state;
  if (one.id.size() > max_batch_id_bytes || state.window == 0 || state.window > state.max_window
      || state.acknowledged > state.received || open_.touch(one.id, now) != nullptr)
    return;
  generation_ = core_.generation();
  if (batch* fresh = open_.open(one.id, now)) *fresh = state;
}

/// Reports a gap before the sequence `next`. False if the gap ends the batch.
bool fast_batches::reach(const arrival& a, std::uint64_t next) {
  const std::uint64_t expected = a.of.received + 1;
  if (next == expected) return true;
  a.reply.send(answer_kind::plain, fast_batch_gap(expected, next));
  if (!a.of.allows_gaps || next < expected) return false;
  a.of.received = next - 1;
  return true;
}

/// A ping names the last message that was sent, and asks for the last ack again.
void fast_batches::on_ping(const arrival& a) {
  if (a.asked.seq > a.of.received) {
    if (!reach(a, a.asked.seq + 1)) return finish(a);
    if (acknowledge_window(a)) return;
  }
  a.reply.send(answer_kind::stored, fast_batch_ack(a.of.acknowledged, a.of.window));
}

void fast_batches::on_message(const arrival& a, const publish_result& how) {
  const bool is_duplicate = how.what == publish_result::outcome::duplicate;
  const bool ends =
      a.asked.what == fast_batch_reply::operation::commit || (how.why && !a.of.allows_gaps);
  if (!how.why || !ends) a.of.received = a.asked.seq;
  if (!how.why && !is_duplicate) a.of.stored = how.seq;
  if (is_duplicate || (!how.why && !ends)) acknowledge_window(a);
  if (ends && a.asked.seq == 1 && !a.of.allows_gaps) {
    replies_.commit(a.reply, how, a.asked.id, 1); // answered like a single message
    return open_.close(a.asked.id);
  }
  if (how.why) a.reply.send(answer_kind::plain, fast_batch_error(a.asked.seq, *how.why));
  if (ends) finish(a);
}

/// After a full window, sends an ack and moves the window towards the batch's share.
bool fast_batches::acknowledge_window(const arrival& a) {
  batch& b = a.of;
  const std::uint64_t waiting = b.received - b.acknowledged;
  if (waiting < b.window) return false;
  b.acknowledged = b.received - waiting % b.window;
  const auto share = std::clamp<std::uint64_t>(shared_window / open_.size(), 1, b.max_window);
  b.window = std::clamp(share, b.window / 2, b.window * 2);
  a.reply.send(answer_kind::stored, fast_batch_ack(b.acknowledged, b.window));
  return true;
}

void fast_batches::finish(const arrival& a) {
  replies_.commit(a.reply, {publish_result::outcome::stored, a.of.stored}, a.asked.id,
                  a.of.received);
  open_.close(a.asked.id);
}

void fast_batches::expire(std::int64_t now) {
  open_.expire(now, [](std::string_view, const batch&) {});
}

} // namespace troupe::jetstream

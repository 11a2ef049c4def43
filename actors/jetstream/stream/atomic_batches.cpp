#include "actors/jetstream/stream/atomic_batches.hpp"

#include <deque>
#include <utility>

#include "protocol/jetstream/value_text.hpp"

namespace troupe::jetstream {

namespace {

/// Such a message commits its batch without being part of it.
bool is_end_of_batch(const incoming_message& m) { return m.said.batch.commit == "eob"; }

std::int64_t bytes_to_stage(const incoming_message& m) {
  return std::ssize(m.subject) + std::ssize(m.headers) + std::ssize(m.body);
}

} // namespace

atomic_batches::atomic_batches(stream_core& core, publish_replies& replies, batch_limits& limits,
                               batch_usage& account)
    : core_(core), replies_(replies), limits_(limits),
      shared_bytes_{limits.node.staged_bytes, account.staged_bytes},
      open_(limits, {limits.node.open_atomic, account.open_atomic}, 50, 1000, core.clock()) {}

objection atomic_batches::publish(incoming_message& m, const reply_target& reply,
                                  std::int64_t now) {
  if (objection found = core_.check_arrival(m)) return found;
  if (!core_.config().allow_atomic)
    return publish_result::refusal(api_errc::atomic_publish_disabled);
  const std::string id{m.said.batch.id.value_or("")};
  if (id.size() > max_batch_id_bytes)
    return publish_result::refusal(api_errc::atomic_publish_invalid_batch_id);
  const auto seq = parse_exact_number(m.said.batch.sequence.value_or(""));
  if (!seq) return publish_result::refusal(api_errc::atomic_publish_missing_seq);

  batch* to = open_.touch(id, now);
  if (!to && *seq != 1)
    return check_count(m, *seq).value_or(
        publish_result::refusal(api_errc::atomic_publish_incomplete_batch));
  if (!to) to = open_.open(id, now);
  if (!to) return publish_result::refusal(api_errc::atomic_publish_too_many_inflight);

  objection found = admit(id, *to, m, *seq, now, reply.out);
  if (!found && !m.said.batch.commit) {
    to->messages.push_back({std::string(m.subject), std::string(m.headers), std::string(m.body)});
    to->bytes += bytes_to_stage(m);
    count_bytes(bytes_to_stage(m));
    reply.send(answer_kind::plain, {});
    return {};
  }
  if (!found) {
    publish_result last = commit(*to, m, now, reply.out);
    if (last.what == publish_result::outcome::needs_read) return last;
    replies_.commit(reply, last, id, is_end_of_batch(m) ? *seq - 1 : *seq);
  }
  count_bytes(-to->bytes);
  open_.close(id);
  return found;
}

/// An objection ends the batch.
objection atomic_batches::admit(const std::string& id, const batch& to, incoming_message& m,
                                std::uint64_t seq, std::int64_t now, held_answers& out) {
  const auto abandon = [&](std::string_view reason, publish_result why) {
    replies_.announce_abandoned(id, reason, now, out);
    return why;
  };
  if (m.said.batch.commit.value_or("1") != "1" && !is_end_of_batch(m))
    return publish_result::refusal(api_errc::atomic_publish_invalid_batch_commit);
  if (auto why = take_required_level(m))
    return abandon("unsupported", {publish_result::outcome::refused, {}, std::move(why)});
  if (seq != to.messages.size() + 1 || (seq == 1 && is_end_of_batch(m)))
    return abandon("incomplete",
                   publish_result::refusal(api_errc::atomic_publish_incomplete_batch));
  if (objection found = check_count(m, seq)) return abandon("large", std::move(*found));
  if (staged_bytes_ + bytes_to_stage(m) > max_stream_bytes
      || !shared_bytes_.fits(bytes_to_stage(m), limits_.node_bytes))
    return abandon("large",
                   publish_result::refusal(api_errc::atomic_publish_too_large_batch,
                                           "open batches may hold 128 MiB per stream and 1 GiB per "
                                           "server, or an eighth of its memory"));
  return {};
}

objection atomic_batches::check_count(const incoming_message& m, std::uint64_t seq) const {
  const std::uint64_t most = limits_.messages > 0 ? limit_of(limits_.messages) : 1000;
  if (seq - (is_end_of_batch(m) ? 1 : 0) <= most) return {};
  return publish_result::refusal(api_errc::atomic_publish_too_large_batch, std::to_string(most));
}

publish_result atomic_batches::commit(const batch& staged, const incoming_message& last,
                                      std::int64_t now, held_answers& out) {
  std::deque<incoming_message> all;
  for (const batch::message& m : staged.messages)
    all.emplace_back(message_origin::client, m.subject, m.headers, m.body);
  if (!is_end_of_batch(last))
    all.emplace_back(message_origin::client, last.subject, last.headers, last.body);

  batch_prefix passed;
  for (incoming_message& m : all) {
    if (!m.said.expected_last_msg_id.empty())
      return publish_result::refusal(api_errc::atomic_publish_unsupported_header_batch,
                                     "Nats-Expected-Last-Msg-Id");
    if (objection found = core_.check(m, &passed, now)) {
      if (found->what != publish_result::outcome::duplicate) return std::move(*found);
      return publish_result::refusal(api_errc::atomic_publish_contains_duplicate_message);
    }
    passed.add(m, core_.store());
  }
  if (is_end_of_batch(last)) {
    all.back().set_headers(add_header(all.back().headers, "Nats-Batch-Commit", "1"));
    if (all.back().headers.size() > max_field_bytes)
      return publish_result::refusal(api_errc::stream_header_exceeds_maximum);
  }
  publish_result how;
  for (const incoming_message& m : all)
    how = core_.append(m, now, out);
  return how;
}

void atomic_batches::expire(std::int64_t now, held_answers& out) {
  open_.expire(now, [&](std::string_view id, const batch& idle) {
    count_bytes(-idle.bytes);
    replies_.announce_abandoned(id, "timeout", now, out);
  });
}

staged_batches atomic_batches::take_all() {
  staged_batches all = open_.take_all();
  count_bytes(-staged_bytes_);
  return all;
}

void atomic_batches::resume(staged_batches all, std::int64_t now) {
  for (auto at = all.begin(); at != all.end(); at = all.erase(at)) {
    auto& [id, one] = *at;
    if (id.size() > max_batch_id_bytes || staged_bytes_ + one.bytes > max_stream_bytes
        || open_.touch(id, now) != nullptr)
      continue;
    batch* fresh =
        shared_bytes_.fits(one.bytes, limits_.node_bytes) ? open_.open(id, now) : nullptr;
    if (fresh == nullptr) continue;
    count_bytes(one.bytes);
    *fresh = std::move(one);
  }
}

void atomic_batches::count_bytes(std::int64_t more) {
  staged_bytes_ += more;
  shared_bytes_.add(more);
}

} // namespace troupe::jetstream

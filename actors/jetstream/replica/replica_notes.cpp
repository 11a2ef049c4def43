#include "actors/jetstream/replica/replica_notes.hpp"

#include <algorithm>

#include "protocol/codec/field_codec.hpp"
#include "protocol/line_word.hpp"

namespace troupe::storage::format {

void fields(auto& io, store_digest& x) { io(x.first, x.last, x.messages, x.bytes, x.last_time); }

} // namespace troupe::storage::format

namespace troupe::jetstream {

template <int Index>
void fields(auto& /*io*/, unused_note<Index>& /*x*/) {}
void fields(auto& io, step_down_note& x) { io(x.term); }
void fields(auto& io, pull_rest& x) {
  priority_request& p = x.left.priority;
  io(x.left.expires, x.left.batch, x.left.max_bytes, x.left.no_wait, x.left.idle_heartbeat);
  io(p.group, p.min_pending, p.min_ack_pending, p.id, p.priority, x.was_served);
}
void fields(auto& io, pull_inbox& x) {
  io(x.consumer, x.mark.created, x.mark.resets, x.mark.deliveries, x.pulls, x.batch, x.max_bytes);
}
void fields(auto& io, pulls_note& x) {
  io(x.is_complete, x.replies);
  io.since(2, x.term, x.inboxes, x.is_last);
}
void fields(auto& io, head_request& x) {
  io(x.transfer);
  io.since(2, x.note, x.offset);
}
void fields(auto& io, note_piece& x) { io(x.note, x.total, x.offset, x.bytes); }
void fields(auto& io, head_note& x) {
  std::uint8_t unused_list = 0; // its size
  io(x.transfer, x.at, x.members, x.last, x.log_end, x.snapshot, unused_list);
}
void fields(auto& io, slice_request& x) {
  io(x.transfer, x.at, x.from, x.theirs, x.last, x.mebibytes);
}
void fields(auto& io, slice_note& x) { io(x.transfer, x.from, x.next, x.log_end, x.bytes); }
void fields(auto& io, patch_request& x) {
  io(x.search, x.from, x.end, x.wants_messages, x.after, x.is_last_resort);
}
void fields(auto& io, patch_note& x) {
  io(x.search, x.from, x.next, x.term, x.log_end, x.is_lacking, x.is_whole, x.bytes);
}
void fields(auto& io, cold_request& x) { io(x.piece, x.after, x.lists); }
void fields(auto& io, cold_list& x) { io(x.id, x.bytes); }
void fields(auto& io, cold_note& x) { io(x.search, x.term, x.piece, x.lists); }
void fields(auto& io, relayed_message& x) {
  io(x.subject, x.reply, x.payload, x.header_bytes, x.is_for_consumer);
  io.since(2, x.stamp);
}
void fields(auto& io, fast_batch_state& x) {
  io(x.allows_gaps, x.window, x.max_window, x.received, x.acknowledged, x.stored);
}
void fields(auto& io, open_fast_batch& x) { io(x.id, x.state); }
void fields(auto& io, staged_batch::message& x) { io(x.subject, x.headers, x.body); }
void fields(auto& io, relayed_batch& x) { io(x.id, x.messages); }
void fields(auto& io, relayed_batches& x) { io(x.last, x.open, x.log_end); }
void fields(auto& io, relay_note& x) {
  io(x.term, x.number, x.is_last, x.messages, x.batches);
  io.since(2, x.atomic);
}
void fields(auto& io, commit_request& x) { io(x.number); }
void fields(auto& io, commit_note& x) { io(x.number, x.committed, x.upper); }
void fields(auto& io, replica_checkpoint& x) {
  io(x.marks.messages, x.marks.consumers, x.compares_after);
}

std::string encode_note(const replica_note& note, level_number level) {
  return encode_fields(note, level);
}

std::optional<replica_note> decode_note(std::string_view bytes) {
  auto note = decode_fields<replica_note>(bytes);
  const head_note* head = note ? std::get_if<head_note>(&*note) : nullptr;
  if (head != nullptr && !is_sorted(head->members)) return std::nullopt;
  const auto is_message = [](const relayed_message& m) {
    return !m.subject.empty() && is_line_word(m.subject) && is_line_word(m.reply)
           && m.header_bytes <= m.payload.size() && (m.stamp.number == 0 || m.stamp.is_valid());
  };
  const relay_note* relay = note ? std::get_if<relay_note>(&*note) : nullptr;
  if (relay != nullptr && !std::ranges::all_of(relay->messages, is_message)) return std::nullopt;
  if (relay == nullptr || !relay->atomic) return note;
  for (const relayed_batch& batch : relay->atomic->open)
    for (const staged_batch::message& m : batch.messages)
      if (m.subject.empty() || !is_line_word(m.subject)) return std::nullopt;
  return note;
}

std::string encode_checkpoint(const replica_checkpoint& state, level_number level) {
  auto out = field_writer::marked(level);
  out(state);
  if (state.digest) out(*state.digest);
  if (state.digest
      && (state.digest->cold_end != stream_seq{} || state.cold_mark != raft::log_index{}))
    out(state.digest->cold_end, state.digest->row_sum, state.cold_mark);
  return out.take();
}

replica_checkpoint decode_checkpoint(std::string_view bytes) {
  replica_checkpoint state;
  auto in = field_reader::marked(bytes);
  in(state);
  if (!in.is_done()) in(state.digest.emplace());
  if (in.is_ok() && !in.is_done())
    in(state.digest->cold_end, state.digest->row_sum, state.cold_mark);
  return in.is_done() ? state : replica_checkpoint{};
}

replica_checkpoint promised_by(const storage::checkpoint_record& record) {
  return record.is_receiving ? replica_checkpoint{} : decode_checkpoint(record.state);
}

} // namespace troupe::jetstream

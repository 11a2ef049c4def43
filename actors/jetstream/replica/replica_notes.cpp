#include "actors/jetstream/replica/replica_notes.hpp"

#include "actors/jetstream/replica/field_codec.hpp"

namespace troupe::jetstream {

void fields(auto& io, known_id& x) { io(x.id, x.seq, x.time); }
void fields(auto& io, pulls_note& x) { io(x.is_complete, x.replies); }
void fields(auto& io, head_request& x) { io(x.transfer); }
void fields(auto& io, head_note& x) {
  io(x.transfer, x.at, x.members, x.last, x.log_end, x.snapshot, x.ids);
}
void fields(auto& io, slice_request& x) { io(x.transfer, x.at, x.from, x.theirs, x.last); }
void fields(auto& io, slice_note& x) { io(x.transfer, x.from, x.next, x.log_end, x.bytes); }
void fields(auto& io, ids_request& x) { io(x.term, x.last, x.before); }
void fields(auto& io, ids_note& x) { io(x.request, x.page.begin, x.page.ids); }
void fields(auto& io, replica_checkpoint& x) {
  io(x.marks.messages, x.marks.consumers, x.compares_after);
}

std::string encode_note(const replica_note& note) { return encode_fields(note); }

std::optional<replica_note> decode_note(std::string_view bytes) {
  auto note = decode_fields<replica_note>(bytes);
  const head_note* head = note ? std::get_if<head_note>(&*note) : nullptr;
  if (head != nullptr && !is_sorted(head->members)) return std::nullopt;
  return note;
}

std::string encode_checkpoint(const replica_checkpoint& state) { return encode_fields(state); }

replica_checkpoint decode_checkpoint(std::string_view bytes) {
  return decode_fields<replica_checkpoint>(bytes).value_or(replica_checkpoint{});
}

} // namespace troupe::jetstream

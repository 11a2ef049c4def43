#include "actors/jetstream/replica/note_pieces.hpp"

#include <algorithm>
#include <utility>

namespace troupe::jetstream {

note_piece piece_sender::begin(raft::node_id to, std::uint64_t transfer, std::string note,
                               nanos now) {
  // The time tells it from the notes of this node's earlier senders.
  last_id_ = std::max(last_id_ + 1, static_cast<std::uint64_t>(now.count()));
  notes_[to] = {transfer, last_id_, std::move(note), now};
  return cut(to, 0);
}

std::optional<note_piece> piece_sender::next(raft::node_id to, const head_request& asked,
                                             nanos now) {
  const auto at = notes_.find(to);
  if (at == notes_.end() || at->second.transfer != asked.transfer) return std::nullopt;
  kept_note& note = at->second;
  if (note.has_left && asked.note != note.id) return std::nullopt;
  note.asked_at = now;
  // A new note for each repeated request would have a slow receiver begin again and again.
  return cut(to, asked.note == note.id && asked.offset < note.bytes.size() ? asked.offset : 0);
}

note_piece piece_sender::cut(raft::node_id to, std::uint64_t offset) {
  kept_note& note = notes_.at(to);
  note_piece out{note.id, note.bytes.size(), offset, note.bytes.substr(offset, piece_bytes)};
  if (offset + out.bytes.size() == out.total) note.has_left = true;
  return out;
}

void piece_sender::expire(nanos now) {
  std::erase_if(notes_, [now](const auto& one) { return now - one.second.asked_at >= timeout; });
}

bool piece_receiver::add(const note_piece& piece) {
  if (piece.offset == 0 && piece.note != id_) {
    id_ = piece.note;
    total_ = piece.total;
    bytes_.clear();
  }
  if (piece.note != id_ || piece.offset != bytes_.size() || piece.bytes.empty()
      || piece.bytes.size() > total_ - bytes_.size())
    return false;
  bytes_ += piece.bytes;
  return true;
}

std::optional<std::string> piece_receiver::take() {
  if (!has_begun() || bytes_.size() < total_) return std::nullopt;
  return std::exchange(*this, {}).bytes_;
}

} // namespace troupe::jetstream

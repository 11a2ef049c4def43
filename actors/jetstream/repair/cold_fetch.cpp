#include "actors/jetstream/repair/cold_fetch.hpp"

#include <algorithm>

#include "protocol/codec/field_codec.hpp"

namespace troupe::jetstream {

std::optional<std::pair<raft::node_id, cold_request>>
cold_fetch::take_request(const std::vector<raft::node_id>& peers, nanos now) {
  const std::optional<raft::node_id> peer = rotation_.take(peers, now);
  if (!peer) return std::nullopt;
  return {{*peer,
           {pieces_[*peer].request(id_), after_,
            missing_.value_or(std::vector<storage::cold_list_id>{})}}};
}

void cold_fetch::on_note(raft::node_id from, cold_note note) {
  if (note.search != id_ || needs_disk() || is_done()) return;
  if (!state) {
    if (!pieces_[from].add(note.piece)) return;
    if (const auto whole = pieces_[from].take()) {
      auto got = decode_fields<storage::cold_record>(*whole);
      if (!got || got->progress.mark < after_ || !is_cold_state(*got)) return;
      state = std::make_shared<storage::cold_record>(std::move(*got));
    }
    return rotation_.on_answer();
  }
  if (note.lists.empty()
      || !std::ranges::starts_with(*missing_, note.lists, {}, {}, &cold_list::id))
    return;
  rotation_.on_answer();
  missing_.reset();
  lists = std::move(note.lists);
  if (std::erase_if(lists, [](const cold_list& one) { return one.bytes.empty(); }) == 0) return;
  ++id_;
  state.reset();
  pieces_.clear();
}

void cold_fetch::set_missing(std::vector<storage::cold_list_id> missing) {
  missing.resize(std::min(missing.size(), cold_request::max_lists));
  missing_ = std::move(missing);
  lists.clear();
}

} // namespace troupe::jetstream

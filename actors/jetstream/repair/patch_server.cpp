#include "actors/jetstream/repair/patch_server.hpp"

#include <algorithm>
#include <ranges>
#include <utility>

#include "protocol/codec/field_codec.hpp"
#include "storage/index/index_file.hpp"
#include "storage/replica/id_effects.hpp"

namespace troupe::jetstream {
namespace {

bool will_follow_log(const patch_source& from) {
  return !from.awaits_transfer && from.hole <= storage::hole_kind::messages;
}

bool follows_log(const patch_source& from) { return !from.has_flaws && will_follow_log(from); }

/// The log brings it the messages from here on, so it must not say that it lacks them.
stream_seq end_of_answers(const patch_source& from, const patch_request& asked) {
  if (!asked.wants_messages || !will_follow_log(from)) return asked.end;
  const stream_seq cut = from.unknown.empty() ? stream_seq{} : end_of(from.unknown.back());
  return std::min(asked.end, std::max(from.store.totals().last + 1, cut));
}

bool may_answer_patch(const patch_source& from, const patch_request& asked) {
  if (asked.from == stream_seq{} || asked.from >= end_of_answers(from, asked)) return false;
  if (follows_log(from) && !from.is_consistent) return false;
  if (asked.wants_messages) return true;
  if (from.has_flaws) return false;
  // The asker would serve what is left of its consumers; this replica is to lead instead.
  return !follows_log(from) || (from.applied >= asked.after && !asked.is_last_resort);
}

} // namespace

std::function<std::vector<cold_list>()> read_cold_lists(const storage::stream_store& store,
                                                        const cold_request& asked) {
  std::vector<std::pair<storage::cold_list_id, storage::index_file_ptr>> wanted;
  for (const storage::cold_list_id& id : asked.lists | std::views::take(cold_request::max_lists)) {
    const storage::segment* const in = store.cold_segment(id.row);
    wanted.emplace_back(id, in != nullptr && in->file && in->salt == id.salt ? in->pages : nullptr);
  }
  return [wanted = std::move(wanted), files = store.files()] {
    std::vector<cold_list> lists;
    for (std::size_t size = 0; const auto& [id, pages] : wanted) {
      auto bytes = pages ? pages->bytes(files) : std::string();
      if (!bytes) break;
      size += bytes->size();
      lists.push_back({id, std::move(*bytes)});
      if (size >= piece_sender::piece_bytes) break;
    }
    return lists;
  };
}

void patch_server::send_cold_state(raft::node_id to, const cold_request& asked,
                                   const patch_source& from, held_notes::nanos now) {
  if (from.awaits_transfer || from.hole == storage::hole_kind::all
      || from.store.recovery().lacks_cold_log)
    return;
  auto piece = pieces_.next(to, asked.piece, now);
  if (!piece) {
    raft::log_index reach = storage::cold_reach_of(from.store);
    if (!from.has_flaws) reach = std::max(reach, from.applied);
    if (reach < asked.after) return;
    storage::cold_record state = from.store.cold_state();
    state.progress.mark = reach;
    piece = pieces_.begin(to, asked.piece.transfer, encode_fields(state), now);
  }
  answers_.hold(to, cold_note{asked.piece.transfer, from.term, std::move(*piece), {}}, from.applied,
                now);
}

std::optional<stream_seq> patch_server::answer(const patch_source& from, held_notes::nanos now) {
  using enum storage::patch_content;
  std::optional<stream_seq> missing;
  for (const auto& [peer, asked] : std::exchange(cold_requests_, {}))
    send_cold_state(peer, asked, from, now);
  for (const auto& [peer, asked] : std::exchange(requests_, {})) {
    if (!may_answer_patch(from, asked)) continue;
    const bool has_ids = !asked.wants_messages;
    stream_seq end = end_of_answers(from, asked);
    if (has_ids) end = storage::end_of_id_page(from.store, asked.from, end);
    auto patch = storage::read_patch(from.store, {asked.from, end - asked.from},
                                     asked.wants_messages ? messages : removals, from.unknown);
    if (!patch) continue;
    if (patch->slice.next == asked.from) {
      missing = patch->slice.needs_read;
      requests_[peer] = asked;
      continue;
    }
    if (has_ids && !patch->is_lacking)
      storage::put_id_page(patch->slice.bytes, from.store, asked.from, patch->slice.next);
    const bool is_whole = follows_log(from) && from.hole == storage::hole_kind::none;
    answers_.hold(peer,
                  patch_note{asked.search, asked.from, patch->slice.next, from.term, from.log_end,
                             patch->is_lacking, is_whole, std::move(patch->slice.bytes)},
                  from.applied, now);
  }
  return missing;
}

} // namespace troupe::jetstream

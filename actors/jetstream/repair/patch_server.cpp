#include "actors/jetstream/repair/patch_server.hpp"

#include <utility>

namespace troupe::jetstream {
namespace {

bool follows_log(const patch_source& from) {
  return !from.has_flaws && !from.awaits_transfer && from.hole <= storage::hole_kind::messages;
}

bool may_answer_patch(const patch_source& from, const patch_request& asked) {
  if (asked.from == stream_seq{} || asked.from >= asked.end) return false;
  if (follows_log(from) && !from.is_consistent) return false;
  if (asked.wants_messages) return !follows_log(from) || asked.from <= from.store.totals().last;
  if (from.has_flaws) return false;
  // The asker would serve what is left of its consumers; this replica is to lead instead.
  return !follows_log(from) || (from.applied >= asked.after && !asked.is_last_resort);
}

} // namespace

std::optional<stream_seq> patch_server::answer(const patch_source& from, held_notes::nanos now) {
  using enum storage::patch_content;
  std::optional<stream_seq> missing;
  for (const auto& [peer, asked] : std::exchange(requests_, {})) {
    if (!may_answer_patch(from, asked)) continue;
    auto patch = storage::read_patch(from.store, {asked.from, asked.end - asked.from},
                                     asked.wants_messages ? messages : removals, from.unknown);
    if (!patch) continue;
    if (patch->slice.next == asked.from) {
      missing = patch->slice.needs_read;
      requests_[peer] = asked;
      continue;
    }
    const bool is_whole = follows_log(from) && from.hole == storage::hole_kind::none;
    answers_.hold(peer,
                  patch_note{asked.search, asked.from, patch->slice.next, from.term, from.log_end,
                             patch->is_lacking, is_whole, std::move(patch->slice.bytes)},
                  from.applied, now);
  }
  return missing;
}

} // namespace troupe::jetstream

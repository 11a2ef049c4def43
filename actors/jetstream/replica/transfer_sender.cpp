#include "actors/jetstream/replica/transfer_sender.hpp"

#include <algorithm>
#include <cstddef>

#include "storage/replica/comparison.hpp"
#include "storage/replica/id_effects.hpp"

namespace troupe::jetstream {

replica_note transfer_sender::head_for(raft::node_id follower, const head_request& asked,
                                       const transfer_source& from, nanos now) {
  if (auto piece = pieces_.next(follower, asked, now)) return std::move(*piece);
  const stream_seq last = from.core.store().totals().last;
  head_note head{asked.transfer, from.at, from.members, last, from.log_end, from.files.snapshot()};
  if (head.snapshot.size() <= piece_sender::piece_bytes) return head;
  return pieces_.begin(follower, asked.transfer, encode_note(std::move(head), from.level), now);
}

result<std::optional<stream_seq>> transfer_sender::answer(const transfer_source& from, nanos now) {
  const stream_seq last = from.core.store().totals().last;
  std::optional<stream_seq> missing;
  for (auto at = requests_.begin(); at != requests_.end();) {
    const auto& [follower, request] = *at;
    if (const auto* head = std::get_if<head_request>(&request)) {
      answers_.hold(follower, head_for(follower, *head, from, now), from.at.index, now);
    } else if (const auto& asked = std::get<slice_request>(request);
               asked.at <= from.at.index && asked.from <= asked.last && asked.last <= last) {
      const std::size_t mebibytes = std::clamp(asked.mebibytes, 1U, slice_request::most_mebibytes);
      const stream_seq until =
          storage::end_of_id_page(from.core.store(), asked.from, asked.last + 1) - 1;
      auto slice = from.files.read_slice(asked.from, asked.theirs, until, mebibytes << 20);
      if (!slice) return slice.error();
      storage::put_id_page(slice->bytes, from.core.store(), asked.from, slice->next);
      if (auto ok = add_sample(from.core.store(), asked.from, asked.theirs, *slice); !ok)
        return ok.error();
      if (slice->needs_read) missing = slice->needs_read;
      if (slice->next <= asked.from) {
        ++at;
        continue;
      }
      answers_.hold(follower,
                    slice_note{asked.transfer, asked.from, slice->next, from.log_end,
                               std::move(slice->bytes)},
                    from.at.index, now);
    } // otherwise a leader that has opened its files again lacks a part; the follower asks again
    at = requests_.erase(at);
  }
  return missing;
}

} // namespace troupe::jetstream

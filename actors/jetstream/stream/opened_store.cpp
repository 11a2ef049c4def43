#include "actors/jetstream/stream/opened_store.hpp"

#include <algorithm>
#include <utility>

#include "actors/jetstream/stream/due_work.hpp"
#include "protocol/jetstream/publish_headers.hpp"

namespace troupe::jetstream {
namespace {

/// Tells the store the ids of its messages, and adds the ids that only the store has.
void merge_stored_ids(opened_store& opened) {
  storage::stream_ids& stored = opened.store->ids();
  std::vector<known_id>& ids = opened.ids;
  const auto hashed = stored.ledger().between({}, storage::format::max_sequence);
  for (const known_id& one : ids)
    stored.note(one.id, one.seq, one.time);
  const auto texts = std::ssize(ids);
  for (const storage::stored_id& one : hashed)
    if (!std::ranges::binary_search(ids.begin(), ids.begin() + texts, one.sequence, {},
                                    &known_id::seq))
      ids.push_back({storage::hashed_id(one.hash), one.sequence, one.time});
  std::ranges::inplace_merge(ids, ids.begin() + texts, {}, &known_id::seq);
  if (!ids.empty() && ids.back().seq == opened.store->totals().last) opened.last_id = ids.back().id;
}

} // namespace

result<opened_store> open_store(storage::file_system& files, storage::store_options options,
                                std::chrono::nanoseconds window, std::int64_t now,
                                clock_trust trust) {
  opened_store out;
  storage::message_visitor ids{
      now - window.count(), [&out](const storage::message_view& message) {
        const std::string_view id = read_publish_headers(message.headers).msg_id;
        if (!id.empty()) out.ids.push_back({std::string(id), message.sequence, message.time});
      }};
  if (options.kind == storage::medium::disk) out.trust = trust;
  if (out.trust < clock_trust::system && window.count() > 0) ids.look_back = window.count();
  auto store = storage::stream_store::open(files, std::move(options), ids);
  if (!store) return store.error();
  out.store = std::move(*store);
  if (window.count() > 0) merge_stored_ids(out);
  std::string buffer;
  const auto where = out.store->place_of(out.store->totals().last);
  const auto last = where ? where->read(buffer, storage::wait_mode::may_wait) : where.error();
  if (would_wait(last)) return last.error();
  if (last) out.last_id = read_publish_headers(last->headers).msg_id;
  return out;
}

} // namespace troupe::jetstream

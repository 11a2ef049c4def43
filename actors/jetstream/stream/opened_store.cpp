#include "actors/jetstream/stream/opened_store.hpp"

#include <utility>

#include "actors/jetstream/stream/due_work.hpp"
#include "protocol/jetstream/publish_headers.hpp"

namespace troupe::jetstream {

result<opened_store> open_store(storage::file_system& files, storage::store_options options,
                                std::chrono::nanoseconds window, std::int64_t now) {
  opened_store out;
  const storage::message_visitor ids{
      now - window.count(), [&out](const storage::message_view& message) {
        const std::string_view id = read_publish_headers(message.headers).msg_id;
        if (!id.empty()) out.ids.push_back({std::string(id), message.sequence, message.time});
      }};
  auto store = storage::stream_store::open(files, std::move(options), ids);
  if (!store) return store.error();
  out.store = std::move(*store);
  std::string buffer;
  const auto where = out.store->place_of(out.store->totals().last);
  const auto last = where ? where->read(buffer, storage::wait_mode::may_wait) : where.error();
  if (would_wait(last)) return last.error();
  if (last) out.last_id = read_publish_headers(last->headers).msg_id;
  return out;
}

} // namespace troupe::jetstream

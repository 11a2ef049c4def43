#include "actors/jetstream/stream/opened_store.hpp"

#include <utility>

#include "actors/jetstream/stream/due_work.hpp"
#include "protocol/jetstream/cold_rules.hpp"
#include "protocol/jetstream/publish_headers.hpp"
#include "protocol/mqtt/store_subjects.hpp"

namespace troupe::jetstream {
namespace {

/// The ids of the messages that an opening visits, in the order of their sequences.
struct visited_ids {
  void add(const storage::message_view& message) {
    const std::string_view id = read_publish_headers(message.headers).msg_id;
    if (id.empty()) return;
    all.push_back({message.sequence, message.time, storage::hash_of_id(id)});
    last_id = id;
    last = message.sequence;
  }

  id_queue all;
  std::string last_id;
  stream_seq last{}; // the message of `last_id`
};

/// Tells the store the ids of its messages, and fills the table with all that the store then has.
void fill_ids(opened_store& opened, visited_ids visited) {
  storage::stream_ids& stored = opened.store->ids();
  id_queue& own = visited.all;
  for (std::uint64_t at = own.first(); at < own.end(); ++at)
    stored.note(own[at]);
  const stream_seq last = opened.store->totals().last;
  stored.ledger().for_each({}, storage::format::max_sequence, [&](const storage::stored_id& one) {
    bool has_message = false;
    for (; !own.empty() && own[own.first()].sequence <= one.sequence; own.pop_front()) {
      has_message = own[own.first()].sequence == one.sequence;
      opened.ids.add(own[own.first()]);
    }
    if (!has_message) opened.ids.add(one);
    if (one.sequence == last) opened.last_id = storage::hashed_id(one.hash);
    return true;
  });
  if (visited.last == last) opened.last_id = std::move(visited.last_id);
}

} // namespace

void opened_store::append(std::string_view subject, std::string_view headers, std::string_view body,
                          std::int64_t time) {
  const stream_seq sequence = store->append(subject, headers, body, time);
  last_id = read_publish_headers(headers).msg_id;
  if (last_id.empty() || ids.window().count() <= 0) return;
  const storage::stored_id id{sequence, time, storage::hash_of_id(last_id)};
  store->ids().note(id);
  ids.add(id);
  store->ids().forget_through(ids.expired());
}

void opened_store::skip(std::uint64_t count, std::int64_t time) {
  store->skip(count, time);
  last_id.clear();
}

bool may_page(const stream_config& config) {
  if (config.allow_rollup_hdrs && uses_cold_storage(config)) return true; // an object store
  return config.storage == storage_type::file && config.retention == retention_policy::limits
         && config.max_msgs_per_subject <= 0 && !config.allow_rollup_hdrs && !config.allow_msg_ttl
         && config.subject_delete_marker_ttl.count() <= 0 && !config.allow_msg_schedules
         && config.name != mqtt::session_stream && config.name != mqtt::retained_stream;
}

result<opened_store> open_store(storage::file_system& files, storage::store_options options,
                                std::chrono::nanoseconds window, std::int64_t now,
                                clock_trust trust, std::function<void()> on_segment) {
  opened_store out;
  out.ids = dedupe_table(window);
  visited_ids visited;
  storage::message_visitor ids{now - window.count(),
                               [&](const storage::message_view& m) { visited.add(m); }};
  ids.on_segment = std::move(on_segment);
  if (options.kind == storage::medium::disk) out.trust = trust;
  if (out.trust < clock_trust::system && window.count() > 0) ids.look_back = window.count();
  auto store = storage::stream_store::open(files, std::move(options), ids);
  if (!store) return store.error();
  out.store = std::move(*store);
  if (window.count() > 0) fill_ids(out, std::move(visited));
  // A transfer brings the rows before the local messages, and no opening waits for the cold store.
  if (out.store->totals().last < out.store->cold_end()) return out;
  std::string buffer;
  const auto where = out.store->place_later(out.store->totals().last)();
  const auto last = where ? where->read(buffer, storage::wait_mode::may_wait) : where.error();
  if (would_wait(last)) return last.error();
  if (last) out.last_id = read_publish_headers(last->headers).msg_id;
  return out;
}

} // namespace troupe::jetstream

#include "actors/jetstream/cold/cold_upload.hpp"

#include <utility>

#include "actors/jetstream/stream/due_work.hpp"
#include "actors/jetstream/stream/publish_checks.hpp"
#include "actors/reactor/machine_port.hpp"
#include "protocol/jetstream/cold_rules.hpp"

namespace troupe::jetstream {
namespace {

result<storage::built_object> build_here(storage::stream_store& store, cold_upload upload) {
  storage::store_snapshot snapshot{store, upload.next(), cold_upload::snapshot_sizes};
  while (!upload.is_full()) {
    auto batch = snapshot.batch_from(upload.next());
    if (const auto added = batch ? upload.add(*batch) : batch.error(); !added) return added.error();
  }
  return upload.finish();
}

} // namespace

offload_rules offload_rules_of(const stream_config& config, const cold_setup& setup) {
  const cold_rules keys = cold_rules_of(config);
  return {.cold_after = keys.cold_after.transform(&std::chrono::nanoseconds::count),
          .local_bytes = keys.local_bytes,
          .duplicate_window = config.duplicate_window.count(),
          .max_age = config.max_age.count(),
          .max_bytes = limit_of(config.max_bytes),
          .max_msgs = limit_of(config.max_msgs),
          .object_bytes = setup.object_bytes,
          .hour = setup.hour.count()};
}

std::string share_obstacle(const cold_tools& tools, const std::string& account,
                           std::uint64_t uncounted_bytes) {
  const std::optional<std::int64_t> share = tools.share_of(account);
  if (!share)
    return "its account has no share of the cold store; add it to `cold_storage.accounts`";
  if (*share < 0 || std::cmp_less(tools.board.bytes_of(account) + uncounted_bytes, *share))
    return {};
  return "its account has used up its share of the cold store; remove messages, or raise the share "
         "in `cold_storage.accounts`";
}

storage::attempt<offload_view> view_local_messages(const storage::stream_store& store,
                                                   const offload_rules& rules, std::int64_t wall) {
  offload_view view{.wall = wall, .local_bytes = store.local_bytes()};
  const stream_seq oldest = store.next_live(store.cold_end());
  if (oldest >= store.coolable_end()) return {view};
  const auto message = store.read(oldest);
  if (would_wait(message)) return {view, oldest};
  view.oldest_time = message ? message->time : 0; // the upload reports the damage
  std::optional<stream_seq> missing;
  const auto bytes_until = [&](std::int64_t time) {
    const storage::attempt<std::uint64_t> bytes = store.local_bytes_until(time);
    if (bytes.needs_read) missing = bytes.needs_read;
    return bytes.known;
  };
  if (const auto aged = rules.aged_until(wall)) view.aged_bytes = bytes_until(*aged);
  if (rules.due(view).excess_bytes > 0)
    view.movable_bytes = bytes_until(wall - rules.duplicate_window);
  return {view, missing};
}

cold_upload::cold_upload(const cold_tools& tools, const cold_stream& stream,
                         const storage::stream_store& store, const offload_core::upload& due)
    : due_(due), end_(store.coolable_end()) {
  const auto before = store.cold_segments();
  begin(tools, stream,
        {.name = {},
         .number = store.last_cold_row() + 1,
         .first = store.next_live(store.cold_end()),
         .time_before = before.empty() ? 0 : before.back()->last_time},
        offload_rules_of(stream.config, tools.setup).limits());
}

cold_upload::cold_upload(const cold_tools& tools, const cold_stream& stream,
                         const storage::cold_row& old)
    : end_(old.end) {
  begin(tools, stream,
        {.name = {},
         .number = old.number,
         .first = old.first,
         .generation = old.generation + 1,
         .time_before = old.time_before},
        {.bytes = old.plain_bytes, .list_bytes = SIZE_MAX});
}

void cold_upload::begin(const cold_tools& tools, const cold_stream& stream, storage::cold_row row,
                        storage::object_limits limits) {
  constexpr std::size_t secret_bytes = 32;
  row.name = name_ = std::format("{}/{:020}-{:016x}.seg", cold_prefix_of(stream.id),
                                 value(row.first), random_seed());
  row.salt = random_seed() | 1;
  cluster_key_ = tools.claims.get().key;
  if (cluster_key_) row.secret = storage::random_bytes(secret_bytes);
  if (is_object_store(stream.config))
    limits.carried_prefix =
        "$O." + stream.config.name.substr(std::string_view("OBJ_").size()) + ".M.";
  next_ = row.first;
  builder_.emplace(std::move(row),
                   storage::cold_origin{stream.account, stream.config.name, to_json(stream.config)},
                   std::move(limits));
}

bool cold_upload::is_due(const storage::message_view& message) const {
  return !due_
         || (message.time <= due_->movable_until
             && (message.time <= due_->aged_until || builder_->bytes() < due_->excess_bytes));
}

result<void> cold_upload::add(storage::snapshot_batch& batch) {
  const auto how = batch.read([this](const storage::message_view& message) {
    if (message.sequence >= end_) return;
    if (is_due(message) && builder_->add(message)) last_ = message.sequence;
    else end_ = message.sequence;
  });
  next_ = batch.next();
  return is_full() ? result<void>{} : how;
}

result<storage::built_object> cold_upload::finish() {
  storage::object_builder builder = *std::exchange(builder_, std::nullopt);
  if (builder.empty()) return error{errc::not_found, "its messages are gone"};
  return builder.finish(due_ ? last_ + 1 : end_, cluster_key_.get());
}

result<void> offload_here(cold_tools& tools, const cold_stream& stream,
                          storage::stream_store& store, std::int64_t wall) {
  const offload_rules rules = offload_rules_of(stream.config, tools.setup);
  while (tools.claims.get().may_write && tools.board.is_store_up()
         && share_obstacle(tools, stream.account, store.cold_totals().bytes).empty()) {
    storage::attempt<offload_view> view;
    const auto look = [&] { return (view = view_local_messages(store, rules, wall)).needs_read; };
    if (auto ok = store.wait_for_reads(look); !ok) return ok;
    if (rules.backlog(view.known) < rules.least_upload()) break;
    const auto object = build_here(store, {tools, stream, store, rules.due(view.known)});
    if (!object && object.error().code != errc::not_found) return object.error();
    // An object without a row goes with the stream's prefix.
    if (!object || !tools.store->put(object->row.name, object->bytes)) break;
    result<std::optional<stream_seq>> stored = std::optional<stream_seq>{};
    const auto move_boundary = [&] {
      stored = store.store_cold(*object, store.erasures());
      return stored ? *stored : std::nullopt;
    };
    if (auto ok = store.wait_for_reads(move_boundary); !ok || !stored)
      return ok ? stored.error() : ok;
    if (auto ok = store.commit_here(); !ok) return ok;
  }
  return {};
}

} // namespace troupe::jetstream

// Entries: taken by a leader, applied by a follower.
#include "storage/replica/replica_files.hpp"

#include <utility>

#include "protocol/invariant.hpp"
#include "protocol/jetstream/publish_headers.hpp"
#include "storage/replica/entry_applier.hpp"
#include "storage/replica/entry_format.hpp"

namespace troupe::storage {

replica_files::replica_files(stream_store& store, consumer_log& log) : store_(store), log_(log) {}

replica_files::~replica_files() { store_.record(nullptr); }

file_marks replica_files::marks() const { return {store_.mark(), log_.mark()}; }

std::vector<stored_consumer> replica_files::entries() const { return log_.replayed().copy(); }

std::size_t replica_files::consumer_count() const {
  std::size_t count = 0;
  log_.visit_consumers([&](const stored_consumer&) { ++count; });
  return count;
}

bool replica_files::take_erasure() { return std::exchange(has_erasure_, false); }

// Leading.

void replica_files::lead() {
  if (std::exchange(is_leading_, true)) return;
  store_.record(&recorder_);
  log_.lead();
  // A new stream may begin at any sequence, and a follower need not know which.
  const store_state now = store_.totals();
  if (store_.mark() == raft::log_position{} && now.messages == 0 && now.last != stream_seq{})
    recorder_.on_remove_before(now.first, stream_seq{1});
}

void replica_files::follow() {
  invariant(recorder_.empty());
  store_.record(nullptr);
  is_leading_ = false;
}

void replica_files::note_id(std::string_view id, stream_seq sequence, std::int64_t time) {
  if (is_leading_) recorder_.on_id(id, sequence, time);
}

bool replica_files::has_message_changes() const { return !recorder_.empty(); }

bool replica_files::has_consumer_changes() const {
  return is_leading_ && log_.has_staged_changes();
}

std::string replica_files::take_entry(raft::log_position at) {
  invariant(is_leading_);
  if (const std::vector<stream_seq> erased = recorder_.take_erased(); !erased.empty()) {
    list_erasures(log_, erased, at.index);
    has_erasure_ = true;
  }
  std::string entry = recorder_.take();
  if (!entry.empty()) store_.set_mark(at);
  if (const std::string changes = log_.take_staged_changes(); !changes.empty()) {
    invariant(static_cast<bool>(log_.enter(at, changes)));
    format::put_consumers(entry, changes);
  }
  format::put_digest(entry, digest_of(store_));
  return entry;
}

// Following.

result<std::optional<stream_seq>>
replica_files::change_store(std::span<const planned_removal> removals,
                            const std::function<result<void>()>& change) {
  result<void> done;
  const auto missing = store_.with_pages_for(removals, [&] { done = change(); });
  if (!done) return done.error();
  return missing;
}

result<std::optional<stream_seq>> replica_files::apply(raft::log_position at,
                                                       std::string_view entry, bool compares,
                                                       const apply_listener& listener) {
  invariant(!is_leading_);
  const auto apply_all = [&] { return apply_whole(at, entry, compares, listener); };
  // The boundary moves in an entry of its own, which can therefore miss. Applying it again is free.
  if (entry.starts_with(static_cast<char>(format::effect_kind::cold))
      && cold_reach_of(store_) < at.index) {
    store_.set_paging(true);
    format::effect first;
    std::string_view rest = entry;
    const auto change = format::take_effect(rest, first) ? cold_change_of(first) : std::nullopt;
    if (change && std::holds_alternative<cold_stored>(*change))
      if (auto missing = store_.apply_cold(*change); !missing || *missing) return missing;
  }
  if (store_.is_paged() && store_.mark().index < at.index)
    return change_store(removals_of(entry), std::cref(apply_all));
  if (auto done = apply_all(); !done) return done.error();
  return std::optional<stream_seq>{};
}

result<void> replica_files::apply_whole(raft::log_position at, std::string_view entry,
                                        bool compares, const apply_listener& listener) {
  using format::effect_kind;
  const bool store_lacks_it = store_.mark().index < at.index;
  bool changes_store = false;
  std::string_view changes;
  format::effect effect;
  const message_view& fields = effect.message;
  for (;;) {
    if (auto done = format::take_effect(entry, effect); !done) return done;
    if (effect.kind == effect_kind::digest) break;
    if (effect.kind == effect_kind::consumers && changes.empty()) {
      changes = fields.body;
      continue;
    }
    changes_store = store_lacks_it;
    has_erasure_ = has_erasure_ || effect.kind == effect_kind::erase;
    const stream_seq erased = cold_erasure_of(effect).value_or(stream_seq{});
    has_erasure_ = has_erasure_ || erased != stream_seq{};
    if (effect.kind == effect_kind::cold && at.index <= cold_mark()) {
      // A peer's state has brought the change, but has left the bytes in a local segment.
      if (store_lacks_it && erased != stream_seq{}) invariant(!store_.erase_removed(erased));
    } else if (store_lacks_it || effect.kind == effect_kind::id) {
      if (auto done = apply_effect(store_, effect, listener); !done) return done;
    } else if (effect.kind == effect_kind::message && listener.on_id) {
      // A power cut may keep the removal of a segment's messages, and tear that segment.
      const std::string_view id = read_publish_headers(fields.headers).msg_id;
      if (!id.empty()) listener.on_id(id, fields.sequence, fields.time);
    }
  }
  if (!entry.empty()) return error{errc::malformed, "an entry goes on behind its digest"};
  if (has_consumers_ && !changes.empty() && log_.mark().index < at.index)
    if (auto done = log_.enter(at, changes); !done) return done;
  if (changes_store) set_store_mark(store_, at, effect.digest);
  if (!compares || cold_reach_of(store_) > at.index) return {};
  return compare_digest(store_, effect.digest);
}

std::optional<stream_seq> replica_files::declare_whole(raft::log_position at) {
  // A peer that was behind may have sent a message whose erasure the damage had covered too.
  if (unerased_.empty()) unerased_ = listed_erasures(log_.replayed());
  for (; !unerased_.empty(); unerased_.pop_back())
    if (const auto missing = store_.erase_removed(unerased_.back().sequence)) return missing;
  unerased_.shrink_to_fit();
  store_.set_mark(at);
  if (!std::exchange(has_consumers_, true)) invariant(static_cast<bool>(log_.enter(at, {})));
  return std::nullopt;
}

} // namespace troupe::storage

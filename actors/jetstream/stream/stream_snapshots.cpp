#include "actors/jetstream/stream/stream_snapshots.hpp"

#include <algorithm>
#include <string>
#include <utility>

#include "actors/jetstream/stream/due_work.hpp"
#include "actors/workers/work_lane.hpp"

namespace troupe::jetstream {
namespace {

/// All snapshots of a node together may keep so much beyond its limit.
constexpr std::int64_t kept_beyond_max_file = 64 << 20, kept_beyond_max_mem = 16 << 20;

} // namespace

void stream_snapshots::begin(const begin_snapshot& order, snapshot_head head,
                             storage::stream_store& store, commit_log& commits, on_head answer) {
  head.id = snapshot_id{++begun_};
  for (const storage::sequence_range& range : store.recovery().lost)
    head.lost += range.count;
  running& one = running_.try_emplace(head.id, store, order.from, space()).first->second;
  one.answer = std::move(answer);
  one.head = std::move(head);
  one.stopping = order.stopping;
  // A full disk must not prevent a backup. The consumer log takes its acks when there is room.
  held_answers& out = commits.is_log_full() ? commits.after_messages() : commits.after_consumers();
  out.add(answer_kind::snapshot_signal, {}, {}, std::to_string(begun_));
}

void stream_snapshots::on_signal(std::string_view body, bool is_committed) {
  const auto at = running_.find(snapshot_id{std::stoull(std::string(body))});
  if (at == running_.end()) return;
  if (!is_committed) return end(at->first);
  std::exchange(at->second.answer, nullptr)(std::move(at->second.head));
}

void stream_snapshots::refuse_unconfirmed() {
  for (auto at = running_.begin(); at != running_.end();)
    if (const auto one = at++; one->second.answer) end(one->first);
}

api_error stream_snapshots::refusal() const {
  if (setup_.group) return make_api_error(api_errc::cluster_not_avail);
  return make_api_error(api_errc::stream_snapshot,
                        "the stream is stopping, or cannot write its files");
}

snapshot_piece stream_snapshots::read(const read_snapshot& order) {
  const auto at = running_.find(order.id);
  if (at == running_.end()) return {error{errc::unavailable, "the stream has stopped"}};
  storage::store_snapshot& messages = at->second.messages;
  snapshot_piece out;
  if (order.has_failed && !messages.recover(order.from)) {
    out.failure = messages.failure().value_or(error{errc::io_failed, {}});
  } else if (messages.has_gaps()) {
    if (auto gaps = messages.next_gaps()) out.gaps = std::move(*gaps);
    else out.failure = gaps.error();
  } else {
    if (auto batch = messages.batch_from(order.from)) out.batch = std::move(*batch);
    else out.failure = batch.error();
  }
  if (out.failure && out.failure->code == errc::io_failed && setup_.store.on_read_failure)
    setup_.store.on_read_failure(
        {errc::io_failed,
         "a backup has failed: " + unreadable_text(order.from) + "; the log has the cause"});
  release_space(at->second);
  return out;
}

void stream_snapshots::end(snapshot_id id) {
  const auto entry = running_.extract(id);
  if (entry.empty()) return;
  running& one = entry.mapped();
  if (one.answer) one.answer({refusal()});
  one.messages.fail({});
  release_space(one);
}

void stream_snapshots::end_all() {
  while (!running_.empty())
    end(running_.begin()->first);
}

bool stream_snapshots::check(bool has_sound_files, const storage_meter& node) {
  bool is_due_again = false, is_stopping = false;
  for (auto& [id, one] : running_) {
    one.kept.set(one.messages.kept_bytes());
    if (!has_sound_files)
      one.messages.fail("the stream has closed its files after a change of leader or a disk error");
    else if (one.messages.kept_bytes() > 0 && is_space_needed(node))
      one.messages.fail("the server has no room to keep the messages that were removed meanwhile");
    release_space(one);
    is_stopping |= one.answer && *one.stopping;
    is_due_again |= one.answer || one.messages.kept_bytes() > 0;
  }
  if (is_stopping) refuse_unconfirmed();
  return is_due_again;
}

space_meter& stream_snapshots::space() const {
  return is_in_memory() ? *setup_.tools->memory_space : *setup_.tools->disk_space;
}

bool stream_snapshots::is_space_needed(const storage_meter& node) const {
  if (is_in_memory()) return !node.has_room(space().kept - kept_beyond_max_mem);
  return setup_.tools->reserve->is_full() || (node.volume && node.volume->is_short())
         || !node.has_room(space().kept - kept_beyond_max_file);
}

void stream_snapshots::release_space(running& one) {
  one.kept.set(one.messages.kept_bytes());
  auto files = one.messages.take_released();
  if (files.empty()) return;
  // If the lane is full, they are closed here.
  auto close = [system = setup_.files, files = std::move(files)]() mutable { files.clear(); };
  setup_.tools->readers->run({owner_of(setup_), std::move(close), {}});
}

} // namespace troupe::jetstream

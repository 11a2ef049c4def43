#include "storage/replica/erasure_list.hpp"

#include <utility>

namespace troupe::storage {
namespace {

/// A mark's count numbers the erasures, and its value is the index of the entry.
std::vector<metadata_mark> erasure_marks(const consumer_replay& consumers) {
  auto list = log_content(consumers.copy()).metadata.find_marks(metadata_kind::erased);
  return list ? std::move(list->marks) : std::vector<metadata_mark>();
}

} // namespace

void list_erasures(consumer_log& log, std::span<const stream_seq> erased, raft::log_index entry) {
  constexpr metadata_kind kind = metadata_kind::erased;
  metadata_marks list = stream_metadata::outline(log.replayed(), kind)
                            .find_marks(kind)
                            .value_or(metadata_marks{metadata_writer(kind)});
  std::uint64_t count = list.highest_count;
  const std::uint64_t total = count + erased.size();
  if (total / least_listed_erasures != count / least_listed_erasures)
    for (const metadata_mark& old : erasure_marks(log.replayed()))
      if (total - old.count >= least_listed_erasures) list.entry.erase(log, old.key);
  for (const stream_seq sequence : erased)
    list.entry.put(log, {sequence, static_cast<std::int64_t>(value(entry)), ++count});
}

std::vector<listed_erasure> listed_erasures(const consumer_replay& consumers) {
  const std::vector<metadata_mark> marks = erasure_marks(consumers);
  std::vector<listed_erasure> all;
  all.reserve(marks.size());
  for (const metadata_mark& one : marks)
    all.push_back({one.key, raft::log_index{static_cast<std::uint64_t>(one.value)}});
  return all;
}

} // namespace troupe::storage

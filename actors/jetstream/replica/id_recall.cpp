#include "actors/jetstream/replica/id_recall.hpp"

namespace troupe::jetstream {
namespace {

constexpr std::chrono::milliseconds recall_again_after{700};
constexpr std::size_t recalled_bytes_of_page = 256 * 1024;

} // namespace

std::optional<ids_request> id_recall::take_request(raft::term_number term, nanos now) {
  if (is_done()) return std::nullopt;
  // Another leader's table has other positions.
  if (term != request_.term) request_ = {term, request_.last};
  else if (now < ask_at_) return std::nullopt;
  ask_at_ = now + recall_again_after;
  return request_;
}

void id_recall::on_note(const ids_note& note, stream_core& core) {
  if (note.request != request_ || note.page.begin >= request_.before) return;
  for (const known_id& one : note.page.ids)
    if (one.seq <= request_.last) core.add_id(one.id, one.seq, one.time);
  request_.before = note.page.begin;
  ask_at_ = nanos::min();
}

ids_note answer_recall(const ids_request& request, const stream_core& core) {
  return {request, core.ids_without_message(request.last, request.before, recalled_bytes_of_page)};
}

} // namespace troupe::jetstream

#include "actors/jetstream/replica/id_recall.hpp"

namespace troupe::jetstream {
namespace {

constexpr std::chrono::milliseconds first_recall_patience{500}, last_recall_patience{16'000};
constexpr std::size_t recalled_bytes_of_page = 128 * 1024;

} // namespace

std::optional<ids_request> id_recall::take_request(raft::node_id peer, raft::term_number term,
                                                   nanos now) {
  if (is_done()) return std::nullopt;
  if (peer != peer_ || term != request_.term) {
    peer_ = peer;
    request_ = {term, request_.last}; // another table has other positions
    patience_ = first_recall_patience;
  } else if (now < ask_at_) {
    return std::nullopt;
  } else if (ask_at_ != nanos::min()) {
    // It stays doubled: on a slow link each repetition brings a copy that delays the next page.
    patience_ *= 2;
  }
  if (patience_ > last_recall_patience) {
    request_.before = 0;
    return std::nullopt;
  }
  ask_at_ = now + patience_;
  return request_;
}

void id_recall::on_note(raft::node_id from, const ids_note& note, stream_core& core) {
  if (from != peer_ || note.request != request_ || note.page.begin >= request_.before) return;
  for (const known_id& one : note.page.ids)
    if (one.seq <= request_.last) core.add_older_id(one);
  request_.before = note.page.begin;
  ask_at_ = nanos::min();
}

std::optional<ids_note> answer_recall(const ids_request& request, const stream_core& core) {
  if (core.store().totals().last < request.last) return std::nullopt;
  return ids_note{request,
                  core.ids_without_message(request.last, request.before, recalled_bytes_of_page)};
}

} // namespace troupe::jetstream

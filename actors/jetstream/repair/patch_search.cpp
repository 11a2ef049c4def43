#include "actors/jetstream/repair/patch_search.hpp"

#include <algorithm>

namespace troupe::jetstream {
namespace {

/// It doubles with each round in vain, up to eight times that.
constexpr std::chrono::milliseconds patch_patience{250};

/// The number of its effects, if it answers a request for the sequences from `from` to `end`.
std::optional<std::uint64_t> check_answer(const patch_note& note, stream_seq from, stream_seq end,
                                          storage::patch_content content) {
  if (note.from != from || note.next <= from || note.next > end) return std::nullopt;
  return storage::check_patch(note.bytes, {from, note.is_lacking ? 0 : note.next - from}, content);
}

} // namespace

std::optional<raft::node_id> peer_rotation::take(const std::vector<raft::node_id>& peers,
                                                 nanos now) {
  if (now < ask_at_) return std::nullopt;
  misses_ = ask_at_ == nanos::min() || peers.empty() ? 0 : misses_ + 1;
  if (misses_ > 0) ++place_;
  const std::size_t rounds = misses_ / std::max<std::size_t>(peers.size(), 1);
  ask_at_ = now + patch_patience * (1 << std::min<std::size_t>(rounds, 3));
  if (peers.empty()) return std::nullopt;
  return peers[place_ % peers.size()];
}

// Messages.

message_fetch::message_fetch(std::uint64_t id, std::vector<storage::sequence_range> missing)
    : id_(id), open_(std::move(missing)) {
  std::ranges::reverse(open_);
}

void message_fetch::pass(stream_seq next) {
  open_.back() = {next, end_of(open_.back()) - next};
  if (open_.back().count == 0) open_.pop_back();
}

std::optional<addressed_request> message_fetch::take_request(const patch_peers& peers, nanos now) {
  // Under another leader a peer may have got what it lacked.
  if (std::exchange(term_, peers.term) != peers.term) lacks_before_.clear();
  while (!is_done() && peers.has_leader) {
    stream_seq lacked = end_of(open_.back());
    for (const raft::node_id voter : peers.voters)
      lacked = std::min(lacked, lacks_before_[voter]);
    if (lacked <= next()) break;
    lost.push_back({next(), lacked - next()});
    pass(lacked);
  }
  if (is_done()) return std::nullopt;
  std::vector<raft::node_id> hopeful = peers.up;
  std::erase_if(hopeful, [this](raft::node_id peer) { return lacks_before_[peer] > next(); });
  const std::optional<raft::node_id> peer = rotation_.take(hopeful, now);
  if (!peer) return std::nullopt;
  return addressed_request{*peer, {id_, next(), end_of(open_.back()), true}};
}

bool message_fetch::on_note(raft::node_id from, const patch_note& note) {
  if (note.search != id_ || is_done()) return false;
  const auto count =
      check_answer(note, next(), end_of(open_.back()), storage::patch_content::messages);
  if (!count || (note.is_lacking && lacks_before_[from] >= note.next)) return false;
  rotation_.on_answer();
  fetched += note.bytes;
  messages += *count;
  if (note.is_lacking) lacks_before_[from] = note.next;
  else pass(note.next);
  return true;
}

// Removals.

bool removal_sweep::has_told_all(raft::node_id peer) const {
  const auto at = peers_.find(peer);
  return at != peers_.end() && at->second.next == first_.end;
}

bool removal_sweep::is_done(const patch_peers& peers) const {
  for (const auto& [peer, one] : peers_)
    if (one.is_whole && has_told_all(peer)) return true;
  return peers.has_leader && peers.term == term_
         && std::ranges::all_of(peers.voters, [this](auto peer) { return has_told_all(peer); });
}

std::optional<addressed_request> removal_sweep::take_request(const patch_peers& peers, nanos now) {
  if (std::exchange(term_, peers.term) != peers.term)
    std::erase_if(peers_, [](const auto& one) { return !one.second.is_whole; });
  if (is_done(peers)) return std::nullopt;
  std::vector<raft::node_id> open = peers.up;
  std::erase_if(open, [this](raft::node_id peer) { return has_told_all(peer); });
  const std::optional<raft::node_id> peer = rotation_.take(open, now);
  if (!peer) return std::nullopt;
  patch_request request = first_;
  request.from = peers_.try_emplace(*peer, progress{first_.from}).first->second.next;
  return addressed_request{*peer, request};
}

bool removal_sweep::on_note(raft::node_id from, const patch_note& note) {
  const auto at = peers_.find(from);
  if (note.search != first_.search || at == peers_.end()
      || !check_answer(note, at->second.next, first_.end, storage::patch_content::removals))
    return false;
  at->second = {note.next, at->second.is_whole && note.is_whole};
  rotation_.on_answer();
  return true;
}

} // namespace troupe::jetstream

#include "actors/routing/recent_requests.hpp"

#include <algorithm>
#include <bit>
#include <cstring>
#include <utility>

namespace troupe::routing {
namespace {

/// The subject, the reply subject and the payload follow it in a block.
struct recent_request_head {
  std::int64_t sent_at;
  std::uint16_t subject_bytes, reply_bytes, payload_bytes, header_bytes;
};

constexpr std::size_t first_request_block_bytes = 512;

} // namespace

void recent_requests::add(const ack_or_pull& to, std::uint64_t raft_group,
                          const repeated_request& request, nanos now) {
  const std::size_t bytes = sizeof(recent_request_head) + request.subject.size()
                            + request.reply.size() + request.payload.size();
  stream_requests* stream =
      bytes <= small_block_bytes ? find_or_add(to.stream, raft_group) : nullptr;
  if (stream == nullptr) return;
  if (raft_group != 0) set_group(*stream, raft_group);
  stream->last_at = now;
  block_pair& blocks = to.is_pull ? stream->pulls : stream->acks;
  const std::size_t max_block_bytes = to.is_pull ? max_pull_block_bytes : max_ack_block_bytes;
  if (!make_room(blocks.newer, bytes, max_block_bytes, stream->raft_group)) {
    std::swap(blocks.older, blocks.newer);
    blocks.newer.records.clear();
    if (!make_room(blocks.newer, bytes, max_block_bytes, stream->raft_group)) return;
  }
  const recent_request_head head{now.count(), static_cast<std::uint16_t>(request.subject.size()),
                                 static_cast<std::uint16_t>(request.reply.size()),
                                 static_cast<std::uint16_t>(request.payload.size()),
                                 static_cast<std::uint16_t>(request.header_bytes)};
  blocks.newer.records.append(reinterpret_cast<const char*>(&head), sizeof head)
      .append(request.subject)
      .append(request.reply)
      .append(request.payload);
  blocks.newer.last_at = now;
}

std::size_t recent_requests::cost_of(std::string_view stream) {
  return sizeof(stream_map::value_type) + stream.size();
}

recent_requests::stream_requests* recent_requests::find_or_add(std::string_view stream,
                                                               std::uint64_t raft_group) {
  if (latest_ != nullptr && latest_->first == stream) return &latest_->second;
  auto at = streams_.find(stream);
  if (at == streams_.end()) {
    if ((raft_group == 0 && unknown_streams_ >= max_unknown_streams)
        || !may_grow(raft_group, cost_of(stream)))
      return nullptr;
    at = streams_.try_emplace(std::string(stream)).first;
    count(cost_of(stream));
    ++unknown_streams_;
  }
  latest_ = &*at;
  return &at->second;
}

void recent_requests::set_group(stream_requests& of, std::uint64_t raft_group) {
  const std::uint64_t before = std::exchange(of.raft_group, raft_group);
  if (before == 0) --unknown_streams_;
  else if (before != raft_group) release_all(of);
}

bool recent_requests::may_grow(std::uint64_t raft_group, std::size_t growth) const {
  return node_bytes_ + growth <= (raft_group != 0 ? max_node_bytes : max_unknown_bytes);
}

bool recent_requests::make_room(block& in, std::size_t bytes, std::size_t max_block_bytes,
                                std::uint64_t raft_group) {
  const std::size_t needed = in.records.size() + bytes;
  if (needed <= in.room) return true;
  const std::size_t room = std::bit_ceil(std::max(needed, first_request_block_bytes));
  const std::size_t growth = room - in.room;
  const bool fits = room <= small_block_bytes
                    || (room <= max_block_bytes && bytes_ + growth <= max_shard_bytes
                        && node_bytes_ + growth <= max_node_bytes / 2);
  if (!fits || !may_grow(raft_group, growth)) return false;
  in.records.reserve(room);
  in.room = room;
  count(growth);
  return true;
}

/// `growth` wraps for memory that is freed.
void recent_requests::count(std::size_t growth) {
  bytes_ += growth;
  node_bytes_ += growth;
}

void recent_requests::release(block& one) {
  count(0 - std::exchange(one.room, 0));
  std::string().swap(one.records);
}

void recent_requests::release_all(stream_requests& of) {
  for (block* one : {&of.acks.older, &of.acks.newer, &of.pulls.older, &of.pulls.newer})
    release(*one);
}

std::vector<repeated_request> recent_requests::repeats_for(std::string_view stream,
                                                           std::uint64_t raft_group, nanos now) {
  std::vector<repeated_request> all;
  const auto at = streams_.find(stream);
  if (at == streams_.end() || raft_group == 0) return all;
  stream_requests& of = at->second;
  if (of.raft_group == 0) set_group(of, raft_group);
  if (of.raft_group != raft_group) return all;
  read(of.acks.older, max_repeated_ack_age, now, all);
  read(of.acks.newer, max_repeated_ack_age, now, all);
  read(of.pulls.older, max_repeated_pull_age, now, all);
  read(of.pulls.newer, max_repeated_pull_age, now, all);
  return all;
}

void recent_requests::read(const block& from, nanos max_age, nanos now,
                           std::vector<repeated_request>& out) {
  std::string_view rest = from.records;
  const auto take = [&rest](std::size_t bytes) {
    const std::string_view part = rest.substr(0, bytes);
    rest.remove_prefix(bytes);
    return part;
  };
  while (!rest.empty()) {
    recent_request_head head{};
    std::memcpy(&head, take(sizeof head).data(), sizeof head);
    const repeated_request one{take(head.subject_bytes), take(head.reply_bytes),
                               take(head.payload_bytes), head.header_bytes,
                               std::max(now - nanos(head.sent_at), nanos{})};
    if (one.age <= max_age) out.push_back(one);
  }
}

void recent_requests::expire(nanos now) {
  latest_ = nullptr;
  for (auto at = streams_.begin(); at != streams_.end();) {
    stream_requests& one = at->second;
    if (one.last_at >= now - max_repeated_ack_age) {
      expire_blocks(one.acks, now - max_repeated_ack_age);
      expire_blocks(one.pulls, now - max_repeated_pull_age);
      ++at;
      continue;
    }
    release_all(one);
    count(0 - cost_of(at->first));
    if (one.raft_group == 0) --unknown_streams_;
    at = streams_.erase(at);
  }
}

/// The newer block takes the place of an outdated one, so a slow stream's blocks stay small.
void recent_requests::expire_blocks(block_pair& blocks, nanos before) {
  if (!blocks.older.records.empty() && blocks.older.last_at >= before) return;
  release(blocks.older);
  std::swap(blocks.older, blocks.newer);
}

} // namespace troupe::routing

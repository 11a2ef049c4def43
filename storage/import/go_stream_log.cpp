#include "storage/import/go_stream_log.hpp"

#include <algorithm>
#include <optional>

#include "protocol/json/value.hpp"
#include "protocol/subject/subject.hpp"
#include "storage/bytes.hpp"

namespace troupe::storage {
namespace {

constexpr size_t max_logged_message_bytes = size_t{65} << 20;
/// Each is matched with each message.
constexpr size_t most_compared_purges = 1000;

} // namespace

bool go_stream_log::add_entry(go_op op, std::string_view data) {
  if (op == go_op::snapshot) return add_snapshot(data);
  if (op == go_op::purge || op == go_op::delete_message) return add_removal(op, data);
  if (op == go_op::message || op == go_op::compressed_message) return add_message(op, data);
  if (op != go_op::batch_message && op != go_op::batch_commit) return true;
  format::byte_reader in{data};
  in.bytes(in.fixed<uint16_t>()); // the batch's id
  in.number();                    // the place in it
  const go_op inner{in.fixed<uint8_t>()};
  return add_message(inner, in.rest());
}

bool go_stream_log::add_worker_entry(go_op op, std::string_view data) {
  if (op != go_op::ack) return true;
  format::byte_reader in{data};
  in.number(); // of the delivery
  deleted_.insert(in.number());
  return in.ok();
}

bool go_stream_log::add_snapshot(std::string_view data) {
  if (data.starts_with('{')) { // before 2.10
    json_reader reader;
    const json_value state = json_value::read(reader, data);
    if (!state.exists()) return false;
    snapshot_last_ = state.at("/last_seq").number();
    refused_ = state.at("/clfs").number();
    return true;
  }
  constexpr uint8_t magic = 42, highest_version = 2;
  format::byte_reader in{data};
  if (in.fixed<uint8_t>() != magic || in.fixed<uint8_t>() > highest_version) return false;
  in.number(); // messages
  in.number(); // bytes
  in.number(); // the first sequence
  snapshot_last_ = in.number();
  refused_ = in.number();
  return in.ok();
}

bool go_stream_log::add_message(go_op op, std::string_view data) {
  std::optional<std::string> plain;
  if (op == go_op::compressed_message) {
    plain = expand_go_entry(data, max_logged_message_bytes);
    if (!plain) return false;
    data = *plain;
  }
  format::byte_reader in{data};
  const auto before = in.fixed<uint64_t>();
  const auto time = in.fixed<int64_t>();
  // Flow control and the sequences that a mirror skips have no time.
  if (time != 0) proposals_.push_back({before - std::min(before, refused_) + 1, time});
  return in.ok();
}

bool go_stream_log::add_removal(go_op op, std::string_view json) {
  json_reader reader;
  const json_value request = json_value::read(reader, json);
  if (!request.exists()) return false;
  if (op == go_op::delete_message) {
    deleted_.insert(request.at("/seq").number());
    return true;
  }
  purge& one = purges_.emplace_back();
  one.filter = request.at("/request/filter").text();
  one.keep = request.at("/request/keep").number();
  one.below = request.at("/last_seq").number() + 1;
  if (const uint64_t asked = request.at("/request/seq").number(); asked != 0)
    one.below = std::min(one.below, asked);
  return true;
}

void go_stream_log::add_stored(const message_view& message) {
  const uint64_t sequence = value(message.sequence);
  undeleted_ += deleted_.count(sequence);
  if (purges_.size() > most_compared_purges) return;
  for (purge& one : purges_)
    if (sequence < one.below && (one.filter.empty() || matches_filter(message.subject, one.filter)))
      ++one.found;
}

std::string go_stream_log::missing(stream_seq last, int64_t last_time) const {
  // Earlier releases refuse a publish after they have logged it, so only the time tells which
  // proposal the last message is.
  const auto stored = std::ranges::find(proposals_, last_time, &proposal::time);
  const bool lacks_proposals =
      std::any_of(stored == proposals_.end() ? proposals_.begin() : stored + 1, proposals_.end(),
                  [last](const proposal& one) { return one.sequence > value(last); });
  if (lacks_proposals || snapshot_last_ > value(last))
    return "the messages after sequence " + std::to_string(value(last));
  if (undeleted_ > 0) return "the deletion of a message";
  if (purges_.size() > most_compared_purges) return "perhaps one of its many purges";
  const auto is_undone = [](const purge& one) { return one.found > one.keep; };
  return std::ranges::any_of(purges_, is_undone) ? "a purge" : "";
}

} // namespace troupe::storage

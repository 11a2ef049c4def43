#include "actors/jetstream/migrate/moved_config.hpp"

#include <algorithm>
#include <cstdint>
#include <utility>

#include "protocol/subject/subject.hpp"

namespace troupe::jetstream {
namespace {

constexpr const char* moved_key = "moved_to_troupe";
constexpr std::string_view pause_key_prefix = "moved_to_troupe.";
constexpr const char* difference_key = "moved_to_troupe.comparison.failed"; // no consumer's name
constexpr const char* uncompared_key = "moved_to_troupe.comparison.open";

void copy_taken_fields(const stream_config& from, stream_config& to) {
  to.subjects = from.subjects;
  to.republish = from.republish;
  to.allow_direct = from.allow_direct;
  to.mirror_direct = from.mirror_direct;
  to.no_ack = from.no_ack;
  if (from.max_msg_size > 0) to.max_msg_size = from.max_msg_size; // a stored mark may lack it
}

} // namespace

std::string probe_subject(const stream_config& stream) {
  return stream.mirror ? "" : "$TROUPE.MOVED." + stream.name;
}

bool can_be_probed(const stream_config& stream) {
  return !stream.no_ack || std::ranges::none_of(stream.subjects, [](const std::string& subject) {
    return has_wildcard(token_at(subject, 1));
  });
}

bool has_proposals(const stream_config& stream) {
  return stream.num_replicas > 1 && !stream.sealed && !stream.mirror;
}

bool is_marked_as_moved(const stream_config& stream) { return stream.metadata.contains(moved_key); }

stream_config unmoved_config(stream_config stream) {
  if (const auto mark = stream.metadata.extract(moved_key))
    if (const auto taken = read_stream_config(mark.mapped())) copy_taken_fields(*taken, stream);
  std::erase_if(stream.metadata, [](const auto& one) {
    return one.first.starts_with("_nats.") || one.first.starts_with(pause_key_prefix);
  });
  return stream;
}

stream_config probed_config(const stream_config& original) {
  stream_config taken, out = original;
  taken.storage = original.storage;
  copy_taken_fields(original, taken);
  out.metadata[moved_key] = to_json(taken);
  out.no_ack = false;
  if (!original.mirror) out.subjects.push_back(probe_subject(original));
  return out;
}

stream_config moved_config(const stream_config& original) {
  stream_config out = probed_config(original);
  if (!original.mirror) out.subjects = {probe_subject(original)};
  if (!original.mirror && out.max_msg_size > 0)
    out.max_msg_size = std::max(out.max_msg_size, static_cast<std::int32_t>(probe_headers.size()));
  out.republish.reset();
  out.allow_direct = out.mirror_direct = false;
  return out;
}

bool is_uncompared(const stream_config& marked) { return marked.metadata.contains(uncompared_key); }

stream_config as_uncompared(stream_config marked) {
  marked.metadata[uncompared_key] = "true";
  return marked;
}

std::string noted_difference(const stream_config& marked) {
  const auto note = marked.metadata.find(difference_key);
  return note == marked.metadata.end() ? "" : note->second;
}

stream_config with_difference(stream_config marked, std::string_view difference) {
  constexpr std::size_t most_bytes = 512;
  if (difference.size() > most_bytes)
    difference = difference.substr(0, std::min(most_bytes, difference.rfind(' ', most_bytes)));
  if (!difference.empty()) marked.metadata[difference_key] = difference;
  return marked;
}

own_pauses noted_pauses(const stream_config& marked) {
  own_pauses out;
  for (const auto& [key, text] : marked.metadata)
    if (const auto until = parse_api_time(text); until && key.starts_with(pause_key_prefix))
      out[key.substr(pause_key_prefix.size())] = *until;
  return out;
}

stream_config with_pauses(stream_config marked, const own_pauses& pauses) {
  constexpr std::size_t most_bytes = 127 << 10; // nats-server adds keys, and takes 128 KiB
  std::size_t bytes = 0;
  for (const auto& [key, text] : marked.metadata)
    bytes += key.size() + text.size();
  for (const auto& [consumer, until] : pauses) {
    std::string key = std::string(pause_key_prefix) + consumer, text = to_text(until);
    bytes += key.size() + text.size();
    if (bytes > most_bytes) break;
    marked.metadata[std::move(key)] = std::move(text);
  }
  return marked;
}

} // namespace troupe::jetstream

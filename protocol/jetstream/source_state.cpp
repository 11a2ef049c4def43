#include "protocol/jetstream/source_state.hpp"

#include <algorithm>
#include <charconv>

#include "protocol/jetstream/value_text.hpp"
#include "protocol/subject/subject.hpp"
#include "protocol/text_list.hpp"

namespace troupe {

void source_state::advance_to(const source_position& copied) {
  // A copy with a lower sequence stems from a new history, of which the anchor is no part.
  if (copied.identity != identity || copied.sequence <= at.sequence || !at.has_exact_anchor())
    at.anchor = {};
  at.sequence = copied.sequence;
  identity = copied.identity;
  if (edit == source_edit::pending) edit = source_edit::begun;
}

std::string source_start(const stream_source& source) {
  return std::to_string(source.opt_start_seq) + '@'
         + std::to_string(source.opt_start_time ? source.opt_start_time->unix_ns() : 0);
}

std::string_view origin_in_key(std::string_view key) {
  const std::string_view name = take_field(key, ' ');
  return name.substr(0, name.rfind(":C="));
}

bool key_matches(std::string_view key, std::string_view subject) {
  take_field(key, ' ');
  for (std::string_view filters = take_field(key, ' '); !filters.empty();)
    if (is_subset_match(subject, take_field(filters, '\f'))) return true;
  return false;
}

std::string write_source_state(const source_state& state) {
  return write_source_header({state.key, state.at.sequence}, any_tail) + ' ' + state.identity + ' '
         + std::to_string(state.at.anchor.sequence) + ' ' + std::to_string(state.at.anchor.time)
         + ' ' + state.start + ' ' + std::to_string(static_cast<int>(state.edit)) + ' '
         + std::to_string(state.since);
}

std::optional<source_state> read_source_state(std::string_view line) {
  constexpr int words_of_header = 6;
  const std::optional<source_position> header = read_source_header(line);
  if (!header) return std::nullopt;
  source_state state{header->key, header->identity, {header->sequence}};
  for (int word = 0; word < words_of_header; ++word)
    take_field(line, ' ');
  std::string position = std::to_string(header->sequence);
  for (int word = 0; word < 2; ++word)
    position.append(" ").append(take_field(line, ' '));
  state.at = read_history_position(position).value_or(state.at);
  state.start = take_field(line, ' ');
  const std::string_view edit = take_field(line, ' ');
  if (edit == "1") state.edit = source_edit::pending;
  if (edit == "2") state.edit = source_edit::begun;
  const std::string_view since = take_field(line, ' ');
  std::from_chars(since.data(), since.data() + since.size(), state.since);
  return state;
}

std::string without_origin_consumers(std::string_view checkpoint) {
  std::string kept(take_field(checkpoint, '\n'));
  while (!checkpoint.empty())
    if (const auto line = take_field(checkpoint, '\n'); !line.starts_with(origin_consumer_prefix))
      kept.append("\n").append(line);
  return kept;
}

} // namespace troupe

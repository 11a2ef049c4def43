#include "protocol/jetstream/source_header.hpp"

#include <algorithm>
#include <array>

#include "protocol/jetstream/value_text.hpp"
#include "protocol/subject/account_functions.hpp"
#include "protocol/text_list.hpp"

namespace troupe {

std::string stream_identity(const api_time& created) {
  return account_hash(to_text(created.utc()));
}

std::string source_key(const stream_source& source) {
  const auto or_all = [](const std::string& filter) { return filter.empty() ? ">" : filter; };
  std::string name = source.name;
  if (source.external) name += ":" + account_hash(source.external->api);
  if (source.consumer) name += ":C=" + account_hash(source.consumer->name);
  if (source.subject_transforms.empty()) return name + " " + or_all(source.filter_subject) + " >";
  std::string filters, destinations;
  for (const transform_config& one : source.subject_transforms) {
    filters += (filters.empty() ? " " : "\f") + or_all(one.src);
    std::string destination = or_all(one.dest);
    std::erase(destination, ' '); // functions may have blanks
    destinations += (destinations.empty() ? " " : "\f") + destination;
  }
  return name + filters + destinations;
}

std::string write_source_header(const source_position& at, std::string_view subject) {
  std::string out = at.key;
  out.insert(std::min(out.find(' '), out.size()), " " + std::to_string(at.sequence));
  out.append(" ").append(subject);
  if (!at.identity.empty()) out.append(" ").append(at.identity);
  return out;
}

std::optional<source_position> read_source_header(std::string_view value) {
  enum word : size_t { stream, sequence, filters, destinations, subject, identity, count };
  // The words end up in the lines of a checkpoint, and the message may stem from an archive.
  if (value.find('\n') != std::string_view::npos) return std::nullopt;
  std::array<std::string_view, count> words;
  for (std::string_view& one : words)
    one = take_field(value, ' ');
  source_position at{std::string(words[stream]), parse_sequence_text(words[sequence]),
                     std::string(words[identity])};
  if (at.key.empty() || words[sequence].empty() || at.sequence > INT64_MAX) return std::nullopt;
  if (!words[destinations].empty())
    at.key.append(" ").append(words[filters]).append(" ").append(words[destinations]);
  return at;
}

} // namespace troupe

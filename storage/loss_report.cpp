#include "storage/loss_report.hpp"

#include <algorithm>
#include <charconv>
#include <string_view>
#include <utility>

#include "protocol/text_list.hpp"

namespace troupe::storage {
namespace {

using lost_ranges = std::vector<sequence_range>;

/// Empty if the line is no range.
sequence_range parse_range(std::string_view line) {
  const char* const end = line.data() + line.size();
  uint64_t first = 0;
  auto read = std::from_chars(line.data(), end, first);
  uint64_t last = first;
  if (read.ptr != end && *read.ptr == '-') read = std::from_chars(read.ptr + 1, end, last);
  if (read.ec != std::errc{} || read.ptr != end || first == 0 || last < first || last == UINT64_MAX)
    return {};
  return {stream_seq{first}, last - first + 1};
}

result<lost_ranges> read_ranges(file_system& files, const std::string& path) {
  constexpr uint64_t longest_line = 42;
  const auto opened = files.open(path);
  if (!opened) return opened.error();
  const auto size = (*opened)->size();
  if (!size) return size.error();
  const auto text = read_part(**opened, 0, std::min(*size, most_lost_ranges * longest_line));
  if (!text) return text.error();
  lost_ranges ranges;
  for (std::string_view rest = *text; !rest.empty() && ranges.size() < most_lost_ranges;)
    ranges.push_back(parse_range(take_field(rest, '\n')));
  join_ranges(ranges);
  return ranges;
}

result<lost_ranges> read_ranges_if_any(file_system& files, const std::string& path) {
  auto ranges = read_ranges(files, path);
  if (!ranges && ranges.error().code == errc::not_found) return lost_ranges{};
  return ranges;
}

result<void> add_ranges(file_system& files, const std::string& path, const lost_ranges& more) {
  auto all = read_ranges_if_any(files, path);
  if (!all) return all.error();
  all->insert(all->end(), more.begin(), more.end());
  join_ranges(*all);
  all->resize(std::min(all->size(), most_lost_ranges));
  std::string text;
  for (const sequence_range& range : *all)
    text += range_text(range) + '\n';
  return replace_file(files, path, text);
}

} // namespace

std::string loss_report_path(const std::string& directory) { return directory + "/lost"; }

result<lost_ranges> read_loss_report(file_system& files, const std::string& directory) {
  return read_ranges(files, loss_report_path(directory));
}

result<lost_ranges> report_losses(file_system& files, const std::string& directory,
                                  lost_ranges found) {
  const std::string report = loss_report_path(directory), known_path = report + ".known";
  const auto known = read_ranges_if_any(files, known_path);
  if (!known) return known.error();
  join_ranges(found);
  lost_ranges unknown = subtract_ranges(found, *known);
  if (unknown.empty()) return unknown;
  // The report comes first: a crash in between must not leave a loss known and unreported.
  for (const std::string& path : {report, known_path})
    if (auto done = add_ranges(files, path, unknown); !done) return done.error();
  return unknown;
}

std::string range_text(const sequence_range& range) {
  const std::string first = std::to_string(value(range.first));
  return range.count == 1 ? first : first + '-' + std::to_string(value(end_of(range)) - 1);
}

uint64_t count_sequences(const lost_ranges& joined) {
  uint64_t count = 0;
  for (const sequence_range& range : joined)
    count += range.count;
  return count;
}

} // namespace troupe::storage

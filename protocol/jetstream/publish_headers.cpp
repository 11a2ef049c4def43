#include "protocol/jetstream/publish_headers.hpp"

#include <algorithm>
#include <array>

#include "protocol/jetstream/value_text.hpp"
#include "protocol/text.hpp"

namespace troupe {
namespace {

rollup_kind rollup_of(std::string_view text) {
  if (text.empty()) return rollup_kind::none;
  if (same_ignoring_case(text, "sub")) return rollup_kind::subject;
  return same_ignoring_case(text, "all") ? rollup_kind::all : rollup_kind::invalid;
}

using optional_text = std::optional<std::string_view>;

/// What a header sets. Those that are read as numbers and the like have a function.
struct header_row {
  std::string_view key; // without "Nats-"
  void (*set)(publish_headers& h, std::string_view value);
};

template <optional_text schedule_headers::* Member>
void set_schedule(publish_headers& h, std::string_view value) {
  h.schedule.*Member = value;
}
template <optional_text batch_headers::* Member>
void set_batch(publish_headers& h, std::string_view value) {
  h.batch.*Member = value;
}
template <std::string_view publish_headers::* Member>
void set_text(publish_headers& h, std::string_view value) {
  h.*Member = value;
}
/// An empty one counts as none.
template <std::optional<uint64_t> publish_headers::* Member>
void set_sequence(publish_headers& h, std::string_view value) {
  if (!value.empty()) h.*Member = parse_sequence_text(value);
}

constexpr auto header_rows = std::to_array<header_row>({
    {"Msg-Id", set_text<&publish_headers::msg_id>},
    {"Expected-Stream", set_text<&publish_headers::expected_stream>},
    {"Expected-Last-Msg-Id", set_text<&publish_headers::expected_last_msg_id>},
    {"Expected-Last-Sequence", set_sequence<&publish_headers::expected_last_seq>},
    {"Expected-Last-Subject-Sequence", set_sequence<&publish_headers::expected_last_subject_seq>},
    {"Expected-Last-Subject-Sequence-Subject", set_text<&publish_headers::expected_subject>},
    {"Rollup", set_text<&publish_headers::rollup_text>},
    {"TTL", [](publish_headers& h, std::string_view value) { h.ttl = parse_message_ttl(value); }},
    {"Incr", set_text<&publish_headers::increment>},
    {"Stream-Source", set_text<&publish_headers::stream_source>},
    {"Schedule", set_schedule<&schedule_headers::schedule>},
    {"Schedule-Target", set_schedule<&schedule_headers::target>},
    {"Schedule-Source", set_schedule<&schedule_headers::source>},
    {"Schedule-TTL", set_schedule<&schedule_headers::ttl>},
    {"Schedule-Rollup", set_schedule<&schedule_headers::rollup>},
    {"Schedule-Time-Zone", set_schedule<&schedule_headers::time_zone>},
    {"Scheduler", set_schedule<&schedule_headers::scheduler>},
    {"Schedule-Next", set_schedule<&schedule_headers::next>},
    {"Batch-Id", set_batch<&batch_headers::id>},
    {"Batch-Sequence", set_batch<&batch_headers::sequence>},
    {"Batch-Commit", set_batch<&batch_headers::commit>},
    {"Request-Info", [](publish_headers& h, std::string_view) { h.has_request_info = true; }},
    {"Trace-Dest", [](publish_headers& h, std::string_view) { h.has_trace_destination = true; }},
});
static_assert(header_rows.size() <= 32, "which headers were seen is a word of bits");

constexpr std::string_view nats_prefix = "Nats-";

/// The row whose key stands at the front of `line` with a colon after it; the number of rows if
/// there is none.
size_t find_row(std::string_view line) {
  line.remove_prefix(nats_prefix.size());
  const std::string_view key = line.substr(0, line.find(':'));
  if (key.size() == line.size()) return header_rows.size();
  const auto row = std::find_if(header_rows.begin(), header_rows.end(),
                                [key](const header_row& r) { return r.key == key; });
  return static_cast<size_t>(row - header_rows.begin());
}

} // namespace

message_ttl parse_message_ttl(std::string_view text) {
  constexpr int64_t ns_per_second = 1'000'000'000;
  if (text.empty()) return {};
  if (same_ignoring_case(text, "never")) return {message_ttl::kind::never, 0};
  if (const std::optional<int64_t> ns = parse_duration_text(text)) {
    if (*ns < ns_per_second) return {message_ttl::kind::invalid, 0};
    return {message_ttl::kind::seconds, *ns / ns_per_second};
  }
  const auto seconds = static_cast<int64_t>(parse_sequence_text(text));
  if (seconds < 0) return {message_ttl::kind::invalid, 0};
  // A plain zero is a duration; "00" is none, and asks for nothing.
  return seconds == 0 ? message_ttl{} : message_ttl{message_ttl::kind::seconds, seconds};
}

publish_headers read_publish_headers(std::string_view block) {
  publish_headers h;
  uint32_t seen = 0;
  // The first line holds the version. Each line after it begins behind a CRLF.
  for (size_t end = block.find(crlf); end != std::string_view::npos;) {
    const size_t begin = end + crlf.size();
    end = block.find(crlf, begin);
    const std::string_view line =
        block.substr(begin, end == std::string_view::npos ? end : end - begin);
    if (!line.starts_with(nats_prefix)) continue;
    const size_t row = find_row(line);
    if (row == header_rows.size() || (seen & (1U << row)) != 0) continue;
    seen |= 1U << row;
    std::string_view value = line.substr(nats_prefix.size() + header_rows[row].key.size() + 1);
    value.remove_prefix(std::min(value.find_first_not_of(' '), value.size()));
    header_rows[row].set(h, value);
  }
  h.rollup = rollup_of(h.rollup_text);
  return h;
}

} // namespace troupe

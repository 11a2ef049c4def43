#include "http/status/cold_status.hpp"

#include <algorithm>
#include <format>
#include <span>
#include <utility>

#include "http/endpoints/stream_metrics.hpp"
#include "http/render.hpp"
#include "protocol/client/go_quote.hpp"

namespace troupe::http {
namespace {

using cold_stream = observe::cold_stream_snapshot;

/// A node that has just started, or a new leader, has not seen the claims yet.
constexpr std::chrono::seconds cold_patience{5};

struct cold_figure {
  const char *key, *metric, *help;
  uint64_t cold_stream::* member;
};

constexpr cold_figure cold_figures[] = {
    {"local_bytes", "troupe_stream_local_bytes", "Size of the messages on this server's disk.",
     &cold_stream::local_bytes},
    {"cold_bytes", "troupe_stream_cold_bytes", "Size of the messages in the cold store.",
     &cold_stream::cold_bytes},
    {"cold_messages", "troupe_stream_cold_messages", "Messages in the cold store.",
     &cold_stream::cold_messages},
    {"objects", nullptr, nullptr, &cold_stream::objects},
    {"object_bytes", "troupe_stream_cold_object_bytes", "Size of their objects.",
     &cold_stream::object_bytes},
    {"unused_objects", nullptr, nullptr, &cold_stream::unused_objects},
    {"backlog_bytes", "troupe_stream_cold_backlog_bytes",
     "Size of the messages that wait for their upload.", &cold_stream::backlog_bytes},
};

uint64_t cold_sum(const observe::cold_snapshot& cold, uint64_t cold_stream::* member) {
  uint64_t sum = 0;
  for (const cold_stream& stream : cold.streams)
    sum += stream.*member;
  return sum;
}

std::string with_backlog(const std::string& reason, uint64_t bytes) {
  if (bytes == 0) return reason;
  return reason + "; " + format_bytes(static_cast<double>(bytes)) + " wait for their upload";
}

} // namespace

void find_cold_problems(const observe::cold_snapshot& cold, std::vector<finding>& found) {
  using enum problem_kind;
  const auto add = [&](problem_kind kind, std::string title, std::string reason) -> finding& {
    finding& f = found.emplace_back();
    f.kind = kind;
    f.title = std::move(title);
    f.reason = std::move(reason);
    return f;
  };
  // A failing store is the cause of a missing claim and of each stream's obstacle.
  const bool answers = cold.store_error.empty();
  if (!answers)
    add(cold_store_failed, "The cold store fails",
        with_backlog(cold.store_error, cold_sum(cold, &cold_stream::backlog_bytes)));
  if (answers && !cold.missing_claim.empty())
    add(cold_claim, "This server writes nothing to the cold store", cold.missing_claim).patience =
        cold_patience;
  if (!cold.foreign_claim.empty())
    add(cold_claim, "This server deletes nothing in the cold store", cold.foreign_claim);
  if (cold.keeps_versions)
    add(cold_versions, "The cold store keeps deleted objects", cold.url + " has versioning");
  for (const cold_stream& stream : cold.streams) {
    const size_t first = found.size();
    const std::string owner = "Stream " + go_quote(stream.stream);
    if (answers && !stream.upload_obstacle.empty())
      add(cold_upload_blocked, owner + " keeps old messages on its disks",
          with_backlog(stream.upload_obstacle, stream.backlog_bytes))
          .patience = cold_patience;
    for (const observe::bad_cold_object& bad : stream.bad_objects)
      add(cold_object_bad, owner + " cannot read cold messages",
          std::format("sequences {} to {} are in {}: {}", bad.first, bad.last, bad.name,
                      bad.reason))
          .variant = bad.name;
    for (finding& f : std::span(found).subspan(first)) {
      f.account = stream.account;
      f.stream = stream.stream;
    }
  }
}

void write_cold_store(json_writer& w, const observe::cold_snapshot& cold) {
  w.member("url", cold.url);
  w.member_if("read_only", cold.is_read_only);
  for (const cold_figure& one : cold_figures)
    w.member(one.key, cold_sum(cold, one.member));
  w.member("cache_bytes", cold.cache_bytes);
}

void write_cold_stream(json_writer& w, const cold_stream& stream) {
  w.begin_object();
  w.member("account", stream.account);
  w.member("stream", stream.stream);
  for (const cold_figure& one : cold_figures)
    w.member(one.key, stream.*one.member);
  w.end_object();
}

void write_cold_metrics(metrics_writer& w, const observe::cold_snapshot& cold) {
  constexpr auto gauge = metric_type::gauge, counter = metric_type::counter;
  w.family("troupe_cold_requests", counter, "Requests to the cold store.");
  w.sample({{"kind", "put"}}, cold.puts);
  w.sample({{"kind", "get"}}, cold.gets);
  w.sample({{"kind", "delete"}}, cold.deletes);
  w.sample({{"kind", "list"}}, cold.lists);
  w.family("troupe_cold_failures", counter, "Requests to the cold store that have failed.");
  w.sample(cold.failures);
  w.family("troupe_cold_transferred_bytes", counter, "Bytes to and from the cold store.", "bytes");
  w.sample({{"kind", "put"}}, cold.put_bytes);
  w.sample({{"kind", "get"}}, cold.get_bytes);
  w.family("troupe_cold_cache_bytes", gauge, "Memory of the cached ranges.", "bytes");
  w.sample(cold.cache_bytes);
  const size_t shown = std::min<size_t>(cold.streams.size(), metrics_assets_max);
  for (const cold_figure& one : cold_figures) {
    if (one.metric == nullptr) continue;
    w.family(one.metric, gauge, one.help,
             std::string_view(one.key).ends_with("_bytes") ? "bytes" : "");
    for (const cold_stream& stream : std::span(cold.streams).first(shown))
      w.sample({{"account", stream.account}, {"stream", stream.stream}}, stream.*one.member);
  }
}

} // namespace troupe::http

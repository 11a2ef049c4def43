#include "http/endpoints/stream_metrics.hpp"

#include <algorithm>
#include <array>
#include <cstdint>
#include <span>
#include <string_view>
#include <utility>
#include <vector>

#include "actors/observe/store_snapshot.hpp"
#include "http/endpoints/raft_metrics.hpp"
#include "http/status/cold_status.hpp"

namespace troupe::http {
namespace {

template <class Info>
struct asset_gauge {
  std::string_view name, help;
  uint64_t (*value)(const Info&);

  void begin(metrics_writer& w) const {
    w.family(name, metric_type::gauge, help, name.ends_with("_bytes") ? "bytes" : "");
  }
};

template <auto Member, class Info>
uint64_t gauge_member(const Info& info) {
  return static_cast<uint64_t>(info.*Member);
}

constexpr auto stream_gauges = std::to_array<asset_gauge<stream_state>>({
    {"troupe_stream_messages", "Messages in the stream.", gauge_member<&stream_state::messages>},
    {"troupe_stream_bytes", "Size of those messages.", gauge_member<&stream_state::bytes>},
    {"troupe_stream_first_sequence", "Of the oldest message.",
     gauge_member<&stream_state::first_seq>},
    {"troupe_stream_last_sequence", "Of the newest message.",
     gauge_member<&stream_state::last_seq>},
    {"troupe_stream_subjects", "Subjects with messages.",
     gauge_member<&stream_state::num_subjects>},
    {"troupe_stream_consumers", "Consumers of the stream.",
     gauge_member<&stream_state::consumer_count>},
});

constexpr auto consumer_gauges = std::to_array<asset_gauge<consumer_info>>({
    {"troupe_consumer_pending_messages", "Messages not delivered yet.",
     gauge_member<&consumer_info::num_pending>},
    {"troupe_consumer_ack_pending_messages", "Messages delivered and not acknowledged.",
     gauge_member<&consumer_info::num_ack_pending>},
    {"troupe_consumer_redelivered_messages", "Unacknowledged messages delivered more than once.",
     gauge_member<&consumer_info::num_redelivered>},
    {"troupe_consumer_waiting_pulls", "Pull requests that wait.",
     gauge_member<&consumer_info::num_waiting>},
    {"troupe_consumer_delivered_sequence", "Stream sequence of the newest delivered message.",
     [](const consumer_info& c) { return c.delivered.stream_seq; }},
    {"troupe_consumer_ack_floor_sequence", "Stream sequence up to which all is acknowledged.",
     [](const consumer_info& c) { return c.ack_floor.stream_seq; }},
});

void write_jetstream_totals(metrics_writer& w, const observe::jetstream_snapshot& all) {
  const auto by_storage = [&](const char* name, const char* help, auto memory, auto file) {
    w.family(name, metric_type::gauge, help, "bytes");
    w.sample({{"storage", "memory"}}, memory);
    w.sample({{"storage", "file"}}, file);
  };
  by_storage("troupe_jetstream_used_bytes", "Size of all streams.", all.memory, all.storage);
  by_storage("troupe_jetstream_reserved_bytes", "Sum of the streams' reservations.",
             all.reserved_memory, all.reserved_storage);
  by_storage("troupe_jetstream_max_bytes", "Limit of all streams together.", all.options.max_memory,
             all.options.max_storage);
  w.family("troupe_jetstream_api_requests", metric_type::counter, "Answered requests to the API.");
  w.sample(all.api.total);
  w.family("troupe_jetstream_api_errors", metric_type::counter, "Requests answered with an error.");
  w.sample(all.api.errors);
}

void write_store_metrics(metrics_writer& w, const observe::store_snapshot& store) {
  w.family("troupe_jetstream_unserved_streams", metric_type::gauge,
           "Stored streams that are in the quarantine, stored twice or not imported.");
  w.sample({{"reason", "quarantined"}}, store.quarantined.size());
  w.sample({{"reason", "stored_twice"}}, store.stored_twice.size());
  w.sample({{"reason", "not_imported"}}, store.unimported.count);
  w.family("troupe_stream_lost_messages", metric_type::gauge,
           "Messages lost to damage, until the operator clears the loss.");
  const size_t shown = std::min<size_t>(store.losses.size(), metrics_assets_max);
  for (const observe::stream_loss& loss : std::span(store.losses).first(shown))
    w.sample({{"account", loss.account}, {"stream", loss.stream}}, loss.messages);
}

struct job_series {
  std::string_view account, stream, consumer;
  const observe::job_snapshot* figures;
};

/// With a bound of their own, so that plain consumers do not crowd them out.
std::vector<job_series> job_series_of(const observe::jetstream_snapshot& all) {
  std::vector<job_series> out;
  for (const observe::jetstream_account_snapshot& account : all.accounts)
    for (const observe::stream_snapshot& stream : account.streams)
      for (const consumer_info& c : stream.consumers)
        if (const auto at = stream.jobs.find(c.name);
            at != stream.jobs.end() && c.config.is_durable() && out.size() < metrics_assets_max)
          out.push_back({account.name, c.stream_name, c.name, &at->second});
  return out;
}

void write_job_metrics(metrics_writer& w, std::span<const job_series> all) {
  using jobs = observe::job_snapshot;
  const auto family = [&](const char* name, metric_type type, const char* help,
                          uint64_t jobs::* member) {
    w.family(name, type, help);
    for (const job_series& one : all)
      w.sample({{"account", one.account}, {"stream", one.stream}, {"consumer", one.consumer}},
               one.figures->*member);
  };
  constexpr auto gauge = metric_type::gauge, counter = metric_type::counter;
  family("troupe_consumer_dead_letters", counter, "Dead letters that their stream has confirmed.",
         &jobs::stored_letters);
  family("troupe_consumer_lost_dead_letters", counter,
         "Messages removed before their dead letters were stored.", &jobs::lost_letters);
  family("troupe_consumer_waiting_dead_letters", gauge, "Dead letters not confirmed yet.",
         &jobs::waiting_letters);
  family("troupe_consumer_held_keys", gauge, "Keys whose messages wait for an earlier one.",
         &jobs::held_keys);
  family("troupe_consumer_held_messages", gauge, "Messages that wait for their keys.",
         &jobs::held_messages);
}

} // namespace

void write_jetstream_metrics(metrics_writer& w, const observe::jetstream_snapshot& all) {
  write_jetstream_totals(w, all);
  if (all.store) write_store_metrics(w, *all.store);
  if (all.cold) write_cold_metrics(w, *all.cold);
  write_raft_metrics(w, all);
  std::vector<std::pair<std::string_view, const stream_info*>> streams;
  std::vector<std::pair<std::string_view, const consumer_info*>> consumers;
  for (const observe::jetstream_account_snapshot& account : all.accounts)
    for (const observe::stream_snapshot& stream : account.streams) {
      if (streams.size() < metrics_assets_max) streams.emplace_back(account.name, &stream.info);
      if (stream.is_follower()) continue; // the leader reports the consumers
      // The random names of ephemeral consumers would make ever new series.
      for (const consumer_info& consumer : stream.consumers)
        if (!consumer.config.durable_name.empty() && consumers.size() < metrics_assets_max)
          consumers.emplace_back(account.name, &consumer);
    }
  for (const auto& row : stream_gauges) {
    row.begin(w);
    for (const auto& [account, info] : streams)
      w.sample({{"account", account}, {"stream", info->config.name}}, row.value(info->state));
  }
  for (const auto& row : consumer_gauges) {
    row.begin(w);
    for (const auto& [account, info] : consumers)
      w.sample({{"account", account}, {"stream", info->stream_name}, {"consumer", info->name}},
               row.value(*info));
  }
  write_job_metrics(w, job_series_of(all));
}

} // namespace troupe::http

#include "http/endpoints/historyz.hpp"

#include <algorithm>
#include <cmath>

#include "http/render.hpp"
#include "protocol/jetstream/asset_options.hpp"

namespace troupe::http {
namespace {

std::int64_t milliseconds_of(observe::wall_time time) {
  return std::chrono::duration_cast<std::chrono::milliseconds>(time.time_since_epoch()).count();
}

double in_tenths(double n) { return std::round(10 * n) / 10; }

double rise_per_second(std::uint64_t from, std::uint64_t to, std::chrono::duration<double> time) {
  return in_tenths(static_cast<double>(to - std::min(to, from)) / time.count());
}

void write_node_sample(json_writer& w, const node_sample& now, const node_sample& before) {
  const auto rate = [&](const char* name, std::uint64_t node_sample::* count) {
    w.member(name, rise_per_second(before.*count, now.*count, now.at - before.at));
  };
  w.begin_object();
  w.member("time", milliseconds_of(now.at));
  w.member("connections", now.connections);
  w.member("subscriptions", now.subscriptions);
  w.member("mem", now.memory);
  w.member("stored", now.stored);
  w.member("cpu", in_tenths(now.cpu_percent));
  rate("in_msgs", &node_sample::in_msgs);
  rate("out_msgs", &node_sample::out_msgs);
  rate("in_bytes", &node_sample::in_bytes);
  rate("out_bytes", &node_sample::out_bytes);
  now.clients.rates_since(before.clients, now.at - before.at).write(w, "client_rates");
  w.end_object();
}

void write_held_keys(json_writer& w, const std::vector<observe::held_key>& keys) {
  w.key("keys");
  w.begin_array();
  for (const observe::held_key& one : keys) {
    w.begin_object();
    w.member("key", one.key);
    w.member("waiting", one.waiting);
    w.member("seq", one.sequence);
    w.member("deliveries", one.deliveries);
    w.end_object();
  }
  w.end_array();
}

} // namespace

void write_job_figures(json_writer& w, const observe::stream_snapshot& stream,
                       const consumer_info& consumer) {
  const auto found = stream.jobs.find(consumer.name);
  if (found == stream.jobs.end()) return;
  const observe::job_snapshot& jobs = found->second;
  constexpr std::size_t longest_subject = 1024;
  w.member_if("dead_letter", options_of(consumer.config).dead_letter.substr(0, longest_subject));
  w.member_if("waiting_letters", jobs.waiting_letters);
  w.member_if("stored_letters", jobs.stored_letters);
  w.member_if("lost_letters", jobs.lost_letters);
  w.member_if("held_keys", jobs.held_keys);
  w.member_if("held_messages", jobs.held_messages);
}

void write_consumer_page(json_writer& w, const observe::stream_snapshot& stream,
                         const consumer_info& consumer, const std::deque<backlog_sample>& history) {
  w.key("consumer");
  write_json(w, consumer);
  w.member("leads", !stream.is_follower());
  write_job_figures(w, stream, consumer);
  if (!stream.keys.empty()) write_held_keys(w, stream.keys);
  if (stream.oldest.sequence != 0) {
    w.key("oldest");
    w.begin_object();
    w.member("seq", stream.oldest.sequence);
    if (const std::int64_t time = stream.oldest.read_time ? stream.oldest.read_time() : 0)
      w.member("time", to_text(api_time::at(time)));
    w.end_object();
  }
  w.key("samples");
  w.begin_array();
  for (const backlog_sample& one : history) {
    w.begin_object();
    w.member("time", milliseconds_of(one.at));
    w.member("num_pending", one.undelivered);
    w.member("num_ack_pending", one.unacked);
    w.end_object();
  }
  w.end_array();
}

void write_stream_page(json_writer& w, const observe::stream_snapshot& stream,
                       const std::deque<stream_sample>& history) {
  w.key("stream");
  write_json(w, stream.info);
  w.key("samples");
  w.begin_array();
  const stream_sample* before = nullptr;
  for (const stream_sample& one : history) {
    w.begin_object();
    w.member("time", milliseconds_of(one.at));
    w.member("messages", one.messages);
    w.member("bytes", one.bytes);
    if (before != nullptr)
      w.member("in_msgs", rise_per_second(before->last_seq, one.last_seq, one.at - before->at));
    w.end_object();
    before = &one;
  }
  w.end_array();
}

std::string render_historyz(const std::deque<node_sample>& samples) {
  return document([&](json_writer& w) {
    w.key("samples");
    w.begin_array();
    for (std::size_t i = 1; i < samples.size(); ++i) // the first one is only where rates begin
      write_node_sample(w, samples[i], samples[i - 1]);
    w.end_array();
  });
}

result<consumerz_options> parse_consumerz(const query& params) {
  consumerz_options out{{std::string(params.get("acc")), std::string(params.get("stream")),
                         std::string(params.get("name"))}};
  if (out.name[0].empty()) out.name[0] = "$G";
  if (!out.name[1].empty() && !out.name[2].empty()) return out;
  return error{errc::malformed, "name the consumer with stream and name, and its account with acc"};
}

result<std::string> render_consumerz(const consumerz_options& options,
                                     const observe::jetstream_snapshot* all,
                                     const std::deque<backlog_sample>& history) {
  const auto& [account_name, stream_name, name] = options.name;
  if (all != nullptr)
    for (const observe::jetstream_account_snapshot& account : all->accounts)
      for (const observe::stream_snapshot& stream : account.streams) {
        const auto found = std::ranges::find(stream.consumers, name, &consumer_info::name);
        if (account.name == account_name && stream.info.config.name == stream_name
            && found != stream.consumers.end())
          return document([&](json_writer& w) { write_consumer_page(w, stream, *found, history); });
      }
  return error{errc::not_found, "this server has no such consumer"};
}

} // namespace troupe::http

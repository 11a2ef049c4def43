#include "actors/jetstream/migrate/traffic_core.hpp"

#include <algorithm>

#include "protocol/headers.hpp"
#include "protocol/jetstream/ack_body.hpp"
#include "protocol/jetstream/ack_subject.hpp"
#include "protocol/jetstream/api_subject.hpp"
#include "protocol/jetstream/consumer_config.hpp"
#include "protocol/jetstream/pull_request.hpp"
#include "protocol/jetstream/stream_rules.hpp"
#include "protocol/jetstream/stream_traffic.hpp"

namespace troupe::jetstream {
namespace {

constexpr std::size_t reads_per_reader = 4, longest_noted_subject = 512;
constexpr std::chrono::hours longest_noted_read{24 * 30};

/// The moved stream would take these before it is compared. Its mirrors and sources have to create
/// and reset their consumers within the pause.
bool spoils_comparison(api_call call) {
  using enum api_call;
  return call == stream_update || call == stream_purge || call == message_delete
         || call == consumer_delete || call == consumer_pause;
}

} // namespace

void traffic_core::watch(std::span<const moving_stream> streams) {
  end();
  for (const moving_stream& stream : streams) {
    watched_.insert(stream.name);
    for (const std::string& subject : stream.subjects)
      subjects_.add(subject);
  }
}

void traffic_core::end() {
  watched_.clear();
  subjects_ = {};
  is_holding_ = false;
  acks_.clear();
  spans_ = 0;
}

bool traffic_core::is_held(std::string_view subject) const {
  if (!is_holding_) return false;
  if (const std::string_view stream = stream_of_traffic(subject); !stream.empty())
    return watched_.contains(stream);
  if (!subject.starts_with("$JS.API.")) return subjects_.contains(subject);
  // The router holds the other calls, until the catalog has the stream.
  const api_subject what = parse_api_subject(subject);
  return spoils_comparison(what.call) && watched_.contains(what.stream);
}

void traffic_core::note(const passing_message& m, nanos now) {
  if (m.subject.starts_with("$JS.ACK.")) return note_ack(m, now);
  if (!m.subject.starts_with("$JS.API.CONSUMER.")) return;
  const api_subject what = parse_api_subject(m.subject);
  if (what.call == api_call::consumer_next) {
    note_pull({std::string(what.stream), std::string(what.consumer), m.client}, m.reply, m.body,
              now);
  } else if (what.call == api_call::consumer_delete || what.call == api_call::consumer_reset) {
    if (consumer_acks* const of = acks_of(what.stream, what.consumer)) of->is_void = true;
  } else if (what.call == api_call::consumer_create) {
    create_consumer_request asked;
    if (!read_request(m.body, unknown_fields::ignored, asked) && asked.config.direct)
      note_reader({std::string(what.stream), {}, m.client},
                  {asked.config.deliver_subject, now + longest_noted_read}, now);
  }
}

traffic_core::consumer_acks* traffic_core::acks_of(std::string_view stream,
                                                   std::string_view consumer) {
  if (!watched_.contains(stream) || consumer.size() > max_asset_name_bytes) return nullptr;
  std::pair<std::string, std::string> key{stream, consumer};
  if (acks_.size() >= most_readers && !acks_.contains(key)) return nullptr;
  return &acks_[std::move(key)];
}

void traffic_core::note_ack(const passing_message& m, nanos now) {
  const ack_body body = parse_ack(m.body);
  if (watched_.empty() && body.kind != ack_kind::next) return;
  const auto about = parse_ack_subject(m.subject);
  if (!about) return;
  if (body.kind == ack_kind::next)
    note_pull({std::string(about->stream), std::string(about->consumer), m.client}, m.reply,
              body.argument, now);
  else if (body.kind != ack_kind::ack && body.kind != ack_kind::term) return;
  consumer_acks* const of = acks_of(about->stream, about->consumer);
  if (of == nullptr) return;
  spans_ -= of->acked.size();
  of->acked.add({about->stream_seq, about->stream_seq});
  if (spans_ + of->acked.size() > most_ack_spans) of->acked.drop_lowest();
  spans_ += of->acked.size();
}

void traffic_core::note_pull(reader who, std::string_view reply, std::string_view request,
                             nanos now) {
  pull_request asked;
  if (read_pull_request(request, asked) || (asked.no_wait && asked.expires == nanos{})) return;
  const bool expires = asked.expires > nanos{} && asked.expires < longest_noted_read;
  const nanos ends = now + (expires ? asked.expires : longest_noted_read);
  note_reader(std::move(who), {std::string(reply), ends, asked.batch, asked.max_bytes}, now);
}

void traffic_core::note_reader(reader who, waiting_read read, nanos now) {
  const auto& [stream, consumer, client] = who;
  if (!is_valid_publish_subject(read.subject)
      || std::max({stream.size(), consumer.size(), read.subject.size()}) > longest_noted_subject)
    return;
  if (now >= sweep_at_) {
    sweep_at_ = now + std::chrono::seconds(10);
    std::erase_if(readers_, [now](const auto& one) {
      return std::ranges::all_of(one.second, [now](const auto& old) { return old.ends <= now; });
    });
  }
  // Reads without an end outlive their clients; those with the lowest ids are the oldest.
  if (readers_.size() >= most_readers && !readers_.contains(who)) {
    const auto oldest = readers_.lower_bound({stream, {}, 0});
    readers_.erase(oldest == readers_.end() ? readers_.begin() : oldest);
  }
  std::vector<waiting_read>& reads = readers_[std::move(who)];
  std::erase_if(reads, [&](const waiting_read& old) { return old.subject == read.subject; });
  if (reads.size() == reads_per_reader) reads.erase(reads.begin());
  reads.push_back(std::move(read));
}

std::vector<seen_acks> traffic_core::acks() const {
  std::vector<seen_acks> out;
  out.reserve(acks_.size());
  for (const auto& [key, of] : acks_)
    out.push_back({key.first, key.second, of.acked.spans(), of.is_void});
  return out;
}

std::vector<traffic_core::wake_up> traffic_core::wake_readers(nanos now) {
  // After `409 Leadership Change` nats.js would wait for missing heartbeats, and nats-server goes
  // on sending them. A count that is too high only makes a client pull early.
  const auto timed_out = [](const waiting_read& read) {
    return status_headers(pull_statuses::request_timeout, read.batch, read.max_bytes);
  };
  // A copy that hears of deliveries that it lacks asks for a new consumer.
  const std::string missed = header_builder(100, "Idle Heartbeat")
                                 .add("Nats-Last-Consumer", std::to_string(INT64_MAX))
                                 .finish();
  std::vector<wake_up> out;
  for (const std::string& stream : watched_)
    for (auto at = readers_.lower_bound({stream, {}, 0});
         at != readers_.end() && std::get<0>(at->first) == stream; at = readers_.erase(at))
      for (const waiting_read& read : at->second)
        if (read.ends > now)
          out.push_back({read.subject, std::get<1>(at->first).empty() ? missed : timed_out(read)});
  return out;
}

} // namespace troupe::jetstream

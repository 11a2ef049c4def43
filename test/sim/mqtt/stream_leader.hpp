// One life of the server that leads `$MQTT_store` and `$MQTT_rmsgs`. It stands in for the streams'
// actors: gives the cores their turns, and holds their output until its job is committed.
#pragma once

#include <deque>
#include <optional>

#include "actors/jetstream/stream/stream_intake.hpp"
#include "actors/mqtt/retained/retained_core.hpp"
#include "protocol/mqtt/store_subjects.hpp"
#include "test/actors/fixtures/mqtt_node.hpp"
#include "test/sim/mqtt/session_world.hpp"

namespace troupe::mqtt::sim {

inline constexpr std::string_view will_replies = "$MQTT.store._.will.";

struct leader_parts {
  session_world& world;
  storage::file_system& files;
  std::function<void(const wire_message&)> publish;
  std::function<void()> on_disk_failure;
};

class served_stream final : public store_port {
public:
  served_stream(const leader_parts& parts, std::string_view name,
                std::function<store_step(const store_turn&)> work)
      : parts_(parts), world_(parts.world), work_(std::move(work)) {
    stream_config config;
    config.name = name;
    config.subjects = {">"};
    config.max_msg_size = -1;
    if (name == retained_stream) config.max_msgs_per_subject = 1;
    storage::store_options options;
    options.directory = '/' + config.name;
    options.segment_bytes = 16 * 1024;
    options.recent_bytes = world_.one_in(2) ? 0 : 1 << 20;
    options.random = [&world = world_] { return world.below(UINT64_MAX); };
    if (!parts.files.make_directory(options.directory)) throw std::runtime_error("no directory");
    auto opened = jetstream::open_store(parts.files, options, {}, unix_ns());
    if (!opened) throw std::runtime_error(opened.error().context);
    core.emplace(config, std::move(*opened),
                 std::make_unique<jetstream::stream_usage>(server_, account_, config.storage));
    committed_ = core->store().totals().last;
    turns.soon();
  }

  void send(std::string_view subject, std::string_view headers, std::string_view body) override {
    output_.push_back({std::string(subject), {}, std::string(headers), std::string(body)});
  }
  void retain(const message_parts& record, stream_seq will) override {
    parts_.publish({std::string(record.subject),
                    std::string(will_replies) + std::to_string(value(will)),
                    std::string(record.headers), std::string(record.body)});
  }
  bool has_room(std::string_view) override { return !world_.is_full; }
  void report(std::string_view category, std::string text) override {
    world_.expect(category == "full", "the store reports: " + text);
  }

  int64_t unix_ns() const { return (troupe::test::mqtt_epoch + world_.time).count(); }
  void wake_at(int64_t unix_ms) {
    if (unix_ms != INT64_MAX)
      turns.at(std::chrono::milliseconds(unix_ms) - troupe::test::mqtt_epoch);
  }
  bool holds_output() const {
    return std::ranges::any_of(commits_, [](const commit& one) { return !one.output.empty(); });
  }

private:
  struct commit {
    std::shared_ptr<storage::write_job> job;
    std::vector<wire_message> output;
    bool is_written = false;
  };

  void turn() {
    const store_step step =
        work_({unix_ns(), committed_, world_.max_payload, never_expires, true, is_reading_});
    if (step.has_more) turns.soon();
    if (step.missing) {
      world_.count(rare_path::awaited_read);
      is_reading_ = true;
      read_.at(world_.time + world_.up_to(world_.disk_latency));
    }
    commit next{core->store().take_job(), std::exchange(output_, {})};
    if (!next.job && next.output.empty()) return;
    commits_.push_back(std::move(next));
    if (commits_.size() == 1) disk_.at(world_.time + world_.up_to(world_.disk_latency));
  }

  /// In two steps, so that a crash may lose the output of a job that is on the disk.
  void advance_disk() {
    const bool writes = !commits_.front().is_written;
    for (commit& one : commits_)
      if (writes && !std::exchange(one.is_written, true) && one.job && !one.job->run())
        return parts_.on_disk_failure();
    for (; !writes && !commits_.empty() && commits_.front().is_written; commits_.pop_front()) {
      if (const auto& job = commits_.front().job) {
        core->store().committed(*job);
        committed_ = job->last();
        turns.soon();
      }
      for (const wire_message& one : commits_.front().output)
        parts_.publish(one);
    }
    if (!commits_.empty()) disk_.at(world_.time + world_.up_to(world_.disk_latency));
  }

  const leader_parts& parts_;
  session_world& world_;
  std::function<store_step(const store_turn&)> work_;
  std::shared_ptr<jetstream::usage_meter> server_ = std::make_shared<jetstream::usage_meter>(),
                                          account_ = std::make_shared<jetstream::usage_meter>();

public:
  std::optional<jetstream::stream_core> core;
  alarm turns{world_, [this] { turn(); }};

private:
  alarm disk_{world_, [this] { advance_disk(); }};
  alarm read_{world_, [this] {
                is_reading_ = false;
                turns.soon();
              }};
  std::vector<wire_message> output_;
  std::deque<commit> commits_;
  stream_seq committed_{};
  bool is_reading_ = false;
};

class stream_leader {
public:
  explicit stream_leader(leader_parts parts) : parts_(std::move(parts)) {}

  void receive(const wire_message& m) {
    if (m.subject.starts_with("$JS.API.")) {
      parts_.publish({m.reply, {}, {}, R"({"streams":["$MQTT_store","$MQTT_rmsgs"]})"});
    } else if (m.subject.starts_with(retained_prefix)) {
      intake_.publish({m.subject, m.reply, m.headers, m.body}, retained_.unix_ns(), pub_acks_);
      retained_.turns.soon();
    } else if (m.subject.starts_with(will_replies)) {
      parts_.world.count(rare_path::retained_will);
      store_.on_will_answer(stream_seq{std::stoull(m.subject.substr(will_replies.size()))},
                            m.body.find("\"error\"") == std::string::npos
                                ? will_verdict::current
                                : will_verdict::superseded);
      sessions_.turns.soon();
    } else if (m.subject.ends_with(pages_token)) {
      pages_.on_request(m.body, m.reply);
      retained_.turns.soon();
    } else {
      store_.on_parcel(m.body);
      sessions_.turns.soon();
    }
  }

  std::optional<observe::mqtt_store_figures> figures() const { return store_.figures(); }
  uint64_t records(record_kind kind) const {
    return *sessions_.core->store().messages_from(std::string(1, static_cast<char>(kind)), {});
  }
  bool holds_output() const { return sessions_.holds_output(); }

private:
  store_step serve_sessions(const store_turn& turn) {
    const store_step step = store_.work(turn);
    if (store_.take_changed()) sessions_.core->note_removals();
    sessions_.wake_at(store_.next_due_ms());
    return step;
  }
  store_step serve_retained(const store_turn& turn) {
    while (intake_.next_due() <= turn.unix_ns)
      if (const auto work = intake_.advance(turn.unix_ns, pub_acks_)) work();
    std::exchange(pub_acks_, {})
        .for_each([this](jetstream::answer_kind, std::string_view subject, std::string_view headers,
                         std::string_view body) { retained_.send(subject, headers, body); });
    return pages_.work(turn);
  }

  const leader_parts parts_;
  served_stream sessions_{parts_, session_stream,
                          [this](const store_turn& turn) { return serve_sessions(turn); }};
  served_stream retained_{parts_, retained_stream,
                          [this](const store_turn& turn) { return serve_retained(turn); }};
  store_core store_{sessions_.core->store(), sessions_, {}, parts_.world.below(UINT64_MAX) | 1};
  jetstream::stream_facts facts_;
  jetstream::stream_intake intake_{*retained_.core, facts_};
  jetstream::held_answers pub_acks_;
  retained_core pages_{*retained_.core, retained_};
};

} // namespace troupe::mqtt::sim

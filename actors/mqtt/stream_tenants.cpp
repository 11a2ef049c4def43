#include "actors/mqtt/stream_tenants.hpp"

#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include "actors/jetstream/commit/commit_log.hpp"
#include "actors/jetstream/report/cluster_board.hpp"
#include "actors/jetstream/stream/cluster_tools.hpp"
#include "actors/jetstream/stream/stream_bus.hpp"
#include "actors/jetstream/stream/stream_spawn.hpp"
#include "actors/mqtt/channel/api_calls.hpp"
#include "actors/mqtt/retained/retained_core.hpp"
#include "actors/mqtt/store/store_core.hpp"
#include "actors/mqtt/store/store_limits.hpp"
#include "actors/raft/raft_network.hpp"
#include "actors/reactor/machine_port.hpp"
#include "actors/reactor/processors.hpp"
#include "actors/session/client_hub.hpp"
#include "protocol/jetstream/session_stream_rules.hpp"
#include "protocol/number_text.hpp"

namespace troupe::mqtt {

namespace {

using jetstream::request_step;

constexpr std::string_view will_token = "will.";
constexpr int64_t board_interval_ns = 100 * jetstream::millisecond_ns;

int64_t wall_ns_of(int64_t unix_ms) {
  constexpr int64_t latest_ms = jetstream::never / jetstream::millisecond_ns;
  return unix_ms >= latest_ms ? jetstream::never
                              : std::max<int64_t>(unix_ms, 0) * jetstream::millisecond_ns;
}

store_limits::meter reading_of(const jetstream::storage_meter& meter) {
  return {meter.limit, meter.used + meter.others};
}

store_limits own_limits_of(const jetstream::stream_core& stream) {
  const storage::store_state own = stream.store().totals();
  const jetstream::storage_meter& server = stream.usage().server();
  return {.bytes = static_cast<int64_t>(own.bytes),
          .records = static_cast<int64_t>(own.messages),
          .max_bytes = stream.config().max_bytes,
          .max_msgs = stream.config().max_msgs,
          .account = reading_of(stream.usage().account()),
          .server = reading_of(server),
          .volume_room = server.volume ? std::optional(server.volume->room()) : std::nullopt,
          .is_disk_full = stream.is_disk_full()};
}

/// Returns the followers that are up: no session is ended for a server that may never return.
std::vector<store_limits::follower> followers_of(const jetstream::tenant_parts& stream) {
  constexpr uint64_t max_reported_bytes = uint64_t{1} << 55; // a peer's figures overflow no sum
  std::vector<store_limits::follower> found;
  const auto& cluster = stream.setup.tools->cluster;
  if (!cluster) return found;
  const raft::raft_port& port = cluster->network->port(stream.bus.reactor());
  cluster->board->with_directory([&](const jetstream::stream_directory& all) {
    const auto listed =
        all.find({std::string(stream.bus.account_name()), stream.core.config().name});
    if (!listed) return;
    const bool is_in_memory = listed->storage == storage_type::memory;
    for (const raft::node_id node : listed->peers) {
      const raft::peer_state* peer = node != cluster->self ? port.peer(node) : nullptr;
      if (peer == nullptr || !peer->is_up) continue;
      const uint64_t others =
          all.bytes_on(node, listed->storage) - all.figures_of(listed->id).bytes;
      found.push_back({is_in_memory ? peer->facts.memory_room : peer->facts.disk_room,
                       static_cast<int64_t>(std::min(others, max_reported_bytes)),
                       is_in_memory ? peer->facts.is_memory_full : peer->facts.is_disk_full});
    }
  });
  return found;
}

/// The stream as a core sees it.
class tenant_port final : public store_port {
public:
  explicit tenant_port(const jetstream::tenant_parts& stream, link_test has_links = nullptr)
      : s(stream), has_links_(has_links) {}

  void send(std::string_view subject, std::string_view headers, std::string_view body) override {
    s.commits.after_messages().add(jetstream::answer_kind::only_if_committed, subject, headers,
                                   body);
  }
  void retain(const message_parts& record, stream_seq will) override {
    s.bus.post({std::string(record.subject), std::string(record.headers), std::string(record.body),
                subject(will_token) + std::to_string(value(will))});
  }
  bool has_room(std::string_view record) override {
    jetstream::incoming_message m{jetstream::message_origin::client, "m", {}, record};
    return !s.core.check(m, nullptr, now_).has_value();
  }
  bool is_gone(channel_id id) override {
    return has_links_ && !has_links_(options())
           && s.bus.shard().core().match(subject_of(id)).empty();
  }
  void report(std::string_view category, std::string text) override {
    report_trouble(s.bus.account_name(), category, std::move(text));
  }

  store_turn begin_turn(int64_t now, bool is_reading) {
    now_ = now;
    return {now,
            s.commits.committed(),
            options().max_payload,
            options().mqtt.longest_absence_s(),
            s.commits.takes_deliveries(),
            is_reading,
            s.core.clock().is_trusted()};
  }
  request_step end_turn(const store_step& step) const {
    s.commits.touch_readers(s.turns.home().now());
    if (step.has_more) s.turns.next_turn();
    return step.missing ? request_step{request_step::outcome::needs_read, *step.missing}
                        : request_step{};
  }
  std::string subject(std::string_view token) const {
    return store_prefix_of(s.setup.facts.domain).append(token);
  }
  /// A client chooses where its consumer delivers, so a delivery is no server's word.
  jetstream::bus_subscriptions::handler from_servers(jetstream::bus_subscriptions::handler take) {
    return [this, take = std::move(take)](const routing::message& m) {
      if (!m.stream_subject.empty()) return;
      take(m);
      s.turns.soon();
    };
  }
  const config::server_options& options() const {
    return *s.setup.tools->hubs.at(s.bus.reactor())->policy().options;
  }

  const jetstream::tenant_parts s;

private:
  link_test has_links_;
  int64_t now_ = 0;
};

std::string_view body_of(const routing::message& m) { return m.payload.substr(m.headers().size()); }

class store_tenant final : public jetstream::stream_tenant {
public:
  store_tenant(const jetstream::tenant_parts& stream, std::shared_ptr<node_board> board,
               link_test has_links, uint64_t memory_bytes)
      : port_(stream, has_links), board_(std::move(board)), memory_bytes_(memory_bytes),
        life_(random_seed() | 1), copy_queue_(copy_queue_of(life_)),
        core_(stream.core.store(), port_, stream.setup.facts.domain, life_),
        channels_(stream.bus, port_.from_servers([this](const routing::message& m) {
          if (m.subject.ends_with(inquiry_token)) core_.on_inquiry(body_of(m), m.reply);
          else if (m.subject.ends_with(".0")) core_.on_parcel(body_of(m));
          else on_pub_ack(m);
        }),
                  stream.bus.queue()),
        copies_(stream.bus, port_.from_servers([this](const routing::message& m) {
          core_.on_copy({m.subject.substr(copy_prefix.size()), m.headers(), body_of(m)}, m.reply);
        }),
                copy_queue_) {
    channels_.set_private({port_.subject(partition_token), port_.subject(inquiry_token),
                           port_.subject(will_token) + '*'});
    copies_.set_private({std::string(copy_prefix) + '>'});
    stream.turns.soon();
  }
  ~store_tenant() override { board_->erase(this); }
  store_tenant(const store_tenant&) = delete;
  store_tenant& operator=(const store_tenant&) = delete;

  bool shares_stream() const override { return false; }
  request_step work(int64_t now, bool is_reading) override {
    if (is_closed_) return {};
    store_turn turn = port_.begin_turn(now, is_reading);
    bound_sessions(turn);
    const store_step step = core_.work(turn);
    if (core_.take_changed()) port_.s.core.note_removals();
    show(now);
    return port_.end_turn(step);
  }
  int64_t next_due() const override {
    return is_closed_ ? jetstream::never : std::min(wall_ns_of(core_.next_due_ms()), show_at_);
  }
  void flush() override {
    core_.flush(port_.s.commits.committed());
    if (core_.take_changed()) port_.s.core.note_removals();
  }
  void close() override {
    is_closed_ = true;
    channels_.set({});
    copies_.set({});
    board_->erase(this);
  }

private:
  void bound_sessions(store_turn& turn) {
    const int64_t share = port_.options().mqtt.max_session_bytes, now = turn.unix_ns;
    if (share > 0) turn.share_bytes = static_cast<uint64_t>(share);
    if (share != 0) return;
    // All streams of the node share the directory's lock.
    if (now < followers_at_ || now >= followers_at_ + board_interval_ns) {
      followers_ = followers_of(port_.s);
      followers_at_ = now;
    }
    store_limits limits = own_limits_of(port_.s.core);
    limits.memory_bytes = static_cast<int64_t>(memory_bytes_);
    limits.followers = followers_;
    turn.share_bytes = limits.default_share();
    turn.room = limits.room(turn.max_payload);
  }
  void on_pub_ack(const routing::message& m) {
    const api_response ack(reader_, body_of(m));
    if (ack.is_transient() || (ack.is_ok() && ack["domain"].text() != port_.s.setup.facts.domain))
      return;
    const bool is_superseded = ack.is(api_errc::stream_wrong_last_sequence);
    if (!ack.is_ok() && !is_superseded)
      port_.report("retained", "a will is not retained: " + ack.why());
    const std::string_view number = m.subject.substr(m.subject.rfind('.') + 1);
    core_.on_will_answer(stream_seq{leading_number<uint64_t>(number).value_or(0)},
                         is_superseded ? will_verdict::superseded : will_verdict::current);
  }
  /// At most ten times a second, and once more after the last turn.
  void show(int64_t now) {
    if (now >= shown_at_ && now < shown_at_ + board_interval_ns) {
      show_at_ = shown_at_ + board_interval_ns;
      return;
    }
    shown_at_ = now;
    show_at_ = jetstream::never;
    observe::mqtt_account row;
    row.name = port_.s.bus.account_name();
    row.domain = port_.s.setup.facts.domain;
    row.is_served_here = true;
    row.store = core_.figures();
    board_->set(this, std::move(row));
  }

  tenant_port port_;
  std::shared_ptr<node_board> board_;
  uint64_t memory_bytes_, life_;
  std::string copy_queue_;
  store_core core_;
  jetstream::bus_subscriptions channels_, copies_;
  json_reader reader_;
  std::vector<store_limits::follower> followers_;
  int64_t followers_at_ = 0, shown_at_ = 0, show_at_ = jetstream::never;
  bool is_closed_ = false;
};

class retained_tenant final : public jetstream::stream_tenant {
public:
  explicit retained_tenant(const jetstream::tenant_parts& stream)
      : port_(stream), core_(stream.core, port_),
        requests_(stream.bus, port_.from_servers([this](const routing::message& m) {
          core_.on_request(body_of(m), m.reply);
        }),
                  stream.bus.queue()) {
    requests_.set_private({port_.subject(pages_token)});
    stream.turns.soon();
  }

  bool shares_stream() const override { return true; }
  request_step work(int64_t now, bool is_reading) override {
    is_reading_ = is_reading;
    if (is_closed_) return {};
    const store_step step = core_.work(port_.begin_turn(now, is_reading));
    is_reading_ |= step.missing.has_value();
    return port_.end_turn(step);
  }
  int64_t next_due() const override {
    return is_closed_ || is_reading_ ? jetstream::never : wall_ns_of(core_.next_due_ms());
  }
  void flush() override {}
  void close() override {
    is_closed_ = true;
    requests_.set({});
  }

private:
  tenant_port port_;
  retained_core core_;
  jetstream::bus_subscriptions requests_;
  bool is_closed_ = false, is_reading_ = false;
};

} // namespace

jetstream::tenant_factory make_tenant_factory(std::shared_ptr<node_board> board,
                                              link_test has_links) {
  return [board = std::move(board), has_links, memory = usable_memory()](
             const jetstream::tenant_parts& stream) -> std::unique_ptr<jetstream::stream_tenant> {
    const stream_config& config = stream.core.config();
    if (is_session_stream(config))
      return std::make_unique<store_tenant>(stream, board, has_links, memory);
    if (config.name == retained_stream) return std::make_unique<retained_tenant>(stream);
    return nullptr;
  };
}

} // namespace troupe::mqtt

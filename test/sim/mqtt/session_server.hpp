// One life of a server with MQTT clients. It stands in for the actors of channel and connections,
// and for their sockets.
#pragma once

#include "test/actors/fixtures/mqtt_node.hpp"
#include "test/protocol/mqtt_packets.hpp"
#include "test/sim/mqtt/session_ledger.hpp"

namespace troupe::mqtt::sim {

/// A TCP connection. Each call of a reader gets one packet; an empty one is the end.
struct client_socket : std::enable_shared_from_this<client_socket> {
  struct direction {
    std::function<void(const std::string&)> reader;
    nanos last_arrival{};
  };

  client_socket(session_world& in, size_t its_number) : world(in), number(its_number) {}
  void write(direction& way, std::string packet) {
    way.last_arrival = std::max(way.last_arrival, world.time + world.up_to(world.latency));
    world.after(way.last_arrival - world.time,
                [self = shared_from_this(), &way, packet = std::move(packet)] {
                  if (const auto reader = way.reader; reader && (!self->is_cut || packet.empty()))
                    reader(packet);
                });
  }

  session_world& world;
  const size_t number; // in the ledger
  direction up, down;
  bool is_cut = false;
};

class session_server {
public:
  session_server(session_world& world, session_ledger& ledger, size_t place,
                 std::function<void(const wire_message&)> publish)
      : world_(world), ledger_(ledger), node_(world.time, channel_id{world.below(UINT64_MAX)},
                                              {.outlook = store_outlook::expected,
                                               .api_prefix = "$JS.API.",
                                               .is_linked = true,
                                               .max_payload = world.max_payload,
                                               .node_hash = "node" + std::to_string(place)}) {
    options_.max_ack_pending = world.one_in(2) ? 3 : 100;
    options_.ack_wait = world.one_in(2) ? 300ms : 30s;
    node_.on_work = [this] { turns_.soon(); };
    node_.forward = [publish = std::move(publish)](const routed_publish& m) {
      publish({std::string(m.subject), std::string(m.reply), std::string(m.headers),
               std::string(m.body)});
      return true;
    };
  }
  /// A crash: nothing leaves any more.
  ~session_server() {
    node_.forward = nullptr;
    for (const size_t number : accepted_)
      ledger_.connections.at(number).has_crashed = true;
    for (const auto& [number, one] : connections_)
      one->crash();
  }
  session_server(const session_server&) = delete;
  session_server& operator=(const session_server&) = delete;

  void accept(const std::shared_ptr<client_socket>& socket) {
    accepted_.push_back(socket->number);
    ledger_.connections.at(socket->number).is_given_up = world_.time < given_up_until_;
    connections_.emplace(socket->number, std::make_unique<connection>(*this, socket));
  }
  bool wants(std::string_view subject) { return !node_.shard.match(subject).plain.empty(); }
  void receive(const wire_message& m) {
    const auto in =
        m.subject == subject_of(node_.channel.id()) ? read_parcel(m.body) : std::nullopt;
    if (in && in->head.kind == parcel_kind::answers) heard_store_at_ = world_.time;
    node_.deliver(m.view());
  }
  /// The store may give the channel up, which learns that by `until`.
  void expect_to_be_given_up(nanos until) {
    given_up_until_ = until;
    for (const size_t number : accepted_)
      ledger_.connections.at(number).is_given_up = true;
  }

private:
  class connection final : public troupe::test::mqtt_node_port {
  public:
    connection(session_server& server, std::shared_ptr<client_socket> socket)
        : mqtt_node_port(server.node_), server_(server), socket_(std::move(socket)),
          story_(server.ledger_.connections.at(socket_->number)),
          core_(*this, server.node_.space, {&server.settings_, &server.options_}) {
      socket_->up.reader = [this](const std::string& packet) {
        input_ += packet;
        is_at_end_ |= packet.empty();
        turns_.soon();
      };
      core_.begin(now());
    }
    ~connection() { socket_->up.reader = nullptr; }
    connection(const connection&) = delete;
    connection& operator=(const connection&) = delete;

    void crash() {
      core_.shut(closed_reason::read_error, false);
      story_.has_ended = true;
      socket_->is_cut = true;
      socket_->write(socket_->down, {});
    }

  private:
    void turn() {
      if (story_.has_ended) return;
      if (!closed_ && !input_.empty()) input_.erase(0, core_.on_bytes(input_, now()));
      if (is_taken_over_) core_.end({}, closed_reason::duplicate_client_id);
      if (is_at_end_) core_.end({}, closed_reason::read_error);
      if (core_.deadline() <= now()) core_.on_deadline(now(), false);
      if (!closed_) return turns_.at(core_.deadline());
      story_.has_ended = true;
      story_.has_disconnected = closed_ == closed_reason::client_closed;
      server_.judge_close(*socket_, *closed_);
      core_.shut(*closed_, false);
      socket_->write(socket_->down, {});
      for (const auto& [number, other] : server_.connections_)
        if (std::exchange(other->awaited_, other->awaited_ == this ? nullptr : other->awaited_)
            == this)
          other->core_.on_id_free(now());
    }

    bool deliver(routing::subscription& sub, const routing::message& m) override {
      return core_.deliver(sub, m, now()).is_taken;
    }
    void send(std::string_view bytes) override {
      if (bytes[0] == 0x20 && bytes[3] == 0) {
        story_.is_accepted = true;
        story_.is_unknown_to_store |=
            story_.is_clean && now() - story_.opened_at >= mqtt_core::clean_patience;
        turns_.soon();
      }
      socket_->write(socket_->down, std::string(bytes));
    }
    void send_publish(const publish_head& head, std::string_view payload, buffer*) override {
      socket_->write(socket_->down, troupe::test::mqtt_publish(head, payload));
    }
    void close(closed_reason reason) override {
      closed_ = reason;
      turns_.soon();
    }
    void close_taken_over() override {
      is_taken_over_ = true;
      turns_.soon();
    }
    void wake(bool) override { turns_.soon(); }
    claim_outcome claim_id(std::optional<nanos>) override {
      for (const auto& [number, other] : server_.connections_) {
        if (other.get() == this || other->story_.has_ended
            || other->core_.client_id() != core_.client_id())
          continue;
        other->close_taken_over();
        awaited_ = other.get();
      }
      return awaited_ ? claim_outcome::awaited : claim_outcome::granted;
    }

    session_server& server_;
    std::shared_ptr<client_socket> socket_;
    connection_story& story_;
    mqtt_core core_;
    alarm turns_{server_.world_, [this] { turn(); }};
    std::string input_;
    std::optional<closed_reason> closed_;
    const connection* awaited_ = nullptr;
    bool is_at_end_ = false, is_taken_over_ = false;
  };

  /// A server closes a client that is still there only for a reason that the documents name.
  void judge_close(const client_socket& socket, closed_reason why) {
    const connection_story& story = ledger_.connections.at(socket.number);
    const std::string what =
        "connection " + std::to_string(socket.number) + " is closed: " + std::string(to_text(why));
    world_.trace(what);
    if (why == closed_reason::duplicate_client_id) world_.count(rare_path::takeover);
    if (!socket.down.reader) return;
    const bool is_store = why == closed_reason::session_store_failure;
    if (is_store && !story.is_accepted) world_.count(rare_path::refused_connect);
    else if (is_store && story.is_given_up) world_.count(rare_path::channel_given_up);
    else if (is_store && world_.time - heard_store_at_ > 24s) world_.count(rare_path::let_go);
    else if (is_store) world_.expect(story.may_meet_full_store, what);
    else world_.expect(why == closed_reason::duplicate_client_id && story.is_contested, what);
  }

  void turn() {
    if (node_.channel.work()) turns_.soon();
    turns_.at(node_.channel.next_due());
  }

  session_world& world_;
  session_ledger& ledger_;
  session_settings settings_;
  config::mqtt_options options_;
  alarm turns_{world_, [this] { turn(); }};
  troupe::test::mqtt_node node_;
  std::map<size_t, std::unique_ptr<connection>> connections_;
  std::vector<size_t> accepted_;
  nanos given_up_until_{}, heard_store_at_ = world_.time;
};

} // namespace troupe::mqtt::sim

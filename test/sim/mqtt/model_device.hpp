// A client that follows the standard: it keeps the state of QoS 1 and 2 for as long as its session.
#pragma once

#include "test/sim/mqtt/session_server.hpp"

namespace troupe::mqtt::sim {

class model_device {
public:
  /// False: that server is down.
  using dialer = std::function<bool(size_t server, const std::shared_ptr<client_socket>&)>;

  model_device(session_world& world, session_ledger& ledger, size_t number, dialer dial)
      : world_(world), ledger_(ledger), number_(number), dial_(std::move(dial)) {}

  size_t number() const { return number_; }
  bool is_done() const {
    return is_accepted_ && outgoing_.empty() && unreleased_.empty() && !request_;
  }

  void connect() {
    if (socket_ || world_.time < rests_until_) return;
    const size_t server = world_.below(session_world::servers);
    open_story(server);
    const auto socket = std::make_shared<client_socket>(world_, ledger_.connections.size() - 1);
    if (!dial_(server, socket)) return;
    socket_ = socket;
    socket_->down.reader = [this](const std::string& packet) {
      packet.empty() ? leave("is closed") : take(packet);
    };
    troupe::test::mqtt_connect hello{level_, "d" + std::to_string(number_)};
    hello.clean_start = is_clean_ || starts_anew_;
    if (story().has_will) hello.will_topic = "w/" + std::to_string(socket_->number);
    hello.will_retain = story().has_will && world_.one_in(3);
    if (!is_clean_) append_property(hello.properties, {property_id::session_expiry, 100'000});
    if (level_ != version::v5) hello.properties.clear();
    trace("connects to server " + std::to_string(server) + (hello.clean_start ? ", clean" : "")
          + (level_ == version::v5 ? ", MQTT 5" : ""));
    write(hello.packet());
  }
  /// The server learns it after `unnoticed`.
  void drop(nanos unnoticed) {
    if (!socket_) return;
    socket_->is_cut = true;
    world_.after(unnoticed, [socket = socket_] { socket->write(socket->up, {}); });
    leave("drops");
  }
  void disconnect() {
    if (!is_accepted_) return;
    write(troupe::test::mqtt_packet(packet_type::disconnect));
    write({});
    leave("disconnects");
  }
  void start_anew() {
    if (socket_ || level_ != version::v5) return;
    starts_anew_ = true;
    forget_session();
  }

  void publish(std::string topic, bool retain) {
    if (!is_accepted_ || outgoing_.size() >= packet_ids) return;
    do
      last_id_ = last_id_ % packet_ids + 1;
    while (find(packet_id{last_id_}) != outgoing_.end());
    const size_t message = ledger_.add_message({.publisher = number_,
                                                .session = session_,
                                                .topic = std::move(topic),
                                                .qos = static_cast<uint8_t>(1 + world_.below(2)),
                                                .retain = retain,
                                                .connection = socket_->number,
                                                .may_be_refused = world_.is_full});
    send(outgoing_.emplace_back(outgoing{packet_id{last_id_}, message}));
  }
  void change_filter(const std::string& filter, bool subscribes) {
    if (!is_accepted_ || request_) return;
    trace((subscribes ? "subscribes to " : "unsubscribes from ") + filter);
    request_ = filter;
    if (const auto old = promises_.find(filter); !subscribes && old != promises_.end()) {
      old->second->holds = false;
      promises_.erase(old);
    }
    write(troupe::test::mqtt_subscribe(level_, filter,
                                       subscribes ? std::optional(qos_) : std::nullopt));
  }

  std::map<std::string, size_t> retained; // that it has got, by topic

private:
  /// Few, so that they are used again soon.
  static constexpr uint16_t packet_ids = 8;
  struct outgoing {
    packet_id id{};
    size_t message = 0;
    bool is_received = false;
  };

  connection_story& story() { return ledger_.connections.at(socket_->number); }
  void trace(const std::string& what) const {
    world_.trace("device " + std::to_string(number_) + " on " + std::to_string(socket_->number)
                 + ' ' + what);
  }
  void write(std::string packet) { socket_->write(socket_->up, std::move(packet)); }
  void acknowledge(packet_type type, packet_id id) {
    write(std::string(encoded_ack(level_, type, id).view()));
  }
  std::vector<outgoing>::iterator find(packet_id id) {
    return std::ranges::find(outgoing_, id, &outgoing::id);
  }

  /// The store orders two CONNECTs by their ages only if the first has waited for 500 ms.
  void open_story(size_t server) {
    bool is_contested = false;
    for (connection_story& other : ledger_.connections) {
      if (other.device != number_) continue;
      other.is_contested = true;
      is_contested |= !other.is_accepted && world_.time - other.opened_at < 1s;
    }
    ledger_.connections.push_back({.device = number_,
                                   .server = server,
                                   .opened_at = world_.time,
                                   .is_clean = is_clean_,
                                   .has_will = !world_.one_in(3),
                                   .is_unknown_to_store = is_clean_ && world_.is_full,
                                   .is_contested = is_contested,
                                   .may_meet_full_store = world_.is_full});
  }
  void leave(const std::string& how) {
    trace(how);
    // A Clean Start that is still on its way would end the session of the next connection.
    if (starts_anew_) rests_until_ = world_.time + 1s;
    std::exchange(socket_, nullptr)->down.reader = nullptr;
    is_accepted_ = false;
    request_.reset();
    if (is_clean_) forget_session();
  }
  void forget_session() {
    for (const auto& [filter, one] : std::exchange(promises_, {}))
      one->holds = false;
    outgoing_.clear();
    unreleased_.clear();
    has_session_ = false;
    ++session_;
  }

  void send(const outgoing& one) {
    if (one.is_received) return acknowledge(packet_type::pubrel, one.id);
    message_story& m = ledger_.messages.at(one.message);
    m.may_be_refused |= world_.is_full;
    if (++m.sends > 1 && m.qos == 2) world_.count(rare_path::repeated_publish);
    trace("publishes " + std::to_string(one.message) + " on " + m.topic + ", QoS "
          + std::to_string(m.qos) + ", id " + std::to_string(static_cast<unsigned>(one.id)));
    write(troupe::test::mqtt_publish({level_, m.qos, m.sends > 1, m.retain, one.id, m.topic},
                                     std::to_string(one.message)
                                         + std::string(one.message % 50, ' ')));
  }

  void take(const std::string& packet) {
    frame in;
    ack_packet ack;
    world_.expect(!read_frame(packet, SIZE_MAX, in) && in.is_whole, "a malformed packet");
    if (in.type == packet_type::connack) return on_connack(in.body[0] != 0, in.body[1] != 0);
    world_.expect(is_accepted_, "a packet before the CONNACK");
    if (in.type == packet_type::publish) return on_publish(in);
    if (in.type == packet_type::disconnect) return;
    if (in.type == packet_type::suback || in.type == packet_type::unsuback)
      return on_filter_ack(in.type == packet_type::suback
                           && !is_failure(static_cast<reason>(in.body.back())));
    world_.expect(!decode_ack(in, level_, ack), "a malformed acknowledgement");
    trace("gets " + std::string(name_of(in.type)) + ", id "
          + std::to_string(static_cast<unsigned>(ack.id))
          + (is_failure(ack.code) ? ", refused" : ""));
    if (in.type != packet_type::pubrel) return on_ack(in.type, ack);
    unreleased_.erase(ack.id);
    acknowledge(packet_type::pubcomp, ack.id);
  }
  void on_connack(bool is_present, bool is_refused) {
    trace(is_refused ? "is refused" : is_present ? "resumes" : "has a new session");
    if (is_refused) return;
    world_.expect(is_present || !has_session_,
                  "the session of device " + std::to_string(number_) + " is lost");
    world_.expect(!is_present || !(is_clean_ || starts_anew_), "a clean start finds a session");
    if (is_present) world_.count(rare_path::resumed_session);
    is_accepted_ = true;
    has_session_ = !is_clean_;
    starts_anew_ = false;
    for (const outgoing& one : outgoing_)
      send(one);
  }
  void on_filter_ack(bool is_subscribed) {
    world_.expect(request_.has_value(), "an answer without a SUBSCRIBE");
    const std::string filter = std::exchange(request_, std::nullopt).value_or("");
    trace((is_subscribed ? "has " : "has not ") + filter);
    if (is_subscribed && !promises_.contains(filter))
      promises_[filter] = ledger_.add_promise(number_, filter);
  }
  void on_ack(packet_type type, const ack_packet& ack) {
    const auto one = find(ack.id);
    world_.expect(one != outgoing_.end(), "an acknowledgement without a message");
    if (one == outgoing_.end()) return;
    message_story& m = ledger_.messages.at(one->message);
    if (type != packet_type::pubcomp && is_failure(ack.code)) {
      world_.count(rare_path::refused_publish);
      world_.expect(m.may_be_refused, "message " + std::to_string(one->message) + " is refused");
    } else {
      m.is_acknowledged = true;
    }
    one->is_received = type == packet_type::pubrec && !is_failure(ack.code);
    if (one->is_received) send(*one);
    else outgoing_.erase(one);
  }
  void on_publish(const frame& in) {
    publish_packet m;
    world_.expect(!decode_publish(in, level_, m) && m.qos > 0, "a malformed delivery");
    const size_t message = std::stoul(std::string(m.payload));
    trace("gets " + std::to_string(message) + ", QoS " + std::to_string(m.qos) + ", id "
          + std::to_string(static_cast<unsigned>(m.id)) + (m.retain ? ", retained" : ""));
    if (level_ == version::v5 && !m.retain) ledger_.on_packet(socket_->number, message);
    if (m.qos == 2 && !unreleased_.insert(m.id).second) world_.count(rare_path::repeated_delivery);
    else if (m.retain) retained[std::string(m.topic)] = message;
    else ledger_.on_delivery(socket_->number, message, m.qos);
    acknowledge(m.qos == 1 ? packet_type::puback : packet_type::pubrec, m.id);
  }

  session_world& world_;
  session_ledger& ledger_;
  const size_t number_;
  const dialer dial_;
  const version level_ = world_.one_in(2) ? version::v5 : version::v3_1_1;
  const bool is_clean_ = world_.one_in(4);
  const char qos_ = world_.one_in(3) ? 1 : 2; // of its subscriptions

  std::shared_ptr<client_socket> socket_;
  std::optional<std::string> request_; // the filter whose answer it waits for
  std::map<std::string, std::shared_ptr<promise>> promises_;
  std::vector<outgoing> outgoing_;
  std::set<packet_id> unreleased_;
  size_t session_ = 0;
  nanos rests_until_{};
  uint16_t last_id_ = 0;
  bool is_accepted_ = false, has_session_ = false, starts_anew_ = false;
};

} // namespace troupe::mqtt::sim

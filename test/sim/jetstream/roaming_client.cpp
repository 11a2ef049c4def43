#include "test/sim/jetstream/roaming_client.hpp"

#include <array>
#include <format>

#include "test/protocol/mqtt_packets.hpp"

using namespace std::chrono_literals;

namespace troupe::test {

void roaming_client::start(size_t node) {
  node_ = node;
  tick();
}

void roaming_client::roam(std::string_view why) {
  trace(why);
  if (socket_ && world_.below(3) == 0) {
    if (options.has_will) ++world_.paths[rare_path::socket_left_open];
    left_open_.push_back(std::move(socket_));
  }
  socket_.reset();
  accepted_at_.reset();
  const size_t nodes = world_.servers.size();
  node_ = (node_ + 1 + world_.below(nodes - 1)) % nodes;
}

void roaming_client::die() {
  roam("dies");
  is_dead_ = true;
}

void roaming_client::stop() {
  is_dead_ = true;
  socket_.reset();
  left_open_.clear();
}

void roaming_client::tick() {
  if (is_dead_) return;
  world_.after(world_.up_to(1s), [this] { tick(); });
  if (!socket_) return connect();
  if (unanswered_since_ && world_.time - *unanswered_since_ > options.timeout) {
    if (options.has_will) ++world_.paths[rare_path::unanswered_device];
    return roam("has no answer");
  }
  if (!is_connected()) return;
  if (world_.time - pinged_at_ > 3s) {
    pinged_at_ = world_.time;
    if (!unanswered_since_) unanswered_since_ = world_.time;
    send(mqtt_packet(mqtt::packet_type::pingreq));
  }
  on_tick();
}

void roaming_client::connect() {
  simulated_server* const server = world_.servers[node_].get();
  if (server == nullptr) return roam("finds no server");
  simulated_end& end = world_.connect(*server, *server, link_port::mqtt);
  end.wake_client = [this] { read(); };
  socket_ = world_.socket_of(end).socket;
  server->accept(*end.other);
  ++connection_;
  input_.clear();
  unanswered_since_ = world_.time;
  trace("connects");

  constexpr uint32_t clean_session = 0x02, retained_will_with_qos_1 = 0x2C;
  const uint32_t flags =
      (options.is_clean ? clean_session : 0U) | (options.has_will ? retained_will_with_qos_1 : 0U);
  std::string body;
  mqtt::append_data(body, "MQTT");
  body += static_cast<char>(mqtt::version::v3_1_1);
  body += static_cast<char>(flags);
  mqtt::append_number(body, options.keep_alive_s, 2);
  mqtt::append_data(body, options.id + (options.changes_id ? std::to_string(connection_) : ""));
  if (options.has_will) {
    mqtt::append_data(body, "status/" + options.id);
    mqtt::append_data(body, std::format("offline {}", connection_));
  }
  send(mqtt_packet(mqtt::packet_type::connect, body));
}

void roaming_client::publish(std::string_view topic, std::string_view payload, uint8_t qos,
                             bool retain) {
  const mqtt::packet_id id{++last_id_};
  trace(std::format("publishes #{} {} {}, QoS {}", last_id_, topic, payload, int{qos}));
  send(mqtt_publish({.qos = qos, .retain = retain, .id = id, .topic = topic}, payload));
}

mqtt::packet_id roaming_client::subscribe(std::string_view filter, uint8_t qos) {
  std::string body;
  mqtt::append_number(body, ++last_id_, 2);
  mqtt::append_data(body, filter);
  body += static_cast<char>(qos);
  trace(std::format("subscribes #{} {}", last_id_, filter));
  send(mqtt_packet(mqtt::packet_type::subscribe, body));
  return mqtt::packet_id{last_id_};
}

void roaming_client::send(std::string bytes) {
  while (!bytes.empty()) {
    const iovec piece{bytes.data(), bytes.size()};
    const io_result sent = socket_->write(&piece, 1);
    if (sent.status == io_status::would_block) world_.fail(options.id + " has filled its window");
    if (sent.status != io_status::ok) return; // `read` notices a reset
    bytes.erase(0, sent.bytes);
  }
}

void roaming_client::read() {
  std::array<char, 512> bytes{};
  const iovec piece{bytes.data(), bytes.size()};
  while (socket_) {
    const io_result got = socket_->read(&piece, 1);
    if (got.status == io_status::would_block) return;
    if (got.status != io_status::ok) {
      if (is_connected()) on_closed();
      socket_.reset();
      return roam("is closed");
    }
    input_.append(bytes.data(), got.bytes);
    for (mqtt::frame next; socket_ && !input_.empty(); input_.erase(0, next.bytes)) {
      if (mqtt::read_frame(input_, bytes.size(), next))
        return world_.fail(options.id + " got a malformed packet");
      if (!next.is_whole) break;
      handle(next);
    }
  }
}

void roaming_client::handle(const mqtt::frame& in) {
  using type = mqtt::packet_type;
  constexpr mqtt::version level = mqtt::version::v3_1_1;
  const auto byte_at = [&](size_t at) { return static_cast<uint8_t>(in.body.at(at)); };
  unanswered_since_.reset();
  if (in.type == type::pingresp) return;
  if (in.type == type::connack) {
    if (byte_at(1) != 0) {
      if (options.has_will) ++world_.paths[rare_path::refused_device];
      return roam("is refused");
    }
    trace("is accepted");
    accepted_at_ = world_.time;
    return on_connack(byte_at(0) != 0);
  }
  if (in.type == type::suback && byte_at(2) > 1) return roam("is refused a subscription");
  if (in.type == type::suback || in.type == type::puback) {
    const auto id = static_cast<uint16_t>(byte_at(0) << 8 | byte_at(1));
    trace(std::format("has the ack of #{}", id));
    return on_ack(mqtt::packet_id{id});
  }
  mqtt::publish_packet m;
  if (in.type != type::publish || !is_connected() || mqtt::decode_publish(in, level, m))
    return world_.fail(options.id + " got an unexpected packet");
  if (world_.is_logged)
    trace(std::format("got {} {}, QoS {}, retain {}", m.topic, m.payload, int{m.qos}, m.retain));
  if (m.qos > 0) send(std::string(mqtt::encoded_ack(level, type::puback, m.id).view()));
  on_message(m);
}

void roaming_client::trace(std::string_view text) const {
  if (world_.is_logged)
    world_.trace(std::format("{}/{} at {}", options.id, connection_, host_of_node(node_)), text);
}

} // namespace troupe::test

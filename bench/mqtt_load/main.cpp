// The load of bench/mqtt: publishers and subscribers of MQTT 3.1.1 on one topic, in one thread.
//
//   troupe-mqtt-load PORT PUBLISHERS SUBSCRIBERS QOS SECONDS clean|persistent
//
// It prints "ready" once all have subscribed, waits for a line, and then prints the deliveries.
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <sys/socket.h>

#include <algorithm>
#include <chrono>
#include <iostream>
#include <stdexcept>
#include <string>
#include <vector>

#include "protocol/mqtt/decoder.hpp"
#include "protocol/mqtt/encoder.hpp"

namespace {

using namespace troupe::mqtt;
using load_clock = std::chrono::steady_clock;

/// Of all publishers together. Below what any of the servers queues for a client by default.
constexpr uint64_t most_ahead = 512;
constexpr std::string_view topic = "bench/load";
constexpr size_t payload_bytes = 128;

struct device {
  int fd = -1;
  std::string in{}, out{};
  uint64_t sent = 0, confirmed = 0, received = 0;

  void queue(packet_type type, std::string_view body) {
    out += static_cast<char>(static_cast<unsigned>(type) << 4 | fixed_flags(type));
    append_varint(out, body.size());
    out += body;
  }
  void publish(uint8_t qos) {
    const publish_head head{.qos = qos,
                            .id = packet_id{static_cast<uint16_t>(1 + sent++ % UINT16_MAX)},
                            .topic = topic,
                            .payload_bytes = payload_bytes};
    const size_t at = out.size();
    out.resize(at + head.packet_bytes(), 'x');
    head.write(&out[at]);
  }
  void flush() {
    if (!out.empty() && ::send(fd, out.data(), out.size(), MSG_NOSIGNAL) != std::ssize(out))
      throw std::runtime_error("the server takes no more");
    out.clear();
  }
  void read() {
    static char block[256 * 1024];
    const ssize_t got = ::recv(fd, block, sizeof block, 0);
    if (got <= 0) throw std::runtime_error("the server has closed a connection");
    std::string_view rest = in.append(block, static_cast<size_t>(got));
    for (frame next; !rest.empty() && !read_frame(rest, SIZE_MAX, next) && next.is_whole;
         rest.remove_prefix(next.bytes)) {
      publish_packet message;
      if (next.type != packet_type::publish) ++confirmed;
      else if (!decode_publish(next, version::v3_1_1, message)) ++received;
      if (message.qos > 0)
        out += encoded_ack(version::v3_1_1, packet_type::puback, message.id).view();
    }
    in.erase(0, in.size() - rest.size());
    flush();
  }
  void ask(packet_type type, std::string_view body) {
    queue(type, body);
    flush();
    while (confirmed == 0)
      read();
    confirmed = 0;
  }
};

device connect_device(uint16_t port, size_t number, bool is_clean) {
  device one{::socket(AF_INET, SOCK_STREAM, 0)};
  const sockaddr_in address{AF_INET, htons(port), {htonl(INADDR_LOOPBACK)}, {}};
  const int on = 1;
  ::setsockopt(one.fd, IPPROTO_TCP, TCP_NODELAY, &on, sizeof on);
  if (::connect(one.fd, reinterpret_cast<const sockaddr*>(&address), sizeof address) != 0)
    throw std::runtime_error("cannot connect");
  std::string body("\0\4MQTT\4\2\0\0", 10);
  if (!is_clean) body[7] = 0;
  append_data(body, "load" + std::to_string(number));
  one.ask(packet_type::connect, body);
  return one;
}

/// The publishers come first in `all`. Returns the deliveries.
uint64_t run(std::vector<device>& all, size_t publishers, uint8_t qos, load_clock::time_point end) {
  std::vector<pollfd> sockets;
  sockets.reserve(all.size());
  for (const device& one : all)
    sockets.push_back({one.fd, POLLIN, 0});
  const auto subscribers = all.begin() + static_cast<ptrdiff_t>(publishers);
  const uint64_t batch = most_ahead / 2 / publishers;
  for (uint64_t sent = 0, turn = 0;;) {
    const uint64_t arrived = std::min_element(subscribers, all.end(), [](auto& a, auto& b) {
                               return a.received < b.received;
                             })->received;
    const bool is_over = load_clock::now() >= end;
    if (is_over && arrived >= sent) return sent * (all.size() - publishers);
    for (; !is_over && sent + batch <= arrived + most_ahead; ++turn, sent += batch) {
      device& one = all[turn % publishers];
      if (qos > 0 && one.sent - one.confirmed > batch) break;
      for (uint64_t n = 0; n < batch; ++n)
        one.publish(qos);
      one.flush();
    }
    if (::poll(sockets.data(), sockets.size(), 10'000) <= 0)
      throw std::runtime_error("only " + std::to_string(arrived) + " of " + std::to_string(sent)
                               + " messages arrive");
    for (size_t i = 0; i < all.size(); ++i)
      if (sockets[i].revents != 0) all[i].read();
  }
}

} // namespace

int main(int count, char** arguments) try {
  if (count != 7)
    throw std::runtime_error(
        "usage: troupe-mqtt-load PORT PUBLISHERS SUBSCRIBERS QOS SECONDS clean|persistent");
  const size_t publishers = std::stoul(arguments[2]), subscribers = std::stoul(arguments[3]);
  const auto qos = static_cast<uint8_t>(std::stoul(arguments[4]));
  if (publishers == 0 || publishers > most_ahead / 2 || subscribers == 0 || qos > 1)
    throw std::runtime_error("it takes 1 to 256 publishers, a subscriber or more, and QoS 0 or 1");
  std::string subscription("\0\1", 2);
  append_data(subscription, topic);
  subscription += static_cast<char>(qos);
  std::vector<device> all;
  for (size_t i = 0; i < publishers + subscribers; ++i) {
    all.push_back(connect_device(static_cast<uint16_t>(std::stoul(arguments[1])), i,
                                 std::string_view(arguments[6]) == "clean"));
    if (i >= publishers) all.back().ask(packet_type::subscribe, subscription);
  }
  std::cout << "ready\n" << std::flush;
  std::cin.get();
  std::cout << run(all, publishers, qos,
                   load_clock::now() + std::chrono::seconds(std::stol(arguments[5])))
            << '\n'
            << std::flush;
  std::cin.ignore(2); // the connections stay until the server's time has been read
} catch (const std::exception& e) {
  std::cerr << e.what() << '\n';
  return 1;
}

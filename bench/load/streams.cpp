// Scenarios of JetStream. bench/streams creates the streams and consumers; here one thread sends
// requests or pulls on all connections, and checks each answer.
#include <poll.h>
#include <sys/prctl.h>

#include <array>
#include <charconv>
#include <deque>
#include <random>
#include <vector>

#include "bench/load/channel.hpp"
#include "bench/load/options.hpp"
#include "bench/load/stats.hpp"

namespace troupe::bench {
namespace {

constexpr int patience_ms = 30'000;
constexpr size_t answer_bytes = 256 << 10;

struct arrival {
  std::string_view reply, payload;

  bool is_status() const { return payload.starts_with("NATS/1.0 "); }
  bool is_pub_ack() const { return payload.starts_with(R"({"stream")"); }
};

uint64_t number_in(std::string_view text) {
  uint64_t n = 0;
  std::from_chars(text.data(), text.data() + text.size(), n);
  return n;
}

std::string with_number(std::string text, char place, uint64_t number) {
  const size_t at = text.find(place);
  return at == text.npos ? text : text.replace(at, 1, std::to_string(number));
}

/// A connection with an inbox for each request, as client libraries have.
struct stream_client {
  stream_client(const endpoint& server, const options& opt, unsigned number)
      : link(server), subject(with_number(opt.subject, '@', number)),
        inbox("_INBOX." + std::to_string(now_ns()) + "."),
        verb(opt.header_lines.empty() ? "PUB " : "HPUB ") {
    link.send_all("SUB " + inbox + "* 1\r\n");
    link.ping_pong();
    link.set_nonblocking();
  }

  /// `rest`: the sizes, and the payload between two CRLFs.
  void request(std::string_view to, std::string_view rest) {
    out.append(verb).append(to).append(" ").append(inbox).append(std::to_string(++requests));
    out.append(" ").append(rest);
  }

  void ack(const arrival& a) { out.append("PUB ").append(a.reply).append(" 4\r\n+ACK\r\n"); }

  /// Sends as much as the socket takes, and returns the events to wait for.
  pollfd flush() {
    if (!out.empty()) out.erase(0, link.send_some(out.data(), out.size()));
    return {link.fd(), static_cast<short>(out.empty() ? POLLIN : POLLIN | POLLOUT), 0};
  }

  template <class F>
  void receive(const pollfd& polled, std::vector<char>& buffer, F& on_arrival) {
    if ((polled.revents & ~POLLOUT) == 0) return;
    link.receive(buffer.data(), buffer.size(),
                 [&](const char* data, size_t n) { in.append(data, n); });
    parse(on_arrival);
  }

  template <class F>
  void parse(F& on_arrival) {
    std::string_view rest = in;
    for (size_t end = rest.find('\n'); end != rest.npos; end = rest.find('\n')) {
      const std::string_view line = rest.substr(0, end - 1);
      if (line.starts_with("-ERR")) throw load_error(std::string(line));
      if (line == "PING") out += "PONG\r\n";
      if (line.starts_with("MSG ") || line.starts_with("HMSG ")) {
        const size_t size = number_in(line.substr(line.rfind(' ') + 1));
        if (rest.size() < end + size + 3) break;
        const std::string_view reply = line.substr(line.find(' ', 5) + 3); // behind the sid
        on_arrival(*this, arrival{reply.substr(0, reply.find(' ')), rest.substr(end + 1, size)});
        end += size + 2;
      }
      rest.remove_prefix(end + 1);
    }
    in.erase(0, in.size() - rest.size());
  }

  channel link;
  std::string subject, inbox, verb, in, out;
  uint64_t requests = 0, arrivals = 0;
  std::deque<uint64_t> sent_at;
};

std::string sized(const std::string& payload) {
  return std::to_string(payload.size()) + "\r\n" + payload + "\r\n";
}

std::string sized_with_headers(const std::string& lines, const std::string& body) {
  if (lines.empty()) return sized(body);
  const std::string block = "NATS/1.0\r\n" + lines + "\r\n";
  return std::to_string(block.size()) + " " + sized(block + body);
}

/// `refill(client)` adds to its output, and is false when the client expects nothing more.
template <class Refill, class OnArrival>
report drive(const options& opt, uint64_t& now, Refill refill, OnArrival on_arrival) {
  std::deque<stream_client> clients;
  for (unsigned i = 0; i < std::max(opt.connections, 1U); ++i)
    clients.emplace_back(opt.server, opt, i);
  std::vector<pollfd> watched(clients.size());
  std::vector<char> buffer(answer_bytes);
  const server_probe server(opt.pid);
  const uint64_t began = now_ns(), cpu = server.cpu_ns();
  for (;;) {
    now = now_ns() - began;
    bool expects = false;
    for (size_t i = 0; i < clients.size(); ++i) {
      expects = refill(clients[i]) || expects;
      watched[i] = clients[i].flush();
    }
    if (!expects) break;
    if (::poll(watched.data(), watched.size(), patience_ms) <= 0)
      throw load_error("no answer in time");
    now = now_ns() - began;
    for (size_t i = 0; i < clients.size(); ++i)
      clients[i].receive(watched[i], buffer, on_arrival);
  }
  uint64_t total = 0;
  for (const stream_client& c : clients)
    total += c.arrivals;
  report out;
  out.text("scenario", opt.scenario).count("messages", total);
  out.number("rate", double(total) * 1e9 / double(now));
  return out.number("cpu_ns_per_msg", double(server.cpu_ns() - cpu) / double(total));
}

bool goes_on(const options& opt, uint64_t count, uint64_t now) {
  return opt.messages != 0 ? count < opt.messages : double(now) < opt.seconds * 1e9;
}

} // namespace

std::string run_stream_requests(const options& opt) {
  const bool stores = opt.scenario == "store";
  const std::string rest =
      sized_with_headers(opt.header_lines, std::string(stores ? opt.size : 0, 'x'));
  std::mt19937_64 random(opt.seed);
  std::vector<uint32_t> microseconds;
  uint64_t now = 0;
  const auto refill = [&](stream_client& c) {
    const bool has_key = c.subject.find('#') != std::string::npos;
    while (c.sent_at.size() < opt.in_flight && goes_on(opt, c.requests, now)) {
      if (!has_key) c.request(c.subject, rest);
      else
        c.request(with_number(c.subject, '#', opt.keys == 0 ? c.requests : random() % opt.keys),
                  rest);
      c.sent_at.push_back(now);
    }
    return !c.sent_at.empty();
  };
  report out = drive(opt, now, refill, [&](stream_client& c, const arrival& a) {
    const bool is_right = stores ? a.is_pub_ack() : !a.is_status() && a.payload.size() > opt.size;
    if (!is_right || c.sent_at.empty()) throw load_error("answered: " + std::string(a.payload));
    microseconds.push_back(static_cast<uint32_t>((now - c.sent_at.front()) / 1000));
    c.sent_at.pop_front();
    ++c.arrivals;
  });
  return out.count("p99_us", quantile(microseconds, 0.99)).line();
}

std::string run_stream_pulls(const options& opt) {
  const std::string pull = sized(std::to_string(opt.in_flight));
  const bool acks = opt.scenario == "pull";
  uint64_t now = 0;
  const auto refill = [&](stream_client& c) {
    // The next batch is asked for when half of the last one has come.
    if (c.requests * opt.in_flight - c.arrivals <= opt.in_flight / 2) c.request(c.subject, pull);
    return goes_on(opt, c.arrivals, now);
  };
  const auto on_arrival = [&](stream_client& c, const arrival& a) {
    std::string_view sequence = a.reply;
    for (int token = 0; token < 5; ++token)
      sequence.remove_prefix(sequence.find('.') + 1);
    if (number_in(sequence) != ++c.arrivals || a.payload.size() != opt.size)
      throw load_error("not the next message: " + std::string(a.is_status() ? a.payload : a.reply));
    if (acks) c.ack(a);
  };
  return drive(opt, now, refill, on_arrival).line();
}

// Latency counts from the planned moment of a publish, so a stall shows in every message that was
// due meanwhile, even if the generator could not send it.
std::string run_stream_latency(const options& opt) {
  const auto unmeasured = static_cast<uint64_t>(opt.warmup * opt.rate);
  const uint64_t total =
      unmeasured + std::max<uint64_t>(1, static_cast<uint64_t>(opt.seconds * opt.rate));
  stream_client writer(opt.server, opt, 0), reader(opt.far(), opt, 1);
  reader.request(opt.pull, sized(std::to_string(total)));
  ::prctl(PR_SET_TIMERSLACK, 1UL); // the default would add up to 50 us to each sample
  std::vector<char> buffer(answer_bytes);
  std::vector<uint32_t> microseconds;
  microseconds.reserve(total);
  const uint64_t began = now_ns();
  const auto planned = [&](uint64_t n) { return began + uint64_t(double(n) * 1e9 / opt.rate); };
  const auto on_pub_ack = [](stream_client& c, const arrival& a) {
    if (!a.is_pub_ack()) throw load_error("answered: " + std::string(a.payload));
    ++c.arrivals;
  };
  const auto on_delivery = [&](stream_client& c, const arrival& a) {
    if (a.payload.size() != opt.size || number_in(a.payload) != c.arrivals + 1)
      throw load_error("not the next message: " + std::string(a.payload.substr(0, 80)));
    if (c.arrivals >= unmeasured)
      microseconds.push_back(static_cast<uint32_t>((now_ns() - planned(c.arrivals)) / 1000));
    ++c.arrivals;
    c.ack(a);
  };
  while (writer.arrivals < total || reader.arrivals < total) {
    while (writer.requests < total && planned(writer.requests) <= now_ns()) {
      std::string payload = std::to_string(writer.requests + 1);
      payload.resize(opt.size, 'x');
      writer.request(writer.subject, sized(payload));
    }
    std::array watched{writer.flush(), reader.flush()};
    const bool has_sent_all = writer.requests == total;
    const uint64_t now = now_ns();
    const uint64_t wait = has_sent_all ? uint64_t{patience_ms} * 1'000'000
                                       : std::max(planned(writer.requests), now) - now;
    const timespec timeout{time_t(wait / 1'000'000'000), long(wait % 1'000'000'000)};
    if (::ppoll(watched.data(), watched.size(), &timeout, nullptr) <= 0 && has_sent_all)
      throw load_error("no answer in time");
    reader.receive(watched[1], buffer, on_delivery);
    writer.receive(watched[0], buffer, on_pub_ack);
  }
  report out;
  out.text("scenario", opt.scenario).count("messages", total);
  out.number("rate", double(total) * 1e9 / double(now_ns() - began));
  out.count("p50_us", quantile(microseconds, 0.5)).count("p99_us", quantile(microseconds, 0.99));
  return out.count("p999_us", quantile(microseconds, 0.999)).line();
}

} // namespace troupe::bench

// One connection between servers: who may say what when, and how it ends.
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "actors/cluster/route_core.hpp"
#include "test/catch.hpp"

using namespace troupe;
using namespace troupe::cluster;
using namespace std::chrono_literals;

namespace {

const route_settings default_route;

/// Stands for S2: what is read the wrong way makes no sense.
std::string scrambled(std::string_view bytes) {
  std::string out(bytes);
  for (char& c : out)
    c = static_cast<char>(c ^ 0x55);
  return out;
}

class recorded_route final : public route_port {
public:
  explicit recorded_route(const route_settings& settings = default_route) : core(*this, settings) {}

  void send(std::string_view bytes) override { out += compressed ? scrambled(bytes) : bytes; }
  void compress(compression_mode how) override { compressed = how; }
  void close(closed_reason reason) override { closed = reason; }
  login_verdict authorize(const peer_connect& who) override {
    if (who.pass == "hashed") return login_verdict::pending;
    return who.pass != "wrong" ? login_verdict::accepted : login_verdict::refused;
  }
  void connected(const peer_connect& who) override { told.push_back("connected " + who.name); }
  void introduce(const peer_info& who) override { told.push_back("introduced " + who.server_id); }
  void news(const peer_info& info) override { told.push_back("news of " + info.server_id); }
  void answered() override { told.push_back("answered"); }
  void change_interest(const peer_op& op) override {
    told.push_back("interest " + std::string(op.subject));
  }
  void deliver(const peer_op& op) override { told.push_back("message " + std::string(op.payload)); }
  void log_error(std::string_view text) override { logged = text; }
  uint64_t random(uint64_t) override { return 0; }

  /// What is written since the last call.
  std::string written() { return std::exchange(out, {}); }
  std::vector<std::string> events() { return std::exchange(told, {}); }
  size_t hear(std::string_view bytes) { return core.on_bytes(bytes, now); }
  /// All that the other side has written, as a link reads it.
  void hear_from(recorded_route& other) {
    const std::string got = other.written();
    in += compressed ? scrambled(got) : got;
    for (size_t used = 1; used > 0 && !in.empty();) {
      const bool was_compressed = compressed.has_value();
      used = hear(in);
      in.erase(0, used);
      if (compressed && !was_compressed) in = scrambled(in);
    }
  }

  nanos now{};
  std::string in, out, logged;
  std::optional<compression_mode> compressed;
  std::vector<std::string> told;
  closed_reason closed = closed_reason::unknown;
  route_core core;
};

peer_info server_named(std::string id) {
  peer_info info;
  info.server_id = std::move(id);
  return info;
}

constexpr std::string_view connect_b = "CONNECT {\"name\":\"B\",\"cluster\":\"west\"}\r\n";
constexpr std::string_view info_b = "INFO {\"server_id\":\"B\"}\r\n";
using lines = std::vector<std::string>;

} // namespace

TEST_CASE("route core: the server that was dialed waits for CONNECT, INFO and admission",
          "[cluster]") {
  recorded_route a;
  a.core.greet(server_named("A"), a.now);
  CHECK(a.written().starts_with("INFO {\"server_id\":\"A\""));
  const std::string all = std::string(connect_b) + std::string(info_b) + "RS+ ACC foo\r\nPING\r\n";
  const size_t used = a.hear(all);
  CHECK(a.events() == lines{"connected B", "introduced B"});
  CHECK(used == connect_b.size() + info_b.size());
  CHECK(a.core.is_waiting());
  CHECK(a.hear(all.substr(used)) == 0);

  a.core.admit({}, server_named("A"));
  CHECK(a.written().empty());
  CHECK(a.hear(all.substr(used)) == all.size() - used);
  CHECK(a.events() == lines{"interest foo"});
  CHECK(a.written() == "PONG\r\n");
}

TEST_CASE("route core: nothing is read while a login is checked", "[cluster]") {
  const std::string login = "CONNECT {\"pass\":\"hashed\",\"name\":\"B\"}\r\n";
  for (const bool accepted : {true, false}) {
    INFO(accepted);
    recorded_route a;
    a.core.greet(server_named("A"), a.now);
    a.written();
    CHECK(a.hear(login + std::string(info_b)) == login.size());
    CHECK(a.core.is_waiting());
    CHECK(a.events().empty());
    a.core.authorized(accepted);
    CHECK_FALSE(a.core.is_waiting());
    if (accepted) {
      CHECK(a.hear(info_b) == info_b.size());
      CHECK(a.events() == lines{"connected B", "introduced B"});
    } else {
      CHECK(a.written() == "-ERR 'Authorization Violation'\r\n");
      CHECK(a.closed == closed_reason::authentication_failure);
    }
  }
  recorded_route late;
  late.core.greet(server_named("A"), late.now);
  late.hear(login);
  late.core.on_deadline(late.core.deadline());
  CHECK(late.closed == closed_reason::authentication_timeout);
  late.core.authorized(true);
  CHECK(late.events().empty());
}

TEST_CASE("route core: the server that has dialed introduces itself when it has its place",
          "[cluster]") {
  recorded_route a;
  a.core.greet(
      peer_connect{
          .user = {}, .pass = {}, .name = "A", .cluster = "west", .gateway = {}, .lang = {}},
      server_named("A"), a.now);
  CHECK(a.written().starts_with("CONNECT {\"echo\":true,\"verbose\":false"));
  a.hear(info_b);
  CHECK(a.events() == lines{"introduced B"});
  CHECK(a.written().empty());
  a.core.admit({"", 2}, server_named("A"));
  CHECK(a.written().starts_with("INFO {\"server_id\":\"A\""));
  a.hear("INFO {\"server_id\":\"C\"}\r\nPONG\r\nRMSG ACC foo 2\r\nhi\r\n");
  CHECK(a.events() == lines{"news of C", "answered", "message hi"});
}

TEST_CASE("route core: a dedicated route names no accounts", "[cluster]") {
  recorded_route a;
  a.core.greet(server_named("A"), a.now);
  a.hear(std::string(connect_b) + std::string(info_b));
  a.core.admit({"ACC", 0}, {});
  a.events();
  a.hear("RS+ foo\r\nRMSG foo 2\r\nhi\r\n");
  CHECK(a.events() == lines{"interest foo", "message hi"});
}

TEST_CASE("route core: others than servers are sent away with the reason", "[cluster]") {
  struct row {
    std::string_view said, answer;
    closed_reason reason;
  };
  const row rows[] = {
      {"CONNECT {\"lang\":\"go\"}\r\n", "-ERR 'attempted to connect to route port'\r\n",
       closed_reason::incorrect_port},
      {"CONNECT {\"gateway\":\"east\"}\r\n",
       "-ERR 'Rejecting connection from gateway \"east\" on the Route port'\r\n",
       closed_reason::wrong_gateway},
      {"CONNECT {\"cluster\":\"_\"}\r\n",
       "-ERR 'Rejecting connection, cluster name \"_\" is reserved'\r\n",
       closed_reason::cluster_name_conflict},
      {"CONNECT {\"pass\":\"wrong\"}\r\n", "-ERR 'Authorization Violation'\r\n",
       closed_reason::authentication_failure},
      {"PING\r\n", "-ERR 'Authorization Violation'\r\n", closed_reason::authentication_failure},
      {"GET / HTTP/1.1\r\n", "-ERR 'Unknown Protocol Operation'\r\n",
       closed_reason::protocol_violation},
      {"CONNECT x\r\n", "-ERR 'Protocol Violation'\r\n", closed_reason::protocol_violation},
  };
  for (const row& r : rows) {
    INFO(r.said);
    recorded_route a;
    a.core.greet(server_named("A"), a.now);
    a.written();
    a.hear(r.said);
    CHECK(a.written() == r.answer);
    CHECK(a.closed == r.reason);
    CHECK(a.events().empty());
  }
}

TEST_CASE("route core: interest before INFO is no route", "[cluster]") {
  recorded_route a;
  a.core.greet(server_named("A"), a.now);
  a.hear(connect_b);
  a.hear("RS+ ACC foo\r\n");
  CHECK(a.closed == closed_reason::protocol_violation);
}

TEST_CASE("route core: an error of the peer is logged and ends the route", "[cluster]") {
  recorded_route a;
  a.core.greet(peer_connect{}, server_named("A"), a.now);
  a.hear("-ERR 'Authorization Violation'\r\n");
  CHECK(a.logged == "Route Error 'Authorization Violation'");
  CHECK(a.closed == closed_reason::parse_error);
}

TEST_CASE("route core: a handshake has two seconds", "[cluster]") {
  recorded_route a;
  a.core.greet(server_named("A"), a.now);
  a.hear(connect_b);
  a.core.on_deadline(a.now = 1900ms); // the first PING was due too
  CHECK(a.closed == closed_reason::unknown);
  a.core.on_deadline(a.now = 2s);
  CHECK(a.closed == closed_reason::authentication_timeout);
}

TEST_CASE("route core: a dialed server without an INFO is stale like any other", "[cluster]") {
  route_settings quick;
  quick.ping_interval = 50ms;
  quick.ping_max = 1;
  for (const bool answers : {false, true}) {
    recorded_route a(quick);
    a.core.greet(peer_connect{}, server_named("A"), a.now);
    CHECK(a.core.deadline() == 100ms);
    if (answers) a.hear(info_b);
    a.core.on_deadline(a.now = 100ms);
    CHECK(a.closed == (answers ? closed_reason::unknown : closed_reason::stale_connection));
  }
}

TEST_CASE("route core: a silent peer is asked twice and then called stale", "[cluster]") {
  recorded_route a;
  a.core.greet(server_named("A"), a.now);
  a.hear(std::string(connect_b) + std::string(info_b));
  a.core.admit({}, {});
  a.written();
  lines seen;
  while (a.closed == closed_reason::unknown) {
    a.now = a.core.deadline();
    a.core.on_deadline(a.now);
    seen.push_back(std::to_string(a.now / 1s) + " " + a.written());
  }
  CHECK(seen == lines{"1 PING\r\n", "31 PING\r\n", "61 -ERR 'Stale Connection'\r\n"});
  CHECK(a.closed == closed_reason::stale_connection);
}

TEST_CASE("route core: a peer that keeps sending gets PINGs and is never stale", "[cluster]") {
  recorded_route a;
  a.core.greet(server_named("A"), a.now);
  a.hear(std::string(connect_b) + std::string(info_b));
  a.core.admit({}, {});
  a.hear("PONG\r\n");
  a.written();
  for (int i = 0; i < 10; ++i) {
    a.now = a.core.deadline();
    a.hear("+OK\r\n");
    a.core.on_deadline(a.now);
    CHECK(a.written() == "PING\r\n");
  }
}

TEST_CASE("route core: two servers change to S2 at the same byte, whatever they are set to",
          "[cluster][compress]") {
  using enum compression_mode;
  const compression_mode all[] = {not_supported, off, accept, s2_auto, s2_fast, s2_better, s2_best};
  for (const compression_mode own : all) {
    for (const compression_mode other : all) {
      INFO(to_text(own) << " dials " << to_text(other));
      route_settings dialing, dialed;
      dialing.compression.mode = own;
      dialed.compression.mode = other;
      recorded_route a(dialing), b(dialed);
      a.core.greet(peer_connect{}, server_named("A"), a.now);
      b.core.greet(server_named("B"), b.now);
      for (int i = 0; i < 3; ++i)
        b.hear_from(a), a.hear_from(b);
      REQUIRE(a.events() == lines{"introduced B"});
      a.core.admit({}, server_named("A"));
      b.hear_from(a);
      REQUIRE(b.events() == lines{"connected ", "introduced A"});
      b.core.admit({}, server_named("B"));
      a.core.probe(a.now);
      b.hear_from(a), a.hear_from(b);
      CHECK(a.events() == lines{"answered"});
      CHECK(a.compressed.has_value() == is_s2(agree(own, to_text(other)).value()));
      CHECK(b.compressed.has_value() == a.compressed.has_value());
      CHECK(a.core.compression() == a.compressed.value_or(a.core.compression()));
    }
  }
}

TEST_CASE("route core: nothing is said between INFO and the other side's change to S2",
          "[cluster][compress]") {
  route_settings settings;
  settings.compression.mode = compression_mode::s2_fast;
  recorded_route a(settings);
  a.core.greet(peer_connect{}, server_named("A"), a.now);
  a.hear("INFO {\"server_id\":\"B\",\"compression\":\"accept\"}\r\n");
  CHECK(a.written().find(R"("compression":"s2_fast")") != std::string::npos);
  a.core.on_deadline(a.now = 1900ms);
  a.core.probe(a.now);
  CHECK(a.written().empty());
}

TEST_CASE("route core: s2_auto compresses harder when answers take longer", "[cluster][compress]") {
  route_settings settings;
  settings.compression = {.mode = compression_mode::s2_auto};
  recorded_route a(settings);
  a.core.greet(server_named("A"), a.now);
  CHECK(a.written().find(R"("compression":"s2_auto")") != std::string::npos);
  const std::string_view info = "INFO {\"server_id\":\"B\",\"compression\":\"s2_fast\"}\r\n";
  a.hear(connect_b);
  a.hear(info);
  CHECK(a.compressed == compression_mode::s2_uncompressed);
  a.hear(info);
  a.core.admit({}, {});
  a.core.probe(a.now);
  a.now += 60ms;
  a.hear("PONG\r\n");
  CHECK(a.compressed == compression_mode::s2_better);
}

TEST_CASE("route core: an unknown compression is refused", "[cluster][compress]") {
  route_settings settings;
  settings.compression.mode = compression_mode::accept;
  recorded_route a(settings);
  a.core.greet(server_named("A"), a.now);
  a.hear(connect_b);
  a.written();
  a.hear("INFO {\"server_id\":\"B\",\"compression\":\"zstd\"}\r\n");
  CHECK(a.written() == "-ERR 'unsupported route compression mode \"zstd\"'\r\n");
  CHECK(a.closed == closed_reason::protocol_violation);
}

// S2 as a stage of the transport, on a socket that takes and gives as little as it likes.
#include <sys/epoll.h>

#include <functional>
#include <memory>
#include <random>
#include <string>
#include <utility>
#include <vector>

#include "actors/reactor/s2_transport.hpp"
#include "test/actors/fixtures/fake_wire.hpp"
#include "test/catch.hpp"
#include "test/effort.hpp"

using namespace troupe;

namespace {

struct s2_fixture {
  fake_wire wire;
  std::unique_ptr<s2_stage> stage;

  explicit s2_fixture(std::string before = {})
      : stage(make_s2_transport(std::make_unique<fake_transport>(wire), std::move(before),
                                s2_writer::effort::fast)) {}

  /// Writes pieces until they are taken, as a link does that waits for the socket in between.
  void write(std::vector<std::string> pieces, const std::function<size_t()>& takes) {
    while (!pieces.empty()) {
      std::vector<iovec> iov;
      for (std::string& piece : pieces)
        iov.push_back({piece.data(), piece.size()});
      wire.takes = takes();
      const io_result r = stage->write(iov.data(), static_cast<int>(iov.size()));
      REQUIRE((r.status == io_status::ok || r.status == io_status::would_block));
      size_t taken = r.status == io_status::ok ? r.bytes : 0;
      while (!pieces.empty() && taken >= pieces[0].size()) {
        taken -= pieces[0].size();
        pieces.erase(pieces.begin());
      }
      if (!pieces.empty()) pieces[0].erase(0, taken);
    }
    while (stage->wants() != 0) {
      REQUIRE(stage->wants() == EPOLLOUT);
      wire.takes = takes();
      stage->write(nullptr, 0);
    }
  }

  /// Reads until the socket has nothing more.
  std::string read(const std::function<size_t()>& room) {
    std::string out;
    while (true) {
      std::string first(room(), '#'), second(room(), '#');
      const iovec iov[] = {{first.data(), first.size()}, {second.data(), second.size()}};
      const bool had_input = stage->has_input();
      const size_t on_wire = wire.in.size();
      const io_result r = stage->read(iov, 2);
      if (had_input) REQUIRE(wire.in.size() == on_wire);
      if (r.status == io_status::would_block && wire.in.empty() && !stage->has_input()) return out;
      if (r.status == io_status::would_block) continue;
      REQUIRE(r.status == io_status::ok);
      REQUIRE(r.bytes > 0);
      out.append(first, 0, r.bytes);
      if (r.bytes > first.size()) out.append(second, 0, r.bytes - first.size());
    }
  }
};

std::string some_text(std::mt19937& random, size_t n) {
  std::string out;
  while (out.size() < n) {
    if (random() % 3 == 0) out += static_cast<char>(random());
    else out += "orders." + std::to_string(random() % 50);
  }
  out.resize(n);
  return out;
}

} // namespace

TEST_CASE("s2 stage: what goes in comes out, whatever the socket takes and gives", "[compress]") {
  std::mt19937 random(5);
  for (int round = 0; round < troupe::test::rounds(60); ++round) {
    s2_fixture here, there;
    const size_t most = round % 3 == 0 ? 900'000 : 3000;
    std::string sent, got;
    for (int i = 0; i < 5; ++i) {
      std::vector<std::string> pieces;
      for (size_t n = 1 + random() % 7; n > 0; --n) {
        pieces.push_back(some_text(random, 1 + random() % most));
        sent += pieces.back();
      }
      here.write(pieces, [&] { return random() % 4 == 0 ? 0 : random() % most; });
      there.wire.in += std::exchange(here.wire.out, {});
      there.wire.gives = 1 + random() % most;
      if (random() % 2 == 0) got += there.read([&] { return 1 + random() % most; });
    }
    got += there.read([] { return 100'000; });
    REQUIRE(got == sent);
  }
}

TEST_CASE("s2 stage: nothing of the stream leaves before there is something to say", "[compress]") {
  // The other side reads plainly until it has seen what was written before.
  s2_fixture here("INFO {}\r\n");
  CHECK(here.stage->wants() == EPOLLOUT);
  here.write({}, [] { return SIZE_MAX; });
  CHECK(here.wire.out == "INFO {}\r\n");
  here.write({"PING\r\n"}, [] { return SIZE_MAX; });
  CHECK(here.wire.out.starts_with("INFO {}\r\n" + std::string(s2_stream_start)));
  CHECK(here.wire.out.ends_with("PING\r\n"));
}

TEST_CASE("s2 stage: each write can be read at once", "[compress]") {
  s2_fixture here, there;
  for (const std::string text : {"PING\r\n", "PONG\r\n", "+OK\r\n"}) {
    here.write({text}, [] { return SIZE_MAX; });
    there.wire.in = std::exchange(here.wire.out, {});
    CHECK(there.read([] { return 100; }) == text);
  }
}

TEST_CASE("s2 stage: a damaged stream fails once what came before it is read", "[compress]") {
  s2_fixture here, there;
  here.write({"PING\r\n"}, [] { return SIZE_MAX; });
  there.wire.in = here.wire.out + "PONG\r\n";
  char room[4];
  const iovec iov{room, sizeof room};
  CHECK(there.stage->read(&iov, 1).bytes == 4);
  CHECK(there.stage->read(&iov, 1).bytes == 2);
  CHECK(there.stage->has_input());
  CHECK(there.stage->read(&iov, 1).status == io_status::failed);
  CHECK(there.stage->failure() == "S2 stream: a frame has a wrong length");
}

// A stopping server closes a client right behind the answer to its open request.
#include <string>

#include "test/actors/fixtures/hub_fixture.hpp"
#include "test/catch.hpp"

namespace troupe::test {

TEST_CASE("a leaving client gets a moment for the answer to its open request", "[session]") {
  hub_fixture f;
  const auto asker = f.connect(), idle = f.connect(), service = f.connect();
  const std::string hello = "CONNECT {\"verbose\":false}\r\n";
  idle->send(hello);
  service->send(hello + "SUB service 1\r\n");
  f.turn_all();
  asker->send(hello + "SUB inbox 1\r\nPUB service inbox 0\r\n\r\n");
  f.turn_all();
  [[maybe_unused]] const auto closed = f.self->request(f.hub, caf::infinite, close_clients{2});
  f.turn_all();
  const bool is_answered = GENERATE(true, false);
  if (is_answered) service->send("PUB inbox 6\r\nanswer\r\n");
  f.turn_all();
  CHECK(idle->ended());
  if (is_answered) CHECK(asker->ended());
  CHECK(f.turn_until([&] { return asker->ended(); }));
  CHECK(asker->got().ends_with("answer\r\n") == is_answered);
  CHECK_FALSE(service->ended());
}

} // namespace troupe::test

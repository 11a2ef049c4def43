#include "actors/jetstream/api/awaited_answers.hpp"

#include <string>
#include <vector>

#include "test/actors/fixtures/still_reactors.hpp"
#include "test/catch.hpp"

using namespace troupe;
using namespace troupe::jetstream;
using namespace std::chrono_literals;

namespace {

api_request_ptr passed_request(const std::string& call, std::size_t body_bytes = 0,
                               request_purpose purpose = request_purpose::as_asked) {
  api_request request;
  request.subject = "$JS.API." + call;
  request.body.resize(body_bytes);
  request.route.purpose = purpose;
  return std::make_shared<const api_request>(std::move(request));
}

} // namespace

TEST_CASE("awaited answers: a request ends once, by its answer, its node or the time") {
  awaited_answers awaited(UINT64_MAX);
  const std::uint64_t first = UINT64_MAX / 2; // numbers never wrap
  std::vector<api_request_ptr> all;
  for (std::uint64_t n = 0; n < 4; ++n)
    CHECK(awaited.add(all.emplace_back(passed_request("STREAM.INFO.S")), raft::node_id{n / 2},
                      raft::incarnation{n}, std::chrono::seconds(n))
          == first + n);
  troupe::test::still_reactors other(1);
  CHECK_FALSE(awaited.take(first, other.accounts->get("$G").get()));
  CHECK(awaited.take(first, nullptr) == all[0]);
  CHECK_FALSE(awaited.take(first, nullptr));

  const auto is_gone = [](raft::node_id node, raft::incarnation start) {
    return node == raft::node_id{1} && start != raft::incarnation{3};
  };
  CHECK(awaited.take_lost(is_gone) == std::vector{all[2]});
  CHECK_FALSE(awaited.take(first + 2, nullptr));

  CHECK(awaited.next_due() == 61s);
  CHECK(awaited.take_late(61s - 1ns).empty());
  CHECK(awaited.take_late(61s) == std::vector{all[1]});
  CHECK_FALSE(awaited.take(first + 1, nullptr));
  CHECK(awaited.take_late(std::chrono::nanoseconds::max()) == std::vector{all[3]});
  CHECK(awaited.next_due() == std::chrono::nanoseconds::max());
}

TEST_CASE("awaited answers: their number and their bytes are bounded, for each account") {
  const auto [bytes, most] = GENERATE(std::pair<std::size_t, std::size_t>{0, 64 * 1024},
                                      std::pair<std::size_t, std::size_t>{1 << 20, 64});
  const api_request_ptr request = passed_request("STREAM.INFO.S", bytes);
  awaited_answers awaited(0);
  std::size_t added = 0;
  while (added <= most && awaited.add(request, raft::node_id{1}, {}, {}))
    ++added;
  CHECK(added == most);
  CHECK(awaited.take(7, nullptr));
  CHECK(awaited.add(request, raft::node_id{1}, {}, {}));

  troupe::test::still_reactors other(1);
  const auto theirs = std::make_shared<api_request>(*request);
  theirs->account = other.accounts->get("$G");
  while (added <= 2 * most && awaited.add(theirs, raft::node_id{1}, {}, {}))
    ++added;
  CHECK(added == most + most / 8);
  awaited.take_late(std::chrono::nanoseconds::max());
}

TEST_CASE("awaited answers: only a request without an effect may go to a second node") {
  for (const char* call : {"STREAM.INFO.S", "STREAM.MSG.GET.S", "CONSUMER.INFO.S.C",
                           "CONSUMER.LIST.S", "CONSUMER.NAMES.S"})
    CHECK(may_pass_again(*passed_request(call)));
  for (const char* call : {"STREAM.PURGE.S", "STREAM.MSG.DELETE.S", "CONSUMER.CREATE.S.C",
                           "CONSUMER.DELETE.S.C", "STREAM.LEADER.STEPDOWN.S", "STREAM.SNAPSHOT.S"})
    CHECK_FALSE(may_pass_again(*passed_request(call)));
  CHECK(may_pass_again(*passed_request("STREAM.CREATE.S", 0, request_purpose::created)));
  CHECK(may_pass_again(*passed_request("STREAM.UPDATE.S", 0, request_purpose::updated)));
  CHECK_FALSE(may_pass_again(*passed_request("STREAM.INFO.S", 0, request_purpose::last_resort)));
}

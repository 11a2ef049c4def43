// Handover groups among the reactors of one node.
#include <string>
#include <vector>

#include "test/actors/fixtures/still_reactors.hpp"
#include "test/catch.hpp"

using namespace troupe;
using namespace troupe::test;

namespace {

struct handover_bench : still_reactors {
  static constexpr unsigned reactors = 12; // more than a message has hops

  handover_bench() : still_reactors(reactors), members(reactors) {
    for (unsigned r = 0; r < reactors; ++r)
      accounts->hear_untaken(static_cast<reactor_index>(r),
                             [this](const routing::untaken_request&) { ++untaken; });
  }
  void join(unsigned r) {
    on(r, [&] { shard(r).subscribe(&members[r], "s.*", "_sys_.S", "1"); });
    turn_all();
  }
  /// Returns the subjects; `taken`: whether each may have been taken.
  std::vector<std::string> publish(unsigned r, int count, bool taken = true) {
    std::vector<std::string> subjects;
    for (int i = 0; i < count; ++i) {
      routing::message m;
      m.subject = subjects.emplace_back("s." + std::to_string(i));
      m.reply = "inbox";
      m.producer = {static_cast<reactor_index>(r), client_id{7}};
      m.wants_untaken = true;
      CHECK(on(r, [&] { return shard(r).publish(m, nullptr); }) == taken);
    }
    turn_all();
    return subjects;
  }

  std::vector<taking_subscriber> members;
  int untaken = 0;
};

} // namespace

TEST_CASE_METHOD(handover_bench,
                 "handover: one member takes all, that of the publisher's reactor first") {
  for (const unsigned r : {1U, 3U, 5U})
    join(r);
  taking_subscriber worker;
  on(0, [&] { shard(0).subscribe(&worker, "s.*", "workers", "1"); });
  turn_all();
  for (const auto& [from, to] : {std::pair{3U, 3U}, {4U, 5U}, {6U, 1U}}) {
    const auto sent = publish(from, 30);
    CHECK(members[to].got == sent);
  }
  CHECK(worker.got.size() == 90);
  CHECK(untaken == 0);
}

TEST_CASE_METHOD(handover_bench,
                 "handover: a refused message visits each member, and then has no responders") {
  join(2);
  members[2].left = 0;
  publish(2, 1, false);
  publish(0, 1);
  CHECK(untaken == 1);
  for (unsigned r = 0; r < reactors; ++r) {
    if (r != 2) join(r);
    members[r].left = 0;
  }
  members[1].left = 1;
  publish(2, 2);
  CHECK(members[1].got == std::vector<std::string>{"s.0"});
  CHECK(untaken == 2);
}

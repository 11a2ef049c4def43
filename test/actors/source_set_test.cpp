// Mirrors and sources under virtual time: positions, new histories, edits and full streams.
#include <algorithm>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "actors/jetstream/source/source_set.hpp"
#include "protocol/headers.hpp"
#include "protocol/jetstream/pull_request.hpp"
#include "test/actors/stream_fixture.hpp"
#include "test/catch.hpp"

using namespace troupe;
using namespace troupe::jetstream;
using namespace troupe::jetstream::test;
using namespace std::chrono_literals;

namespace {

/// A stream that copies the stream O, whose part the test plays.
struct copy_bench final : stream_port {
  explicit copy_bench(bool is_mirror, int max_msgs = -1)
      : f([=](stream_config& c) {
          (is_mirror ? c.mirror.emplace() : c.sources.emplace_back()).name = "O";
          c.max_msgs = max_msgs;
          c.discard = discard_policy::new_messages;
        }) {
    reopen();
  }
  copy_bench(const copy_bench&) = delete;
  ~copy_bench() = default;

  bool has_interest(std::string_view) const override { return true; }
  void post(notice what) override { posted.push_back(request = std::move(what)); }

  void reopen() {
    if (const auto job = log ? log->take_job() : nullptr) REQUIRE(job->run());
    log = std::move(*storage::consumer_log::open(f.files, "/s", f.core->store().totals().last));
    source_host host{*f.core, *this, "A", ""};
    host.max_backlog_bytes = max_backlog_bytes;
    sources.emplace(std::move(host), log.get());
    sources->configure();
    for (const auto& one : log->take_content().metadata.texts(storage::metadata_kind::sources))
      sources->load(one);
  }
  void restart() {
    sources->checkpoint(never);
    reopen();
  }
  void load_text(const std::string& checkpoint) {
    sources->load(
        {.entry = storage::metadata_writer{storage::metadata_kind::sources}, .text = checkpoint});
  }
  /// Also ends the mirror.
  void edit(const std::function<void(std::vector<stream_source>&)>& change) {
    stream_config config = f.core->config();
    config.mirror.reset();
    change(config.sources);
    f.core->change(config, f.now);
    sources->configure();
  }
  /// Runs until it asks its origin.
  std::string next_request() {
    request = {};
    for (int step = 0; step < 10 && request.to.empty(); ++step) {
      sources->advance(f.now = std::max(f.now, sources->next_deadline()));
      sources->checkpoint(f.now);
    }
    return request.headers + request.body;
  }
  void receive(const published_message& m) {
    sources->on_message(*sources->inboxes().begin(), m, f.now, f.out);
    sources->advance(f.now);
  }
  void accept(const std::string& identity, const std::string& heartbeat = "1000000000",
              int starts_after = 0) {
    receive({"", "", stream_fixture::block("Nats-Stream-Identity: " + identity),
             R"({"delivered":{"stream_seq":)" + std::to_string(starts_after)
                 + R"(},"config":{"ack_policy":")" + (is_durable ? "flow_control" : "none")
                 + R"(","idle_heartbeat":)" + heartbeat + "}}"});
    deliveries = 0;
  }
  void accept_with_report(int starts_after, const std::string& report) {
    accept("one\r\nTroupe-History: " + report, "1000000000", starts_after);
  }
  void refuse_identity() {
    const api_error why = make_api_error(api_errc::consumer_stream_identity_mismatch, "two");
    receive(
        {"", "", "", R"({"error":{"code":400,"err_code":)" + std::to_string(why.err_code) + "}}"});
  }
  void deliver(int seq, std::int64_t time, std::string_view subject = "a") {
    receive({subject,
             "$JS.ACK.O.c.1." + std::to_string(seq) + "." + std::to_string(++deliveries) + "."
                 + std::to_string(time) + ".0",
             "", std::to_string(seq)});
  }
  /// The time of each message is its sequence in seconds.
  void copy_until(int last) {
    next_request();
    accept("one");
    for (int seq = 1; seq <= last; ++seq)
      deliver(seq, seq * second_ns);
  }
  /// Returns the origin's sequences of the messages that the stream has.
  std::vector<int> copied() const {
    std::vector<int> all;
    for (stream_seq seq{1}; seq <= f.core->store().totals().last; seq = seq + 1)
      if (const auto m = f.core->store().read(seq)) all.push_back(std::stoi(std::string(m->body)));
    return all;
  }
  /// Returns the sequence that the answers to flow control have confirmed since the last call.
  std::string confirmed() {
    std::string last;
    std::exchange(f.out, {}).for_each([&](answer_kind, auto, std::string_view headers, auto) {
      last = find_header(headers, "Nats-Last-Stream").value_or("");
    });
    return last;
  }
  std::string confirmation() {
    receive({"", "$JS.FC.O.c.1", flow_control_headers, ""});
    return confirmed();
  }
  std::ptrdiff_t deletions() const {
    return std::ranges::count_if(posted, [](const notice& one) { return has(one.to, "DELETE"); });
  }
  stream_source_info info() const {
    stream_info all;
    sources->describe(all, f.now);
    return all.mirror ? *all.mirror : all.sources.at(0);
  }
  std::string mirror_error() const { return info().error.value_or(api_error{}).description; }

  stream_fixture f;
  std::unique_ptr<storage::consumer_log> log;
  std::optional<source_set> sources;
  notice request;
  std::vector<notice> posted;
  int deliveries = 0;
  bool is_durable = false;
  std::size_t max_backlog_bytes = 1 << 20;
};

} // namespace

TEST_CASE("source: its position is staged when its newest copy goes", "[jetstream]") {
  copy_bench b(false);
  b.next_request();
  b.accept("one");
  b.deliver(7, 1), b.deliver(8, 1);
  b.f.core->remove_acked(stream_seq{1});
  CHECK(!b.sources->checkpoint(b.f.now));
  b.f.core->remove_acked(stream_seq{2});
  CHECK(b.sources->checkpoint(b.f.now));
  b.reopen();
  CHECK(has(b.next_request(), "Troupe-Position: 8 8 1"));
}

TEST_CASE("source: without a position it starts at the stream's last time", "[jetstream]") {
  copy_bench b(false);
  const bool is_known = GENERATE(false, true);
  if (is_known) b.next_request();
  b.f.publish("a");
  b.f.core->remove_acked(stream_seq{1});
  for (int start = 0; start < 2; ++start) {
    b.reopen();
    CHECK(has(b.next_request(), is_known ? R"("deliver_policy":"all")"
                                         : R"("opt_start_time":"2026-01-01T00:00:00Z")"));
    CHECK(b.f.core->take_warnings(b.f.now).empty() == is_known);
    b.f.pass(1h);
    b.f.publish("a");
  }
}

TEST_CASE("source: one that an update adds starts at the beginning, also after an early restart",
          "[jetstream]") {
  copy_bench b(false);
  if (GENERATE(false, true)) b.next_request(); // otherwise the first search is still under way
  b.f.publish("a");
  b.f.core->remove_acked(stream_seq{1});
  stream_config config = b.f.core->config();
  config.sources.front().name = "P";
  b.f.core->change(config, b.f.now);
  b.sources->configure();
  b.sources->checkpoint(b.f.now);
  b.reopen();
  b.posted.clear();
  b.next_request(); // the deletion of the consumer at O may follow
  CHECK(has(b.posted.at(0).body, R"("deliver_policy":"all")"));
}

TEST_CASE("source: one that is added again finds its copies, also after an early restart",
          "[jetstream]") {
  copy_bench b(false);
  b.next_request();
  b.accept("one");
  b.deliver(1, second_ns);
  b.deliver(2, second_ns);
  const stream_config with = b.f.core->config();
  stream_config without = with;
  without.sources.clear();
  for (const stream_config& config : {without, with}) {
    b.f.core->change(config, b.f.now);
    b.sources->configure();
  }
  REQUIRE(b.sources->checkpoint(b.f.now));
  b.reopen();
  CHECK(has(b.next_request(), R"("opt_start_seq":3)"));
}

TEST_CASE("source: waits for three heartbeats, whatever the wall clock does", "[jetstream]") {
  copy_bench b(false);
  b.next_request();
  b.accept("one", "20000000000");
  b.f.step_clock(std::chrono::hours(GENERATE(24, -24)));
  const std::int64_t heard = b.f.now;
  b.next_request();
  CHECK(b.f.now == later_by(heard, 1min));
}

TEST_CASE("mirror: stops at a message of a new origin whose sequence it has used", "[jetstream]") {
  copy_bench b(true);
  b.next_request();
  b.accept("one");
  b.deliver(1, second_ns), b.deliver(2, second_ns);
  b.sources->checkpoint(never);
  b.reopen();
  CHECK(has(b.next_request(), "Nats-Stream-Identity: one"));
  b.refuse_identity();
  for (int attempt = 0; attempt < 2; ++attempt) {
    CHECK(has(b.next_request(), R"("opt_start_time":"1970-01-01T00:00:01Z")"));
    b.accept("two");
    CHECK(b.mirror_error().empty() == (attempt == 0));
    b.deliver(1, 2 * second_ns);
    CHECK(has(b.mirror_error(), "created anew"));
  }
  CHECK(b.f.core->take_warnings(b.f.now).size() == 1);

  // The origin has been purged.
  b.next_request();
  b.accept("two");
  b.deliver(3, 2 * second_ns);
  CHECK(b.mirror_error().empty());
  b.sources->checkpoint(never);
  b.reopen();
  CHECK(has(b.next_request(), "Nats-Stream-Identity: two"));
  CHECK(has(b.request.headers, "Troupe-Position: 3 3 2000000000"));
}

TEST_CASE("mirror: skips no message of a restored origin, whatever its time", "[jetstream]") {
  copy_bench b(true);
  b.next_request();
  b.accept("one");
  b.deliver(1, second_ns);
  b.sources->checkpoint(never);
  b.reopen();
  b.next_request();
  b.refuse_identity();
  b.next_request();
  b.accept("two", "1000000000", 5);
  CHECK(b.f.core->store().totals().last == stream_seq{1});
  CHECK(has(b.next_request(), "Nats-Stream-Identity: two"));
  CHECK(has(b.request.body, R"("opt_start_seq":1)"));
}

TEST_CASE("mirror: stores its origin's identity without a message to copy", "[jetstream]") {
  copy_bench b(true);
  b.next_request();
  b.accept("one");
  b.sources->checkpoint(never);
  b.reopen();
  CHECK(has(b.next_request(), "Nats-Stream-Identity: one"));
}

TEST_CASE("source: copies the new history of an origin that has passed its position again",
          "[jetstream]") {
  copy_bench b(false);
  b.copy_until(3);
  b.restart();
  CHECK(has(b.next_request(), "Troupe-Position: 3 3 3000000000"));
  CHECK(has(b.request.body, R"("opt_start_time":"1970-01-01T00:00:03Z")"));
  if (GENERATE(false, true)) {
    b.accept_with_report(1, "4 11000000000 0");
  } else { // nats-server
    b.accept("one", "1000000000", 1);
    b.deliver(2, 10 * second_ns), b.deliver(3, 11 * second_ns);
    CHECK(has(b.next_request(), R"("opt_start_time":"1970-01-01T00:00:03Z")"));
    b.accept("one", "1000000000", 1);
  }
  for (const int seq : {2, 3, 4})
    b.deliver(seq, (seq + 8) * second_ns);
  CHECK(b.copied() == std::vector{1, 2, 3, 2, 3, 4});
  CHECK(b.info().new_histories == 1);
  CHECK(has(b.f.core->take_warnings(b.f.now).at(0), "sequence 3, and goes on behind 1"));
}

TEST_CASE("source: confirms nothing of a work queue before it knows the history", "[jetstream]") {
  copy_bench b(false);
  b.is_durable = true;
  b.copy_until(3);
  b.restart();
  b.next_request();
  b.accept("one");
  const bool is_rewound = GENERATE(false, true);
  b.deliver(1, second_ns), b.deliver(2, 2 * second_ns + (is_rewound ? 1 : 0));
  CHECK(b.confirmation() == "");
  if (is_rewound) { // with a clock that is behind too
    b.receive({"", "", heartbeat_headers(2, 2, ""), ""});
    b.next_request();
    b.accept("one");
    b.deliver(1, second_ns), b.deliver(2, 2 * second_ns + 1);
    CHECK(b.copied() == std::vector{1, 2, 3, 1, 2});
    CHECK(b.confirmation() == "2");
  } else {
    b.deliver(3, 3 * second_ns);
    CHECK(b.confirmation() == "3");
    CHECK(b.copied() == std::vector{1, 2, 3});
    CHECK(b.info().new_histories == 0);
  }
}

TEST_CASE("source: a step of its origin's clock, or a batch, is no new history", "[jetstream]") {
  copy_bench b(false);
  const std::int64_t first = GENERATE(5, 9) * second_ns, last = 5 * second_ns;
  b.next_request();
  b.accept("one");
  b.deliver(1, first), b.deliver(2, last);
  b.restart();
  b.next_request();
  if (GENERATE(false, true)) { // the search by time has skipped messages
    b.accept("one", "1000000000", 7);
    CHECK(has(b.next_request(), R"("opt_start_seq":2)"));
    b.accept("one", "1000000000", 1);
  } else {
    b.accept("one");
    b.deliver(1, first);
  }
  b.deliver(2, last), b.deliver(3, second_ns);
  CHECK(b.copied() == std::vector{1, 2, 3});
  CHECK(b.info().new_histories == 0);
}

TEST_CASE("source: a position of release 0.2.0 notices an origin that is behind", "[jetstream]") {
  copy_bench b(false);
  b.load_text("0\nO 50 > > > one");
  CHECK(has(b.next_request(), R"("opt_start_seq":51)"));
  b.accept_with_report(0, "20 0 0");
  b.deliver(1, second_ns);
  CHECK(b.copied() == std::vector{1});
}

TEST_CASE("mirror: stops when its origin is behind it", "[jetstream]") {
  copy_bench b(true);
  b.copy_until(3);
  b.restart();
  for (int attempt = 0; attempt < 2; ++attempt) {
    b.next_request();
    b.accept("one", "1000000000", 1);
    b.receive({"", "", heartbeat_headers(0, 1, ""), ""});
    CHECK(has(b.mirror_error(), "rewound"));
  }
  CHECK(b.info().new_histories == 1);
}

TEST_CASE("source: an edit keeps its position, whatever a restart has kept", "[jetstream]") {
  copy_bench b(false);
  b.edit([](auto& all) { all[0].filter_subject = "a"; });
  b.copy_until(2);
  b.sources->checkpoint(never);
  b.f.core->remove_acked(stream_seq{1}), b.f.core->remove_acked(stream_seq{2});
  b.deliver(3, 3 * second_ns); // only its copy has that position
  const bool names_start = GENERATE(false, true);
  b.edit([&](auto& all) {
    all[0].filter_subject = "*";
    all[0].opt_start_seq = names_start ? 1 : 0;
  });
  const int restart = GENERATE(0, 1, 2);
  if (restart == 2) b.sources->checkpoint(never);
  if (restart > 0) b.reopen();
  b.next_request();
  CHECK(has(b.request.body, R"("opt_start_seq":1)") == names_start);
  b.accept("one", "1000000000", 1);
  for (const int seq : {2, 3, 4})
    b.deliver(seq, seq * second_ns);
  CHECK(b.copied() == (names_start ? std::vector{3, 2, 3, 4} : std::vector{3, 4}));
}

TEST_CASE("source: after an edit it confirms no job of a new subject that it has not copied",
          "[jetstream]") {
  copy_bench b(false);
  b.is_durable = true;
  b.edit([](auto& all) { all[0].filter_subject = "a"; });
  b.next_request();
  b.accept("one");
  b.deliver(1, second_ns), b.deliver(3, 3 * second_ns);
  b.posted.clear();
  if (GENERATE(false, true)) b.edit([](auto& all) { all[0].filter_subject = ">"; });
  b.edit([](auto& all) { all[0].filter_subject = "*"; });
  for (int attempt = 0; attempt < 2; ++attempt) {
    b.restart();
    b.next_request();
    b.accept("one");
    b.deliver(1, second_ns), b.deliver(2, 2 * second_ns, "b");
  }
  b.deliver(3, 3 * second_ns);
  CHECK(b.confirmation() == "3");
  CHECK(b.copied() == std::vector{1, 3, 2});
  CHECK(b.deletions() == 0);
}

TEST_CASE("source: notices a rewind among the jobs that it had not confirmed at an edit",
          "[jetstream]") {
  copy_bench b(false);
  b.is_durable = true;
  b.edit([](auto& all) { all[0].filter_subject = "a"; });
  b.next_request();
  b.accept("one");
  b.deliver(1, 11 * second_ns), b.deliver(3, 13 * second_ns);
  b.edit([](auto& all) { all[0].filter_subject = "*"; });
  b.next_request();
  b.accept_with_report(0, "3 13000000000 14000000000");
  const bool has_passed_one = GENERATE(false, true);
  if (has_passed_one) b.deliver(1, 11 * second_ns);
  b.restart();
  CHECK(has(b.next_request(), "Troupe-Position: 3 3 13000000000"));
  CHECK(has(b.request.body, has_passed_one ? R"("opt_start_seq":2)" : R"("deliver_policy":"all")"));
  b.accept_with_report(0, "3 3000000000 4000000000"); // its clock has gone back too
  for (const int seq : {1, 2, 3})
    b.deliver(seq, seq * second_ns);
  CHECK(b.copied() == std::vector{1, 3, 1, 2, 3});
  CHECK(b.info().new_histories == 1);
}

TEST_CASE("source: after an edit it copies new jobs once, also without the origin's anchor",
          "[jetstream]") {
  copy_bench b(false);
  b.is_durable = true;
  b.edit([](auto& all) { all[0].filter_subject = "a"; });
  b.next_request();
  b.accept("one");
  b.deliver(1, second_ns), b.deliver(3, 3 * second_ns);
  b.edit([](auto& all) { all[0].filter_subject = "*"; });
  b.next_request();
  b.accept("one");
  b.restart();
  for (int attempt = 0; attempt < 2; ++attempt) {
    b.next_request();
    b.accept("one");
    b.deliver(2, 12 * second_ns), b.deliver(4, 14 * second_ns);
  }
  CHECK(b.copied() == std::vector{1, 3, 2, 4});
  CHECK(b.info().new_histories == 1);
}

TEST_CASE("source: an anchor that names no message stays inexact after an edit", "[jetstream]") {
  copy_bench b(false);
  b.edit([](auto& all) {
    all[0].filter_subject = "a";
    all.push_back(all[0]);
    all[1].filter_subject = "b";
  });
  b.reopen();
  b.load_text("0\nO 5 a > > one 5 50\nO 1 b > > one 2 20");
  b.edit([](auto& all) {
    all.pop_back();
    all[0].filter_subject.clear();
  });
  CHECK(has(b.next_request(), "Troupe-Position: 1 2 20"));
}

TEST_CASE("source: one that replaces two repeats the copies of neither", "[jetstream]") {
  copy_bench b(false);
  b.edit([](auto& all) {
    all[0].filter_subject = "a";
    all.push_back(all[0]);
    all[1].filter_subject = "b";
  });
  b.reopen();
  b.load_text("0\nO 3 a > > one\nO 1 b > > one");
  b.edit([](auto& all) {
    all.pop_back();
    all[0].filter_subject.clear();
  });
  CHECK(has(b.next_request(), R"("opt_start_seq":2)"));
  b.accept("one", "1000000000", 1);
  b.deliver(2, 2, "b"), b.deliver(3, 3, "a"), b.deliver(4, 4, "a");
  CHECK(b.copied() == std::vector{2, 4});
}

TEST_CASE("source: the consumer of a removed one is deleted, however long its origin is away",
          "[jetstream]") {
  copy_bench b(GENERATE(false, true));
  b.is_durable = true;
  b.copy_until(1);
  b.edit([](auto& all) { all.clear(); });
  b.restart();
  for (int attempt = 0; attempt < 2; ++attempt) {
    b.next_request();
    CHECK(b.request.to.starts_with("$JS.API.CONSUMER.DELETE.O.JS_"));
    b.receive({"", "", "", attempt == 0 ? "" : R"({"success":true})"});
  }
  b.restart();
  b.sources->advance(b.f.now);
  CHECK(b.sources->inboxes().empty());
  CHECK(without_origin_consumers("5\n.a.CONSUMER.DELETE.O.c\n@7") == "5\n@7");
}

TEST_CASE("source: a full stream keeps the consumer, and withholds its confirmation",
          "[jetstream]") {
  copy_bench b(GENERATE(false, true), 2);
  b.copy_until(5);
  CHECK(b.confirmation() == "");
  CHECK((b.info().is_blocked && b.info().lag == 3));
  b.posted.clear();
  for (std::uint64_t seq = 1; seq <= 3; ++seq) {
    CHECK(b.f.out.empty());
    b.sources->drain_backlog(b.f.now, b.f.out);
    b.f.core->remove_acked(stream_seq{seq});
    CHECK(b.sources->next_deadline() <= b.f.now);
    b.sources->drain_backlog(b.f.now, b.f.out);
    b.sources->advance(b.f.now);
    CHECK(value(b.f.core->store().totals().last) == seq + 2);
  }
  CHECK(b.confirmed() == "5");
  CHECK((!b.info().error && b.posted.empty()));
}

TEST_CASE("source: beyond the limit of its backlog it asks again once that is stored",
          "[jetstream]") {
  copy_bench b(false, 1);
  b.max_backlog_bytes = 1;
  b.reopen();
  b.copy_until(3);
  CHECK(b.sources->inboxes().empty());
  b.sources->drain_backlog(b.f.now, b.f.out);
  CHECK(b.next_request().empty());
  b.f.core->remove_acked(stream_seq{1});
  b.sources->drain_backlog(b.f.now, b.f.out);
  CHECK(has(b.next_request(), "Troupe-Position: 2 2"));
}

TEST_CASE("source: keeps no delivery behind a message that is too large", "[jetstream]") {
  copy_bench b(false);
  const auto limit_size = [&](int bytes) {
    stream_config config = b.f.core->config();
    config.max_msg_size = bytes;
    b.f.core->change(config, b.f.now);
    b.sources->configure();
    b.sources->drain_backlog(b.f.now, b.f.out);
  };
  limit_size(1);
  b.copy_until(3);
  b.sources->drain_backlog(b.f.now, b.f.out);
  CHECK(b.next_request().empty());
  CHECK(b.sources->inboxes().empty());
  CHECK((b.info().is_blocked && b.info().lag == 3));
  limit_size(-1);
  CHECK(!b.next_request().empty());
  b.accept("one");
  b.deliver(2, 2 * second_ns), b.deliver(3, 3 * second_ns); // the origin has deleted the first
  CHECK(b.copied() == std::vector{2, 3});
}

TEST_CASE("source: a start that release 0.2.0 kept as its position is no rewind", "[jetstream]") {
  copy_bench b(false);
  b.edit([](auto& all) { all[0].opt_start_seq = 51; });
  b.reopen();
  b.load_text("0\nO 50 > > > one");
  CHECK(has(b.next_request(), R"("opt_start_seq":51)"));
  CHECK(!has(b.request.headers, "Troupe-Position"));
}

TEST_CASE("source: the header of a stored message adds no line to the checkpoint", "[jetstream]") {
  copy_bench b(false);
  const std::string header = "Nats-Stream-Source: O 5 > > a x\n.$JS.API.CONSUMER.DELETE.V.C\ny";
  b.f.core->append_sourced("a", stream_fixture::block(header), "", b.f.now, b.f.out);
  b.reopen();
  b.next_request();
  CHECK(!has(b.sources->positions(), "DELETE.V.C"));
}

// The core of `troupe redrive` with two streams and their consumers, under virtual time.
#include <functional>
#include <random>
#include <set>

#include "actors/jetstream/operator/redrive_core.hpp"
#include "actors/jetstream/requests/redrive_call.hpp"
#include "protocol/headers.hpp"
#include "protocol/jetstream/dead_letter.hpp"
#include "test/actors/fixtures/consumer_bench.hpp"

namespace troupe::jetstream::redrive_test {
namespace {

using namespace std::chrono_literals;
using numbers = consumer_bench::numbers;

enum class fault : std::uint8_t { none, lost_request, lost_answer, killed };

/// The origin S has the consumers A, B and C; D has the letters.
struct two_streams : redrive_port {
  consumer_bench s, d;
  span time{};
  std::function<fault()> before_request = [] { return fault::none; };
  std::vector<std::string> failures;
  unsigned requests = 0;

  explicit two_streams(retention_policy retention = retention_policy::limits, bool by_key = false)
      : s(retention) {
    change([](stream_config& config) {
      config.name = "S";
      config.subjects = {"s.*"};
    });
    for (const char* name : {"A", "B", "C"}) {
      consumer_config config;
      config.ack = ack_policy::explicit_acks;
      config.max_waiting = 10;
      config.metadata["troupe.dead_letter"] = "dead";
      if (by_key) config.metadata["troupe.order_by"] = "subject";
      s.set->create(name, config, stream_seq{1});
    }
  }
  virtual ~two_streams() = default;

  void change(const std::function<void(stream_config&)>& edit) {
    stream_config config = s.stream->config();
    edit(config);
    s.stream->change(config, s.now);
  }
  void letter(std::uint64_t job, const char* of, const std::string& subject = "s.a",
              std::string_view body = "x") {
    d.store().append("dead", dead_letter_headers({}, {"S", of, subject, job, 1, 1, "max_deliver"}),
                     body, d.now);
  }
  std::uint64_t run(std::uint64_t count = 0, std::string origin = {}, bool is_forced = false) {
    const redrive_wishes wishes{"", "D", "", count, false, std::move(origin), is_forced};
    redrive_core core(*this, wishes, 30s,
                      [this](stream_seq, const std::string& why) { failures.push_back(why); });
    for (auto ok = core.begin(); ok && !core.is_done();)
      ok = core.send_batch();
    return core.sent();
  }
  std::uint64_t letters() { return d.store().totals().messages; }
  std::uint64_t jobs() { return value(s.store().totals().last); }
  std::uint64_t pending(const char* name) {
    deliver(name);
    return s.set->find(name)->info(s.now).num_pending;
  }
  void deliver(const char* name) {
    std::int64_t budget = INT64_MAX;
    s.set->find(name)->deliver(s, budget, s.now);
  }
  numbers pull(const char* name) {
    s.set->find(name)->on_pull("inbox", R"({"batch":10000})", s.now);
    deliver(name);
    s.set->end_requests(pull_statuses::request_timeout);
    return std::exchange(s.got, {});
  }
  void ack(const char* name, std::uint64_t seq) {
    s.set->find(name)->on_ack(
        "$JS.ACK.S." + std::string(name) + ".1." + std::to_string(seq) + ".1.0.0", {}, {}, s.now);
  }

  result<redrive_response> ask(const std::string& name, const redrive_request& request,
                               span timeout) override {
    ++requests;
    const fault what = before_request();
    if (what == fault::killed) return error{errc::unavailable, "killed"};
    if (what != fault::lost_request) {
      consumer_bench& at = name == "S" ? s : d;
      held_answers out;
      const auto said = serve_redrive(decode_redrive_request(encode_redrive(request)).value(),
                                      *at.stream, *at.set, at.now, out);
      at.set->set_committed(at.store().totals().last);
      if (what == fault::none) return said.value.value();
    }
    time += timeout;
    return error{errc::io_failed, "silence"};
  }
  result<redrive_stream> stream(const std::string& name, span) override {
    consumer_bench& at = name == "S" ? s : d;
    return redrive_stream{at.stream->config(), at.store().totals().last};
  }
  result<consumer_config> consumer(const std::string&, const std::string& name, span) override {
    if (const consumer_core* one = s.set->find(name)) return one->config();
    return error{errc::not_found, "consumer not found"};
  }
  result<bool> is_taken(const std::string&, span) override { return true; }
  span now() const override { return time; }
  void pause(span rest) override { time += rest; }
};

/// Publishes, redrives, removes and restarts at random, and knows which messages each consumer is
/// owed.
struct addressed_run : two_streams {
  static constexpr std::array names{"A", "B", "C"};
  std::mt19937 random;
  std::array<std::set<std::uint64_t>, 3> owed, unacked;

  explicit addressed_run(unsigned seed)
      : two_streams(seed % 2 == 0 ? retention_policy::interest : retention_policy::limits,
                    seed % 4 < 2),
        random(seed) {}

  void work(std::size_t n, bool acks_all) {
    for (const std::uint64_t seq : pull(names[n])) {
      REQUIRE(owed[n].erase(seq) == 1);
      unacked[n].insert(seq);
    }
    std::erase_if(unacked[n], [&](std::uint64_t seq) {
      if (!acks_all && random() % 2 == 0) return false;
      ack(names[n], seq);
      return true;
    });
  }
  void remove(bool from_front) {
    const std::uint64_t seq = random() % (jobs() + 1);
    if (from_front) s.store().remove_before(stream_seq{seq + 1}).value();
    else static_cast<void>(s.store().remove(stream_seq{seq}));
    (void)s.store().settle(SIZE_MAX);
    for (auto& some : owed)
      some.erase(some.lower_bound(from_front ? 0 : seq), some.upper_bound(seq));
  }
  void step() {
    const std::size_t n = random() % 3, what = random() % 20;
    const std::string subject = "s." + std::to_string(random() % 3);
    if (what < 4) {
      s.publish(subject);
      for (auto& some : owed)
        some.insert(jobs());
    } else if (what < 9) {
      letter(1, names[n], subject);
      REQUIRE(run() == 1);
      owed[n].insert(jobs());
    } else if (what < 17) {
      work(n, false);
    } else if (what < 19) {
      remove(what == 17);
    } else {
      s.reopen();
    }
    for (std::size_t i = 0; i < 3; ++i)
      REQUIRE(pending(names[i]) == owed[i].size());
  }
};

} // namespace

TEST_CASE("redrive: a job that died twice is stored once, for those two consumers") {
  two_streams f(retention_policy::interest);
  f.letter(7, "A");
  f.letter(7, "B");
  f.letter(7, "C", "s.a", "another body");
  CHECK(f.run() == 3);
  CHECK(f.pull("A") == numbers{1});
  CHECK(f.pull("B") == numbers{1});
  f.ack("A", 1);
  CHECK(f.s.store().contains(stream_seq{1}));
  f.ack("B", 1);
  CHECK_FALSE(f.s.store().contains(stream_seq{1}));
  CHECK(f.pull("C") == numbers{2});
}

TEST_CASE("redrive: each consumer gets and counts just its own jobs, whatever happens") {
  for (unsigned seed = 0; seed < 60; ++seed) {
    INFO("seed " << seed);
    addressed_run f(seed);
    for (int n = 0; n < 150; ++n)
      f.step();
    for (std::size_t n = 0; n < 3 * f.jobs(); ++n)
      f.work(n % 3, true);
    f.s.set->clean();
    CHECK(f.owed == decltype(f.owed){});
    CHECK(f.s.set->exclusions().total() == 0);
    if (seed % 2 == 0) CHECK(f.s.store().totals().messages == 0);
  }
}

TEST_CASE("redrive: a job comes once, whichever request a fault or a second command meets") {
  const unsigned at = GENERATE(1U, 2U, 3U, 4U, 5U, 6U);
  const fault what = GENERATE(fault::none, fault::lost_request, fault::lost_answer, fault::killed);
  const bool has_rival = GENERATE(false, true), fails_over = GENERATE(false, true);
  CAPTURE(at, what, has_rival, fails_over);
  two_streams f;
  f.letter(1, "A");
  f.letter(2, "A");
  f.letter(2, "B");
  std::uint64_t sent = 0;
  f.before_request = [&] {
    if (fails_over && f.requests == at + 1) f.s.reopen();
    if (f.requests != at) return fault::none;
    if (has_rival) sent = f.run(2);
    return what;
  };
  const std::uint64_t own = f.run();
  REQUIRE(f.requests >= at);
  if (what != fault::killed) CHECK(f.letters() == 0);
  f.s.now += std::chrono::nanoseconds(24h).count();
  sent += own + f.run();
  if (!has_rival || what == fault::none) CHECK(sent == 3);
  CHECK(f.letters() == 0);
  CHECK(numbers{f.pending("A"), f.pending("B"), f.pending("C")} == numbers{2, 1, 0});
  CHECK(f.time < 3s);
}

TEST_CASE("redrive: a batch takes four requests, and leaves nothing in the log") {
  two_streams f;
  for (std::uint64_t n = 0; n < 3 * letters_per_batch; ++n)
    f.letter(n, "A");
  CHECK(f.run() == 3 * letters_per_batch);
  CHECK(f.requests == 2 + 3 * 4);
  CHECK(f.pull("B").empty());
  f.s.set->remove("C");
  REQUIRE(f.s.log->take_job()->run());
  CHECK((*storage::consumer_log::open(f.s.files, "/s", stream_seq{f.jobs()}))->take_entries().size()
        == 2);
}

TEST_CASE("redrive: a power cut that costs the job also costs its receipt and its exclusions") {
  two_streams f;
  f.letter(1, "A");
  f.before_request = [&] { return f.jobs() > 0 ? fault::killed : fault::none; };
  CHECK(f.run() == 0);
  f.before_request = [] { return fault::none; };
  f.s.set.reset();
  storage::store_options options;
  options.directory = "/s";
  opened_store empty;
  empty.store = std::move(*storage::stream_store::open(f.s.files, options));
  f.s.stream->replace(std::move(empty));
  f.s.reopen();
  CHECK(f.s.publish("s.a") == 1);
  CHECK(f.run() == 1);
  CHECK(f.pull("A") == numbers{1, 2});
  CHECK(f.pull("B") == numbers{1});
}

TEST_CASE("redrive: a letter stays unless its origin keeps the job") {
  two_streams f(retention_policy::interest);
  f.letter(1, "A");
  std::string why;
  SECTION("no interest") {
    for (const char* name : {"A", "B", "C"})
      f.s.set->remove(name);
    why = "no consumer takes";
  }
  SECTION("a full disk") {
    f.s.stream->set_disk_full(true);
    why = "insufficient resources";
  }
  SECTION("a limit that removes it at once") {
    f.change([](stream_config& config) { config.max_bytes = 10; });
    why = "max_bytes";
  }
  SECTION("other subjects, since the command has looked") {
    f.before_request = [&] {
      if (f.requests == 2) f.change([](stream_config& config) { config.subjects = {"t"}; });
      return fault::none;
    };
    why = "does not take the subject";
  }
  SECTION("no leader") {
    f.before_request = [&] { return f.requests > 1 ? fault::lost_request : fault::none; };
    why = "silence";
  }
  CHECK(f.run(0, "S") == 0);
  CHECK(f.letters() == 1);
  CHECK(f.failures.at(0).find(why) != std::string::npos);
  CHECK(f.time <= 30s);
}

TEST_CASE("redrive: only by force does a job push out the backlog of another consumer") {
  two_streams f;
  f.change([](stream_config& config) { config.max_msgs = 1; });
  f.letter(1, "B");
  REQUIRE(f.run() == 1);
  f.letter(2, "A");
  CHECK(f.run(0, "S") == 0);
  CHECK(f.failures.at(0).find("consumer \"B\" has yet to finish") != std::string::npos);
  CHECK(f.run(0, "S", true) == 1);
  f.letter(3, "A");
  f.letter(4, "gone");
  CHECK(f.run(0, "S", true) == 0);
}

TEST_CASE("redrive: all consumers get the job of one that is gone, and a reset one gets all jobs") {
  two_streams f;
  f.letter(1, "GONE");
  f.letter(2, "A");
  CHECK(f.run(0, "S") == 2);
  f.s.set->reset(*f.s.set->find("C"), stream_seq{1});
  CHECK(f.pull("B") == numbers{1});
  CHECK(f.pull("C") == numbers{1, 2});
}

TEST_CASE("redrive: receipts are bounded, and the loss of one changes the epoch") {
  redrive_receipts all(nullptr);
  const std::string epoch = all.epoch();
  for (std::uint64_t n = 0; n <= redrive_receipts::most; ++n)
    all.add(stream_seq{n + 1}, std::array{job_death{letter_id{n}, {}}});
  CHECK_FALSE(all.contains(letter_id{0}));
  CHECK(all.contains(letter_id{1}));
  CHECK(all.epoch() != epoch);
}

TEST_CASE("redrive: a job has its id and TTL again, and no order acts twice") {
  const dead_letter_origin origin{"S", "C", "s.a", 7, 0, 3, "max_deliver"};
  header_builder first, expected;
  for (const std::string key : {"Trace", "Nats-Msg-Id", "Nats-TTL", "Nats-Subject"}) {
    first.add(key, "1");
    expected.add(key, "1");
  }
  for (const std::string key :
       {"Expected-Stream", "Expected-Last-Sequence", "Rollup", "Batch-Id", "Scheduler",
        "Schedule-Next", "Incr", "Stream-Source", "Trace-Dest"}) {
    first.add("Nats-" + key, "1");
    expected.add("Troupe-Own-Nats-" + key, "1");
  }
  const std::string job = redriven_headers(dead_letter_headers(first.finish(), origin));
  CHECK(job == expected.add("Troupe-Redriven", "true").finish());
  // As a redrive at protocol level 1 has stored it.
  header_builder published;
  header_cursor fields(job);
  while (const auto field = fields.next()) {
    if (field->key.starts_with("Nats-"))
      published.add("Troupe-Own-" + std::string(field->key), field->value);
    if (field->key != "Nats-Msg-Id") published.add(field->key, field->value);
  }
  published.add("Nats-Msg-Id", "redrive.9").add("Nats-Expected-Stream", "S");
  for (const std::string& again : {job, published.finish()})
    CHECK(redriven_headers(dead_letter_headers(again, origin)) == job);
}

} // namespace troupe::jetstream::redrive_test

// A stream whose store misses pages gives the same answers as one whose store has them all.

#include <cstdint>
#include <format>
#include <functional>
#include <optional>
#include <random>
#include <string>
#include <utility>
#include <vector>

#include "actors/jetstream/consumer/consumer_api.hpp"
#include "actors/jetstream/requests/redrive_call.hpp"
#include "actors/jetstream/source/source_set.hpp"
#include "actors/jetstream/stream/stream_report.hpp"
#include "protocol/jetstream/ack_subject.hpp"
#include "test/actors/stream_fixture.hpp"
#include "test/catch.hpp"
#include "test/effort.hpp"
#include "test/storage/store_probe.hpp"

namespace troupe::jetstream::test {
namespace {

/// A stream that may be paged, with its consumers. Each call goes on until it has its answer.
struct paging_stream final : stream_port, consumer_listener, delivery_sink {
  paging_stream(const std::function<void(stream_config&)>& change, std::function<bool()> withholds)
      : f(
            [&](stream_config& config) {
              config.storage = storage_type::file;
              config.allow_rollup_hdrs = false;
              config.max_consumers = 100;
              change(config);
            },
            1, std::move(withholds)) {
    f.files.is_cached = true;
    set.emplace(*f.core, nullptr, consumer_settings{"S", "", "hash"}, *this, *this);
  }

  bool has_interest(std::string_view) const override { return true; }
  void post(notice what) override { posted = std::move(what); }
  void on_added(consumer_core&) override {}
  void on_updated(consumer_core&) override {}
  void on_removed(consumer_core&) override {}
  bool send(const delivery& what) override {
    const ack_subject about = *parse_ack_subject(what.reply);
    delivered += std::format("{} and {} more;", about.stream_seq, about.pending);
    return true;
  }

  std::string ask(api_call call, const std::string& body) {
    std::string all;
    for (const std::string& one : f.ask(call, body))
      all += one;
    return all;
  }
  consumer_answer step(const std::string& subject, const std::string& body,
                       consumer_progress& progress) {
    const std::string whole = "$JS.API.CONSUMER." + subject;
    return serve_consumer_call(
        {parse_api_subject(whole), {}, body, f.facts, limits, f.now, progress}, *set);
  }
  std::string call(const std::string& subject, const std::string& body) {
    for (consumer_progress progress;;) {
      const consumer_answer said = step(subject, body, progress);
      if (f.follow(said.step)) return said.body;
    }
  }
  std::string pull(const std::string& name, uint64_t batch) {
    consumer_core* const from = set->find(name);
    if (from == nullptr) return {};
    set->set_committed(f.core->store().totals().last);
    from->on_pull("inbox", std::format(R"({{"no_wait":true,"batch":{}}})", batch), f.now);
    for (;;) {
      int64_t budget = INT64_MAX;
      const delivery_step step = from->deliver(*this, budget, f.now);
      if (step.what == delivery_step::outcome::waits) return std::exchange(delivered, {});
      if (step.what == delivery_step::outcome::needs_read)
        REQUIRE(f.core->store().prefetch(step.sequence)());
    }
  }
  /// As after a change of leader, the consumer counts anew.
  void restart(const std::string& name) {
    if (consumer_core* const one = set->find(name)) set->restart(*one, "");
    while (!f.follow(set->clean())) {
    }
  }

  stream_fixture f;
  consumer_limits limits;
  std::optional<consumer_set> set;
  std::string delivered;
  notice posted; // the last one
};

/// The same seed leads to the same calls, as long as the answers are the same.
class paging_script {
public:
  paging_script(paging_stream& stream, uint64_t seed) : s_(stream), random_(seed) {}

  /// Returns the answer.
  std::string step() {
    s_.f.pass(std::chrono::milliseconds(1 + pick(20)));
    s_.set->set_time(s_.f.now);
    const uint64_t what = pick(20);
    if (what < 8) return publish();
    if (what < 10) return remove();
    if (what < 15) return get();
    return consume();
  }

private:
  uint64_t pick(uint64_t below) { return random_() % below; }
  uint64_t sequence() {
    const storage::store_state all = s_.f.core->store().totals();
    return value(all.first) + pick(all.last + 2 - all.first);
  }
  std::string subject() {
    const uint64_t n = pick(12);
    return std::format("k.{}.{}", n / 4, n % 4);
  }
  std::string filter() {
    return std::vector<std::string>{">", "k.1.*", "k.*.2", "none.*", subject()}.at(pick(5));
  }
  std::string time() {
    return to_text(api_time::at(s_.f.now - static_cast<int64_t>(pick(1000)) * millisecond_ns));
  }

  std::string publish() {
    std::string acks;
    for (uint64_t n = pick(10) == 0 ? 100 : 1; n > 0; --n) {
      const std::string to = subject();
      acks += s_.f.publish(to, {}, std::string(pick(50), 'x'));
    }
    return acks;
  }

  std::string remove() {
    const std::string of = filter();
    const uint64_t what = pick(8), at = sequence();
    if (what == 0)
      return s_.ask(api_call::stream_purge, std::format(R"({{"filter":"{}","seq":{}}})", of, at));
    if (what == 1)
      return s_.ask(api_call::stream_purge, std::format(R"({{"filter":"{}","keep":9}})", of));
    return s_.ask(api_call::message_delete,
                  std::format(R"({{"seq":{},"no_erase":{}}})", at, what % 2 == 0));
  }

  std::string get() {
    const std::string of = filter(), since = time();
    const uint64_t what = pick(8), at = sequence();
    if (what == 0)
      return s_.ask(api_call::stream_info,
                    std::format(R"({{"subjects_filter":"{}","deleted_details":true}})", of));
    const std::vector<std::string> bodies{
        std::format(R"({{"seq":{}}})", at),
        std::format(R"({{"last_by_subj":"{}"}})", of),
        std::format(R"({{"seq":{},"next_by_subj":"{}"}})", at, of),
        std::format(R"({{"start_time":"{}","next_by_subj":"{}"}})", since, of),
        std::format(R"({{"seq":{},"next_by_subj":"{}","batch":9}})", at, of),
        std::format(R"({{"multi_last":["{}"],"up_to_seq":{}}})", of, at),
        std::format(R"({{"multi_last":["{}"],"up_to_time":"{}"}})", of, since)};
    return s_.ask(what == 1 ? api_call::message_get : api_call::direct_get, bodies.at(what - 1));
  }

  std::string consume() {
    const std::string name = "C" + std::to_string(pick(3)), of = filter(), since = time();
    const uint64_t what = pick(8), at = sequence();
    if (what == 0) s_.restart(name);
    if (what == 1) return s_.call("INFO.S." + name, {});
    if (what == 2) return s_.call("LIST.S", {});
    if (what != 3) return s_.pull(name, 1 + pick(5));
    const std::vector<std::string> starts{
        R"("all")", R"("last")", R"("last_per_subject")",
        std::format(R"("by_start_sequence","opt_start_seq":{})", at),
        std::format(R"("by_start_time","opt_start_time":"{}")", since)};
    s_.call("DELETE.S." + name, {});
    return s_.call("CREATE.S." + name,
                   std::format(R"({{"stream_name":"S","config":{{"ack_policy":"explicit",)"
                               R"("filter_subject":"{}","deliver_policy":{}}}}})",
                               of, starts.at(pick(starts.size()))));
  }

  paging_stream& s_;
  std::mt19937_64 random_;
};

constexpr const char* consumer_of_b_by_time =
    R"({"stream_name":"S","config":{"ack_policy":"explicit","filter_subject":"b",)"
    R"("deliver_policy":"by_start_time","opt_start_time":"2020-01-01T00:00:00Z"}})";

void limit_by_seed(stream_config& config, uint64_t seed) {
  if (seed % 5 == 1) config.max_msgs = 150;
  if (seed % 5 == 2) config.max_bytes = 6000;
  if (seed % 5 >= 3) config.max_age = config.duplicate_window = std::chrono::milliseconds(700);
  if (seed % 5 == 4) config.sources.emplace_back(); // its messages expire one by one
}

} // namespace

TEST_CASE("stream paging: missed pages change no answer") {
  for (int round = 0; round < std::max(5, troupe::test::rounds(10)); ++round) {
    const auto seed = static_cast<uint64_t>(round);
    CAPTURE(seed);
    const auto limit = [seed](stream_config& config) { limit_by_seed(config, seed); };
    paging_stream resident(limit, {}), paged(limit, storage::test::withhold_pages(seed, 4));
    paging_script expected(resident, seed), got(paged, seed);
    for (int step = 0; step < 400; ++step) {
      CAPTURE(step);
      REQUIRE(got.step() == expected.step());
    }
    CHECK(paged.f.core->store().page_waits() > 100);
  }
}

TEST_CASE("stream paging: a late page delays a limit, and no publish") {
  bool is_late = false;
  const bool limits_bytes = GENERATE(false, true);
  paging_stream s(
      [&](stream_config& config) {
        if (limits_bytes) config.max_bytes = 10 * 17;
        else config.max_msgs = 10;
      },
      [&] { return is_late; });
  stream_fixture& f = s.f;
  for (int n = 0; n < 10; ++n)
    f.publish("a");
  is_late = true;
  for (int n = 0; n < 5; ++n)
    f.intake->publish({"a", "r", {}, {}}, f.now, f.out);
  CHECK(has(f.sent(), R"("seq":15)"));
  CHECK(f.core->store().totals().messages == 15);
  is_late = false;
  f.pass();
  CHECK(f.core->store().totals().first == stream_seq{6});
}

TEST_CASE("stream paging: publishes keep their order while an account's limit needs a page") {
  int misses = 0;
  paging_stream s([](stream_config& config) { config.max_msgs = 2; }, [&] { return misses-- > 0; });
  stream_fixture& f = s.f;
  f.publish("a");
  f.publish("a");
  f.account->of(storage_type::file).limit = static_cast<int64_t>(f.core->store().totals().bytes);
  misses = 500; // far more than the reads after which a record counts as unreadable
  f.intake->publish({"b", "r", {}, {}}, f.now, f.out);
  CHECK(f.sent().empty());
  f.intake->publish({"c", "r", {}, {}}, f.now, f.out);
  f.pass();
  CHECK_FALSE(has(f.sent(), "error"));
  CHECK(f.core->store().last_of("b") == stream_seq{3});
  CHECK(f.core->store().last_of("c") == stream_seq{4});
}

TEST_CASE("stream paging: a request waits for any number of pages") {
  int misses = 0;
  paging_stream s([](stream_config&) {}, [&] { return misses-- > 0; });
  s.f.publish("a", {}, "body");
  misses = 500;
  CHECK(has(s.ask(api_call::direct_get, R"({"seq":1})"), "body"));
}

TEST_CASE("stream paging: a limit per subject takes effect with a store that is not paged") {
  paging_stream s([](stream_config&) {}, [] { return true; });
  s.set.reset();
  stream_fixture& f = s.f;
  for (int n = 0; n < 3; ++n)
    f.publish("a");
  f.config.max_msgs_per_subject = 1;
  f.core->change(f.config, f.now);
  REQUIRE(f.core->is_on_hold());
  f.intake->publish({"a", "r", {}, {}}, f.now, f.out);
  CHECK(f.sent().empty());
  REQUIRE(f.core->store().commit_here());
  f.core->replace(f.open(), true);
  CHECK_FALSE(f.core->is_on_hold());
  f.pass();
  CHECK(has(f.sent(), R"("seq":4)"));
  CHECK(f.messages() == 1);
}

TEST_CASE("stream paging: publishes wait for a limit that has fallen far behind") {
  bool is_late = false;
  const bool limits_bytes = GENERATE(false, true);
  paging_stream s(
      [&](stream_config& config) {
        if (limits_bytes) config.max_bytes = 10 * 17;
        else config.max_msgs = 10;
      },
      [&] { return is_late; });
  stream_fixture& f = s.f;
  is_late = true;
  for (int n = 0; n < 20'000; ++n)
    f.intake->publish({"a", "r", {}, {}}, f.now, f.out);
  CHECK(f.core->store().totals().messages == 11 + 8 * items_per_step);
  is_late = false;
  f.pass();
  CHECK(f.sent().find("error") == std::string::npos);
  CHECK(f.core->store().totals().last == stream_seq{20'000});
  CHECK(f.core->store().totals().messages == 10);
}

TEST_CASE("stream paging: a late limit causes no refusal at the account's limit") {
  int calls_until_miss = 0;
  paging_stream s([](stream_config& config) { config.max_msgs = 2; },
                  [&] { return --calls_until_miss == 0; });
  stream_fixture& f = s.f;
  f.publish("a");
  f.publish("a");
  f.account->of(storage_type::file).limit = static_cast<int64_t>(f.core->store().totals().bytes);
  calls_until_miss = 2; // the check gets the size of the first message, and its removal misses
  f.intake->publish({"a", "r", {}, {}}, f.now, f.out);
  REQUIRE(f.core->store().totals().messages == 3);
  f.intake->publish({"a", "r", {}, {}}, f.now, f.out);
  f.pass();
  CHECK_FALSE(has(f.sent(), "error"));
  CHECK(f.core->store().totals().first == stream_seq{3});
}

TEST_CASE("stream paging: a redrive pushes out no unfinished job while a limit is late") {
  bool is_late = false;
  paging_stream s([](stream_config& config) { config.max_msgs = 3; }, [&] { return is_late; });
  stream_fixture& f = s.f;
  for (int n = 0; n < 3; ++n)
    f.publish("a");
  s.call("CREATE.S.C", R"({"stream_name":"S","config":{"ack_policy":"explicit",)"
                       R"("deliver_policy":"by_start_sequence","opt_start_seq":2}})");
  REQUIRE(s.pull("C", 1) == "2 and 1 more;");
  const auto redrive = [&] {
    store_jobs asked{s.set->receipts().epoch()};
    for (uint64_t letter = 1; letter <= 2; ++letter)
      asked.jobs.push_back(redriven_job{"a", {}, {}, {}, {job_death{letter_id{letter}, "C"}}});
    return serve_redrive(asked, *f.core, *s.set, f.now, f.out).value.value().refusals;
  };
  is_late = true;
  CHECK(redrive().size() == 1);
  is_late = false;
  f.pass();
  CHECK(has(redrive().at(1), "would drop"));
  CHECK(f.core->store().totals().first == stream_seq{2});
}

TEST_CASE("stream paging: interest without consumers empties the stream before it is reopened") {
  paging_stream s([](stream_config&) {}, [] { return true; });
  stream_fixture& f = s.f;
  for (int n = 0; n < 3; ++n)
    f.publish("a");
  f.config.retention = retention_policy::interest;
  f.core->change(f.config, f.now);
  s.set->on_new_retention();
  REQUIRE(f.core->is_on_hold());
  s.set.reset();
  f.restart();
  CHECK(f.core->store().totals().messages == 0);
  CHECK(f.core->store().totals().last == stream_seq{3});
}

TEST_CASE("stream paging: a consumer call gives up on a disk that cannot be read") {
  paging_stream s([](stream_config&) {}, [] { return false; });
  stream_fixture& f = s.f;
  f.publish("a");
  s.set.reset();
  f.restart();
  s.set.emplace(*f.core, nullptr, consumer_settings{"S", "", "hash"}, s, s);
  f.files.fails_reads = true;
  consumer_progress progress;
  std::string response;
  for (int n = 0; n < 200 && response.empty(); ++n)
    response = s.step("CREATE.S.C", consumer_of_b_by_time, progress).body;
  CHECK(has(response, "cannot be read from the disk"));
}

TEST_CASE("stream paging: a start by time is found with one page for each attempt") {
  int calls = 0;
  paging_stream s([](stream_config&) {}, [&] { return ++calls % 2 == 0; });
  for (const char* subject : {"a", "b", "a"})
    s.f.publish(subject);
  calls = 0;
  consumer_progress progress;
  for (int n = 0; n < 20 && s.set->find("C") == nullptr; ++n)
    s.f.follow(s.step("CREATE.S.C", consumer_of_b_by_time, progress).step);
  REQUIRE(s.set->find("C") != nullptr);
  CHECK(s.set->find("C")->ack_floor() == stream_seq{1});
}

TEST_CASE("stream paging: an update that allows paging again does not end the hold") {
  paging_stream s([](stream_config&) {}, [] { return false; });
  s.set.reset();
  stream_fixture& f = s.f;
  for (int n = 0; n < 3; ++n)
    f.publish("a");
  REQUIRE(f.core->store().commit_here());
  stream_config forbidding = f.config;
  forbidding.allow_rollup_hdrs = true;
  f.core->change(forbidding, f.now);
  f.config.max_msgs = 1;
  f.core->change(f.config, f.now);
  CHECK(f.core->is_on_hold());
  CHECK(f.core->store().totals().messages == 3);
  f.core->replace(f.open(), true);
  CHECK_FALSE(f.core->is_on_hold());
  f.pass();
  CHECK(f.core->store().totals().messages == 1);
}

TEST_CASE("stream paging: the backlog of a hold asks for a pause before it refuses a message") {
  paging_stream s([](stream_config&) {}, [] { return false; });
  s.set.reset();
  stream_fixture& f = s.f;
  f.config.allow_rollup_hdrs = true;
  f.core->change(f.config, f.now);
  const std::string body(2048, 'x');
  uint64_t published = 0;
  for (; published < 10'000 && !f.intake->is_backlog_long(); ++published)
    f.intake->publish({"a", "r", {}, body}, f.now, f.out);
  CHECK(published < 10'000);
  CHECK(f.sent().empty());
  REQUIRE(f.core->store().commit_here());
  f.core->replace(f.open(), true);
  while (f.core->store().totals().messages < published) {
    REQUIRE(f.intake->is_catching_up());
    f.intake->advance(f.now, f.out);
  }
  CHECK_FALSE(f.intake->is_catching_up());
  CHECK_FALSE(f.intake->is_backlog_long());
}

TEST_CASE("stream paging: a source keeps its consumer and its order while a copy waits") {
  int misses = 0;
  paging_stream s(
      [](stream_config& config) {
        config.max_msgs = 2;
        config.sources.emplace_back().name = "O";
      },
      [&] { return misses-- > 0; });
  stream_fixture& f = s.f;
  source_set sources(source_host{*f.core, s, "A", ""}, nullptr);
  sources.configure();
  for (int step = 0; step < 10 && s.posted.to.empty(); ++step)
    sources.advance(f.now);
  sources.on_message(
      s.posted.reply,
      {"", "", "", R"({"config":{"ack_policy":"none"},"delivered":{"stream_seq":0}})"}, f.now,
      f.out);
  sources.advance(f.now);
  REQUIRE(sources.inboxes().size() == 1);
  const std::string inbox = *sources.inboxes().begin();
  const auto deliver = [&](int n) {
    sources.on_message(inbox, {"a", std::format("$JS.ACK.O.c.1.{0}.{0}.1.9", n), "", "x"}, f.now,
                       f.out);
  };
  deliver(1);
  deliver(2);
  f.account->of(storage_type::file).limit = static_cast<int64_t>(f.core->store().totals().bytes);
  misses = 500;
  for (int n = 3; n <= 5; ++n)
    deliver(n);
  REQUIRE(f.core->store().totals().last == stream_seq{2});
  while (!f.follow(sources.drain_backlog(f.now, f.out))) {
  }
  sources.advance(f.now);
  CHECK(f.core->store().totals().last == stream_seq{5});
  CHECK(sources.inboxes().contains(inbox));
}

TEST_CASE("stream paging: a report names the miss that hides a consumer's oldest message") {
  int misses = 0;
  paging_stream s([](stream_config&) {}, [&] { return misses-- > 0; });
  for (const char* subject : {"a", "b", "a"})
    s.f.publish(subject);
  s.call("CREATE.S.C",
         R"({"stream_name":"S","config":{"ack_policy":"explicit","filter_subject":"b"}})");
  s.set->restart(*s.set->find("C"), "");
  misses = 3;
  stream_info info;
  info.ts = api_time::at(s.f.now);
  uint64_t oldest = 0;
  for (int n = 0; n < 10 && oldest == 0; ++n) {
    stream_report report(info);
    if (const auto missing = report.add_one(*s.set, "C"))
      REQUIRE(s.f.core->store().prefetch(*missing)());
    oldest = report.take()->oldest.sequence;
  }
  CHECK(oldest == 2);
  CHECK(misses < 0);
}

TEST_CASE("stream paging: the miss of a page reads no record") {
  paging_stream s([](stream_config&) {}, [] { return true; });
  s.set.reset();
  s.f.publish("a");
  s.f.restart();
  const storage::stream_store& store = s.f.core->store();
  const uint64_t reads = s.f.files.reads;
  REQUIRE(store.prefetch(store.subject("a").needs_read.value())());
  CHECK(s.f.files.reads == reads);
}

} // namespace troupe::jetstream::test

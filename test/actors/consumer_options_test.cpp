// The options `troupe.*` of consumers, under virtual time.
#include <map>
#include <random>
#include <set>

#include "protocol/headers.hpp"
#include "protocol/jetstream/asset_options.hpp"
#include "protocol/jetstream/dead_letter.hpp"
#include "protocol/jetstream/dead_letter_access.hpp"
#include "protocol/mqtt/message_headers.hpp"
#include "test/actors/fixtures/consumer_bench.hpp"

namespace troupe::jetstream::options_test {
namespace {

using namespace std::chrono_literals;

consumer_config with(const char* key, const char* value) {
  consumer_config config;
  config.ack = ack_policy::explicit_acks;
  config.ack_wait = 1h;
  config.metadata[key] = value;
  return config;
}

struct queue_bench : consumer_bench {
  queue_bench() : consumer_bench(retention_policy::workqueue) {}

  numbers take(int batch) {
    return pull(R"({"no_wait":true,"batch":)" + std::to_string(batch) + "}");
  }
  std::vector<notice> letters() {
    after(0s);
    std::vector<notice> out = std::exchange(notices, {});
    std::erase_if(out, [](const notice& one) { return one.to != "dead"; });
    return out;
  }
  void reply(const notice& letter, std::string_view body) {
    c().on_flow_reply(letter.reply, {}, now, body);
    after(0s);
  }
  void confirm(const notice& letter) { reply(letter, R"({"stream":"D","seq":1})"); }
};

std::string_view reason_of(const notice& letter) {
  return find_header(letter.headers, "Troupe-Dead-Reason").value_or("");
}

/// Workers, removals and restarts by seed, beside a model that knows each message.
class ordered_run : queue_bench {
public:
  explicit ordered_run(unsigned seed) : random_(seed), is_by_token_(seed % 2 == 0) {
    consumer_config config = with("troupe.order_by", is_by_token_ ? "2" : "subject");
    config.filter_subject = "k.>";
    create(config);
    for (unsigned backlog = seed % 3 == 0 ? 400 : 0; backlog > 0; --backlog)
      add();
  }

  void step() {
    const unsigned choice = below(20);
    if (choice < 8) add();
    else if (choice < 12) deliver();
    else if (choice < 17) finish_one();
    else if (choice == 17) remove_one();
    else if (choice == 18 && below(4) == 0) remove_front();
    else if (choice == 19) reopen();
  }

  void drain() {
    while (!left_.empty()) {
      deliver();
      REQUIRE_FALSE(out_.empty());
      while (!out_.empty())
        finish_one();
    }
    CHECK(take(10).empty());
    CHECK(c().is_idle());
    CHECK_FALSE(c().holds_messages());
  }

private:
  unsigned below(std::size_t n) { return static_cast<unsigned>(random_() % n); }

  void add() {
    const std::string key = "k." + std::to_string(below(1 + below(5)));
    const std::string subject = key + (below(2) == 0 ? "" : ".x");
    if (below(8) == 0) publish("other.0");
    left_[publish(subject)] = is_by_token_ ? key : subject;
  }

  /// Expects the oldest messages whose keys are free.
  void deliver() {
    const std::size_t batch = 1 + below(4);
    numbers due;
    std::set<std::string> keys;
    for (const auto& [seq, key] : left_)
      if (keys.insert(key).second && !out_.contains(seq) && due.size() < batch) due.push_back(seq);
    while (!store().settle(100).is_done || !c().cursor().prepare(100).is_done) {
    }
    REQUIRE(take(static_cast<int>(batch)) == due);
    out_.insert(due.begin(), due.end());
    REQUIRE(c().info(now).num_pending == left_.size() - out_.size());
    if (!left_.empty()) REQUIRE(value(c().ack_floor()) < left_.begin()->first);
  }

  void forget(std::uint64_t seq) {
    left_.erase(seq);
    out_.erase(seq);
  }

  void finish_one() {
    if (out_.empty()) return;
    const std::uint64_t seq = *std::next(out_.begin(), below(out_.size()));
    answer(seq, "+ACK");
    forget(seq);
  }

  void remove_one() {
    if (left_.empty()) return;
    const std::uint64_t seq = std::next(left_.begin(), below(left_.size()))->first;
    REQUIRE(store().remove(stream_seq{seq}));
    forget(seq);
  }

  void remove_front() {
    if (left_.empty()) return;
    const std::uint64_t end = std::next(left_.begin(), below(left_.size()))->first;
    store().remove_before(stream_seq{end}).value();
    while (left_.begin()->first < end)
      forget(left_.begin()->first);
  }

  std::mt19937 random_;
  bool is_by_token_;
  std::map<std::uint64_t, std::string> left_; // with their keys
  std::set<std::uint64_t> out_;
};

} // namespace

TEST_CASE("options: a malformed value is refused with its key, an unknown key is not") {
  stream_config stream;
  stream.subjects = {"s.>"};
  const auto refusal = [&](const consumer_config& config) {
    const auto why = check_options(config, stream);
    return why ? why->description : std::string();
  };
  for (const char* bad : {"", "a.*", "a b", "a\r\nPUB x 0", "$JS.API.STREAM.DELETE.S", "s.dead"})
    CHECK(refusal(with("troupe.dead_letter", bad)).starts_with("metadata troupe.dead_letter must"));
  for (const char* bad : {"", "0", "33", "1,", ",1", "-1", "1.5", "Subject", "4294967297"})
    CHECK(refusal(with("troupe.order_by", bad)).starts_with("metadata troupe.order_by must"));
  CHECK(refusal(with("troupe.nak_backoff", "true"))
        == "metadata troupe.nak_backoff needs `backoff`");
  CHECK(refusal(with("troupe.nak_backoff", "false")).empty());
  CHECK(refusal(with("troupe.typo", "x")).empty());
  CHECK(options_of(with("troupe.typo", "x")).ignored.size() == 1);
  CHECK(options_of(with("troupe.order_by", "3, 1")).order_by == key_tokens{5});
  CHECK(key_of("a.b.c.d", key_tokens{5}) == "a.*.c");
  CHECK(key_of("a.b", key_tokens{5}) == "a.b");
}

TEST_CASE_METHOD(queue_bench, "options: a NAK waits for the back-off, also over a restart") {
  consumer_config config = with("troupe.nak_backoff", "true");
  config.backoff = {1min, 1h};
  config.max_deliver = 3;
  create(config);
  publish();
  CHECK(pull(R"({"batch":5})") == numbers{1});
  CHECK(after(50s).empty());
  answer(1, "-NAK");
  CHECK(after(59s).empty());
  CHECK(after(2s) == numbers{1});
  answer(1, "-NAK");
  reopen();
  CHECK(pull(R"({"batch":5})").empty());
  CHECK(after(59min).empty());
  CHECK(after(2min) == numbers{1});
  answer(1, "-NAK");
  CHECK(c().info(now).num_ack_pending == 0);
}

TEST_CASE_METHOD(queue_bench, "dead letters: a job stays until a stream has confirmed its letter") {
  consumer_config config = with("troupe.dead_letter", "dead");
  config.max_deliver = 2;
  create(config);
  publish();
  publish();
  CHECK(take(2) == numbers{1, 2});
  answer(1, "+TERM no\r\nsuch: user");
  answer(2, "-NAK");
  CHECK(take(1) == numbers{2});
  answer(2, "-NAK");
  const std::vector<notice> first = letters();
  REQUIRE(first.size() == 2);
  CHECK(reason_of(first[0]) == "terminated: no  such: user");
  CHECK(reason_of(first[1]) == "max_deliver");
  reply(first[0], "any subscriber may answer");
  reply(first[1], R"({"error":{"description":"maximum bytes exceeded"},"stream":"D","seq":0})");
  CHECK(c().take_letter_trouble(now).cause == "maximum bytes exceeded");
  CHECK(store().totals().messages == 2);

  reopen();
  confirm(first[0]);
  const std::vector<notice> second = letters();
  REQUIRE(second.size() == 2);
  CHECK(store().totals().messages == 2);
  CHECK(find_header(second[0].headers, "Nats-Msg-Id")
        == find_header(first[0].headers, "Nats-Msg-Id"));
  CHECK(reason_of(second[0]) == "terminated");
  confirm(second[1]);
  CHECK((store().contains(stream_seq{1}) && !store().contains(stream_seq{2})));
  after(5s);
  after(250ms);
  confirm(letters().at(0));
  CHECK(store().totals().messages == 0);
  CHECK(sleeps() > 24h);
}

TEST_CASE_METHOD(queue_bench, "dead letters: refused ones are tried seldom, and delay no new one") {
  create(with("troupe.dead_letter", "dead"));
  for (int i = 0; i < 100; ++i)
    publish();
  for (const std::uint64_t seq : take(99))
    answer(seq, "+TERM");
  std::size_t sent = 0;
  for (int second = 0; second < 160; ++second, after(1s))
    for (const notice& letter : letters()) {
      ++sent;
      reply(letter, R"({"error":{"description":"no"}})");
    }
  CHECK((sent > 99 + 100 && sent < 99 + 300));
  letters();
  answer(take(1).at(0), "+TERM");
  confirm(letters().at(0));
  CHECK_FALSE(store().contains(stream_seq{100}));
  store().remove_before(stream_seq{101}).value();
  after(5s);
  CHECK(c().take_letter_trouble(now).lost == 99);
  observe::job_snapshot jobs;
  c().letters()->describe(jobs);
  CHECK(numbers{jobs.stored_letters, jobs.lost_letters, jobs.waiting_letters} == numbers{1, 99, 0});
}

TEST_CASE("dead letters: the headers of NATS give no orders, however often a message dies") {
  const dead_letter_origin origin{"S", "C", "s.a", 7, 0, 3, "max_deliver"};
  const std::string letter = dead_letter_headers(
      "NATS/1.0\r\nTrace: 1\r\nNats-Rollup: all\r\nTroupe-Dead-Stream: X\r\n\r\n", origin);
  CHECK(find_header(letter, "Trace") == "1");
  CHECK(find_header(letter, "Troupe-Own-Nats-Rollup") == "all");
  CHECK_FALSE(find_header(letter, "Nats-Rollup"));
  CHECK(find_header(letter, dead_stream_header) == "S");
  const std::string back = redriven_headers(letter);
  CHECK_FALSE(find_header(back, dead_stream_header));
  CHECK(redriven_headers(dead_letter_headers(back, origin)) == back);
}

TEST_CASE("order by key: each pull gets the oldest messages of free keys, whatever happens") {
  for (unsigned seed = 1; seed <= 150; ++seed) {
    INFO("seed " << seed);
    ordered_run run(seed);
    for (int steps = 0; steps < 300; ++steps)
      run.step();
    run.drain();
  }
}

TEST_CASE_METHOD(queue_bench, "order by key: an ack before the keys are read removes its job") {
  create(with("troupe.order_by", "subject"));
  for (const char* subject : {"a", "a", "b"})
    publish(subject);
  CHECK(take(3) == numbers{1, 3});
  reopen();
  answer(3, "+ACK");
  CHECK_FALSE(store().contains(stream_seq{3}));
}

TEST_CASE_METHOD(queue_bench, "order by key: the backlog of a stuck key is one stored entry") {
  create(with("troupe.order_by", "subject"));
  for (int i = 0; i < 20'000; ++i)
    publish("hot");
  const std::uint64_t other = publish("other");
  CHECK(take(10) == numbers{1, other});
  CHECK(c().stored().state.pending.size() == 3);
  CHECK(c().info(now).num_pending == 19'999);
  CHECK(c().needs(stream_seq{500}, "hot"));
  acks[2] = "$JS.ACK.S.C.1.2.2.0.0";
  answer(2, "+ACK"); // of a message that no client has
  answer(1, "-NAK");
  CHECK(take(10) == numbers{1});
  answer(1, "+TERM");
  CHECK(take(10) == numbers{2});
}

TEST_CASE("dead letters: a request names its subject in any spelling, and keeps its mark") {
  const std::string body =
      R"({"x":1,"CONFIG":{"ack_policy":"explicit","metadata":{"troupe.dead\u005fletter":"pay"}}})";
  CHECK(requested_dead_letter("$JS.hub.API.CONSUMER.DURABLE.CREATE.S.C", body, -1) == "pay");
  const std::string padded = body + std::string(2 << 20, ' ');
  CHECK(requested_dead_letter("$JS.API.CONSUMER.CREATE.S.C", padded, -1) == "pay");
  CHECK(requested_dead_letter("$JS.API.CONSUMER.INFO.S.C", body, -1).empty());
  for (const std::string_view own : {"", "broken", "NATS/1.0\r\n\r\nA: b\r"}) {
    auto bytes = static_cast<std::int32_t>(own.size());
    const std::string marked = deny_dead_letter(std::string(own) + body, bytes, 1000);
    const std::string block = marked.substr(0, static_cast<std::size_t>(bytes));
    CHECK(marked == block + body);
    CHECK(is_header_block(block));
    CHECK(may_choose_dead_letter(own));
    CHECK_FALSE(may_choose_dead_letter(block));
    CHECK(deny_dead_letter(marked, bytes, std::ssize(marked)) == "denied");
  }
  CHECK_FALSE(may_choose_dead_letter(mqtt::plain_block(0)));
}

TEST_CASE("dead letters: a claimed origin gets its mark within max_payload") {
  const std::string letter = dead_letter_headers("", {"S", "C", "s.a", 7, 0, 3, "max_deliver"});
  CHECK(claimed_origin(letter).value_or("none") == "s.a");
  CHECK_FALSE(claimed_origin(empty_header_block));
  CHECK(claimed_origin(add_header(letter, dead_subject_header, "pay")).value_or("none").empty());
  CHECK(claimed_origin(set_header(letter, dead_subject_header, "s.*")).value_or("none").empty());
  const std::string payload = letter + "body";
  for (const std::int64_t room : {0, 100}) {
    auto bytes = static_cast<std::int32_t>(letter.size());
    const std::string marked = mark_claimed_origin(payload, bytes, std::ssize(payload) + room);
    const std::string block = marked.substr(0, static_cast<std::size_t>(bytes));
    CHECK(marked == block + "body");
    CHECK(std::ssize(marked) <= std::ssize(payload) + room);
    CHECK(find_header(block, dead_claimed_header).value_or("") == (room == 0 ? "s.a" : "true"));
    CHECK(redriven_headers(block) == redriven_headers(letter));
    if (room > 0) CHECK(mark_claimed_origin(marked, bytes, 0) == marked);
  }
}

TEST_CASE("dead letters: a consumer sends only those of its filters, to its subject") {
  consumer_config config = with("troupe.dead_letter", "dead");
  CHECK(dead_letter_subject(config, "b.1") == "dead");
  config.filter_subject = "a.*";
  CHECK(dead_letter_subject(config, "a.1") == "dead");
  CHECK(dead_letter_subject(config, "b.1").empty());
  CHECK(dead_letter_subject({}, "a.1").empty());
}

} // namespace troupe::jetstream::options_test

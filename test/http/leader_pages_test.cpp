#include "http/page_request.hpp"
#include "http/status/dashboard_address.hpp"
#include "test/catch.hpp"
#include "test/http/fake_source.hpp"

namespace troupe::http::leader_test {
namespace {

using namespace std::chrono_literals;

constexpr reply_cache::time_point start{1h};

/// As JSON; empty if it is absent.
std::string part(const std::string& page, std::string_view pointer) {
  json_reader reader;
  const json_value root = json_value::read(reader, page);
  REQUIRE(root.exists());
  return root.at(pointer).json();
}

/// Consumers "c0", "c1" ... of one stream in the account A.
observe::jetstream_snapshot_ptr leading(const std::string& name,
                                        const std::vector<std::uint64_t>& backlogs) {
  auto all = std::make_shared<observe::jetstream_snapshot>();
  all->accounts.emplace_back().name = "A";
  observe::stream_snapshot& stream = all->accounts[0].streams.emplace_back();
  stream.info.config.name = name;
  stream.consumers.resize(backlogs.size());
  for (std::size_t i = 0; i < backlogs.size(); ++i) {
    stream.consumers[i].name = "c" + std::to_string(i);
    stream.consumers[i].num_pending = backlogs[i];
  }
  return all;
}

server_answer listing(const std::string& server, const std::string& stream,
                      const std::vector<std::uint64_t>& backlogs, std::chrono::seconds age) {
  const backlog_table table(leading(stream, backlogs), {});
  return own_answer(server, table.answer({.limit = 10}, 100'000, age));
}

/// The node n1, without a replica of the stream S, which n2 leads.
struct bystander : fake_source {
  std::vector<reply_handler> requests;
  std::string last_subject, last_body;

  result<observe::jetstream_snapshot_ptr> jetstream(const observe::jetstream_query&) override {
    auto catalog = std::make_shared<observe::replication_snapshot>();
    observe::cluster_stream& stream = catalog->streams.emplace_back();
    stream.account = "A";
    stream.name = "S";
    stream.leader = stream.servers.emplace_back("n2");
    auto all = std::make_shared<observe::jetstream_snapshot>();
    all->meta.emplace().counts_as_current = true;
    all->replication = catalog;
    return observe::jetstream_snapshot_ptr(all);
  }
  void ask_system(const std::string& subject, const std::string& body, std::chrono::nanoseconds,
                  const reply_handler& then) override {
    last_subject = subject;
    last_body = body;
    requests.push_back(then);
  }
};

} // namespace

TEST_CASE("leaders: a silent server delays one page, and its figures expire", "[http]") {
  reply_cache cache;
  REQUIRE(cache.begin("n", "q", start));
  cache.on_ended("q", listing("n", "S", {1}, 0s), start + 1ms);
  CHECK_FALSE(cache.begin("n", "q", start + 2ms));
  REQUIRE(cache.begin("n", "q", start + 1s));
  CHECK(cache.is_awaited("n", "q", start + 1s));
  CHECK_FALSE(cache.begin("n", "q", start + 2s));
  REQUIRE(cache.begin("n", "second", start + 2s));
  CHECK_FALSE(cache.is_awaited("n", "second", start + 2s));
  CHECK_FALSE(cache.begin("n", "third", start + 2s));
  cache.on_ended("q", {"n", request_outcome::timed_out}, start + 6s);
  CHECK(leader_answer(cache.latest("n", "q", start + 6s)).is_stale());
  REQUIRE(cache.begin("n", "q", start + 2min));
  CHECK_FALSE(cache.is_awaited("n", "q", start + 2min));
  cache.on_ended("q", {"n", request_outcome::timed_out}, start + 125s);
  CHECK_FALSE(leader_answer(cache.latest("n", "q", start + 125s)).figures().exists());
}

TEST_CASE("leaders: a server is awaited again once its late answer is old", "[http]") {
  reply_cache cache;
  REQUIRE(cache.begin("n", "q", start));
  cache.on_ended("q", listing("n", "S", {1}, 0s), start + 1s);
  REQUIRE(cache.begin("n", "q", start + 2s));
  CHECK_FALSE(cache.is_awaited("n", "q", start + 2s));
  cache.on_ended("q", listing("n", "S", {1}, 0s), start + 3s);
  REQUIRE(cache.begin("n", "q", start + 1h));
  CHECK(cache.is_awaited("n", "q", start + 1h));
}

TEST_CASE("leaders: few answers are kept, and none once nobody looks", "[http]") {
  reply_cache cache;
  const auto kept = [&] {
    std::size_t count = 0;
    for (int i = 0; i < 50; ++i)
      count += cache.latest("n", std::to_string(i), start).body ? 1 : 0;
    return count;
  };
  for (int i = 0; i < 50; ++i) {
    REQUIRE(cache.begin("n", std::to_string(i), start));
    cache.on_ended(std::to_string(i), listing("n", "S", {}, 0s), start);
  }
  CHECK(kept() == reply_cache::most_questions);
  cache.forget_old(start + reply_cache::kept_for);
  CHECK(kept() == 0);
}

TEST_CASE("leaders: of 100,000 consumers the worst are sent, and a search finds any", "[http]") {
  std::vector<std::uint64_t> backlogs(100'000, 1);
  backlogs[77'777] = 12'000;
  std::vector<problem> problems(1);
  problems[0].kind = problem_kind::consumer_stalled;
  problems[0].account = "A";
  problems[0].stream = "S";
  problems[0].consumer = "c9";
  const backlog_table table(leading("S", backlogs), problems);
  CHECK(table.reuse_time() == survey_interval);
  const std::string all = table.answer({.limit = 5000}, 1'000'000, 0s);
  CHECK(part(all, "/total") == "100000");
  CHECK(part(all, "/consumers/0/trouble") == "\"consumer_stalled\"");
  CHECK(part(all, "/consumers/1/num_pending") == "12000");
  CHECK_FALSE(part(all, "/consumers/999").empty());
  CHECK(part(all, "/consumers/1000").empty());
  CHECK(table.answer({.limit = 1000}, 4000, 0s).size() < 4100);
  CHECK(part(table.answer({.search = "C99999", .limit = 1}, 4000, 0s), "/total") == "1");
}

TEST_CASE("leaders: the younger answer has a stream, and old figures are marked", "[http]") {
  backlogz_view view;
  view.answers = {listing("old", "S", {9, 9}, 5s), listing("new", "S", {3}, 0s),
                  listing("slow", "T", {7}, 40s), own_answer("odd", std::string("[1,"))};
  const std::string page = render_backlogz({.limit = 10}, view);
  CHECK(part(page, "/total") == "2");
  CHECK(part(page, "/consumers/0/stale") == "true");
  CHECK(part(page, "/consumers/1/server") == "\"new\"");
  CHECK(part(page, "/servers/3/state") == "\"no answer\"");
  CHECK(part(page, "/complete") == "false");
}

TEST_CASE("leaders: a page names the streams of a server without figures", "[http]") {
  bystander source;
  pages shown(source, fixed_now);
  const auto page = [&] { return std::string(*shown.backlogz({.limit = 10})); };
  shown.status();
  CHECK(source.requests.empty());
  CHECK(part(page(), "/servers/1/state") == "\"waiting\"");
  CHECK(part(page(), "/missing/0/stream") == "\"S\"");
  REQUIRE(source.requests.size() == 1);
  CHECK(source.last_subject == "$SYS.REQ.SERVER.PING.LEADERZ");
  CHECK(part(source.last_body, "/server_name") == "\"n2\"");
  SECTION("its late answer serves the next page") {
    source.requests[0](std::string_view(*listing("n2", "S", {4}, 0s).body));
    CHECK(part(page(), "/consumers/0/num_pending") == "4");
    CHECK(part(page(), "/complete") == "true");
  }
  SECTION("an older release does not listen") {
    source.requests[0](error{errc::not_found, {}});
    CHECK(part(page(), "/servers/1/state") == "\"unsupported\"");
    CHECK(part(page(), "/complete") == "false");
  }
  SECTION("a server with a login or of another domain gives none") {
    bystander other;
    const auto options = std::make_shared<config::server_options>();
    other.a_node.options = options;
    pages there(other, fixed_now);
    const auto reply = [&] { return answer_page(there, "LEADERZ", source.last_body); };
    CHECK(part(reply().data, "/state") == "\"ok\"");
    options->identity.monitoring.login = true;
    CHECK(reply().data == R"({"state":"login required"})");
    options->js.domain = "edge";
    CHECK(reply().silent);
    CHECK(other.requests.empty());
  }
}

TEST_CASE("leaders: a stream's history ends with it, and idle streams give way", "[http]") {
  observe::jetstream_snapshot all;
  all.accounts.emplace_back().name = "A";
  auto& streams = all.accounts[0].streams;
  stream_history history;
  for (std::size_t i = 0; i < stream_history::most_streams; ++i)
    streams.emplace_back().info.config.name = std::to_string(i);
  history.add(all, fixed_now());
  stream_info& late = streams.emplace_back().info;
  late.config.name = "late";
  const auto after = [&](std::chrono::seconds time) {
    history.add(all, fixed_now() + time);
    return history.samples_of({"A", "late"});
  };
  CHECK(after(10s).empty());
  late.state.last_ts = api_time::at(1);
  CHECK(after(20s).size() == 1);
  late.state.last_seq = 70;
  const std::string page =
      compact_document([&](json_writer& w) { write_stream_page(w, streams.back(), after(30s)); });
  CHECK(part(page, "/samples/1/in_msgs") == "7");
  late.created = api_time::at(2);
  CHECK(after(40s).size() == 1);
  streams.clear();
  CHECK(after(2h).empty());
}

TEST_CASE("leaders: the link to a peer's dashboard", "[http]") {
  link_state route;
  route.ip = "fd00::2";
  route.address = "n2.example:6222";
  const auto url = [&](const std::string& more) {
    return dashboard_address(R"({"data":{"monitor":{"port":8222,)" + more + "}}}", route);
  };
  CHECK(url(R"("host":"0.0.0.0")") == "http://[fd00::2]:8222/ui");
  CHECK(url(R"("tls":true,"base_path":"/x")") == "https://n2.example:8222/x/ui");
  for (const char* bad : {R"("host":"127.0.0.1")", R"("host":"a@b")", R"("base_path":"/?<")"})
    CHECK(url(bad).empty());
  CHECK(url(R"("host":"::ffff:127.0.0.1")").empty());
  CHECK(url(R"("host":"127.example")") == "http://127.example:8222/ui");
  CHECK(dashboard_address(R"({"data":{"status":"ok"}})", route).empty());
}

} // namespace troupe::http::leader_test

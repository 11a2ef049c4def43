#include "actors/observe/replication_snapshot.hpp"
#include "http/page_request.hpp"
#include "http/router.hpp"
#include "http/status/group_reports.hpp"
#include "http/status/stop_text.hpp"
#include "test/catch.hpp"
#include "test/http/fake_source.hpp"

namespace troupe::http::stop_test {
namespace {

using namespace std::chrono_literals;

/// Each letter is a server.
std::vector<std::string> servers_of(std::string_view letters) {
  std::vector<std::string> out;
  for (const char letter : letters)
    out.emplace_back(std::size_t{1}, letter);
  return out;
}

/// The server "a" with the stream S.
stop_evidence hosting(std::string_view voters, std::string_view current, bool in_memory = false) {
  stop_evidence out;
  out.server = "a";
  hosted_group& group = out.groups.emplace_back();
  group.account = "A";
  group.stream = "S";
  group.is_in_memory = in_memory;
  group.report = led_group{servers_of(voters), {}, servers_of(current), false};
  return out;
}

/// The verdict, and the effect of the first objection.
std::string judged(const stop_evidence& evidence, const std::set<stop_effect>& accepted = {}) {
  const stop_judgement got = judge_stop(evidence, accepted);
  std::string out(name_of_verdict(got.verdict));
  if (!got.objections.empty()) out.append(" ").append(name_of_effect(got.objections[0].effect));
  return out;
}

std::set<stop_effect> every_effect() {
  return {stop_effect::lost, stop_effect::no_quorum, stop_effect::offline};
}

/// The JSZ answer of "b", without the fields that nobody reads.
std::string jsz_of_b(bool is_c_current) {
  const std::string replicas = std::string(R"("replicas":[{"name":"a","current":true},)")
                               + R"({"name":"c","current":)" + (is_c_current ? "true" : "false")
                               + "}]";
  return R"({"data":{"meta_cluster":{"leader":"b","peer":"B","cluster_size":3,"replicas":[)"
         R"({"name":"a","current":true},{"name":"c","current":true}]},)"
         R"("account_details":[{"id":"A","stream_detail":[{"name":"S","cluster":{"leader":"b",)"
         R"("leader_since":"2026-11-22T21:13:00Z",)"
         + replicas + "}}]}]}}";
}

server_answer answer_of(const std::string& server, const std::string& body) {
  return {server, request_outcome::answered, std::make_shared<const std::string>(body)};
}

/// The server "a", which follows "b" in the meta group and in the stream S.
observe::jetstream_snapshot following() {
  observe::jetstream_snapshot all;
  observe::meta_snapshot& meta = all.meta.emplace();
  meta.has_domain = true;
  meta.leader_id = "B";
  meta.group.leader = "b";
  meta.group.replicas.emplace_back().name = "b";
  meta.group.replicas.emplace_back().name = "c";
  all.accounts.emplace_back().name = "A";
  observe::stream_status& status = all.accounts[0].statuses.emplace_back();
  status.name = "S";
  status.is_replicated = true;
  return all;
}

std::string judged_by(const std::vector<server_answer>& answers) {
  return judged(gather_stop_evidence("a", following(), answers, 1s));
}

struct member_source : fake_source {
  observe::jetstream_snapshot all = following();
  std::map<std::string, std::string> replies; // by subject

  member_source() { a_node.server_name = "a"; }
  result<observe::jetstream_snapshot_ptr> jetstream(const observe::jetstream_query&) override {
    return std::make_shared<const observe::jetstream_snapshot>(all);
  }
  std::vector<observe::jetstream_peer> jetstream_peers() override {
    std::vector<observe::jetstream_peer> out(2);
    out[0].server_id = "NB";
    out[0].name = "b";
    out[1].server_id = "NC";
    out[1].name = "c";
    return out;
  }
  void ask_system(const std::string& subject, const std::string&, std::chrono::nanoseconds,
                  const reply_handler& then) override {
    if (replies.contains(subject)) then(std::string_view(replies.at(subject)));
    else then(error{errc::not_found, {}});
  }
};

response fetch_stopz(monitor_source& source, const char* target) {
  pages from(source, fixed_now);
  router to(from, "");
  return to.handle(target);
}

} // namespace

TEST_CASE("may stop: the others have to be a majority of current voters", "[http]") {
  CHECK(judged(hosting("abc", "abc")) == "yes");
  CHECK(judged(hosting("abc", "bc")) == "yes");
  CHECK(judged(hosting("abc", "ab")) == "wait no_quorum");
  CHECK(judged(hosting("abcd", "abc")) == "wait no_quorum");
  CHECK(judged(hosting("abcde", "abcd")) == "yes");
  CHECK(judged(hosting("abcde", "abc")) == "wait no_quorum");
  CHECK(judge_stop(hosting("abc", "ab"), {}).objections.at(0).reason
        == "the stream A > S needs 2 of its 3 servers and would have 1 (c: down or behind)");
  stop_evidence ailing = hosting("abc", "abc");
  ailing.ailing["c"] = "in lame duck mode";
  CHECK(judged(ailing) == "wait no_quorum");
}

TEST_CASE("may stop: only the effects of every stop can be accepted", "[http]") {
  CHECK(judged(hosting("a", "a")) == "no offline");
  CHECK(judged(hosting("a", "a"), {stop_effect::offline}) == "yes offline");
  CHECK(judged(hosting("a", "a", true), {stop_effect::offline}) == "no lost");
  CHECK(judged(hosting("a", "a", true), {stop_effect::lost}) == "yes lost");
  CHECK(judged(hosting("ab", "ab", true), {stop_effect::offline}) == "no no_quorum");
  CHECK(judged(hosting("ab", "ab", true), {stop_effect::no_quorum}) == "yes no_quorum");
  CHECK(judged(hosting("ab", "a"), every_effect()) == "wait no_quorum");
  CHECK(judged(hosting("abc", "a", true), every_effect()) == "wait lost");
  stop_evidence single = hosting("a", "a");
  single.is_single = true;
  CHECK(judged(single) == "yes offline");
  single.groups[0].is_in_memory = true;
  CHECK(judged(single) == "no lost");
}

TEST_CASE("may stop: an unknown or changing group means to wait", "[http]") {
  stop_evidence evidence = hosting("abc", "abc");
  evidence.groups[0].report->is_changing = true;
  CHECK(judged(evidence, every_effect()) == "wait no_quorum");
  evidence.server = "d"; // a learner, which may be promoted while it stops
  CHECK(judged(evidence) == "wait no_quorum");
  evidence.groups[0].report->is_changing = false; // an observer
  CHECK(judged(evidence) == "yes");
  evidence.groups[0].report.reset();
  CHECK(judged(evidence, every_effect()) == "wait no_quorum");
  evidence.is_unfit = true;
  CHECK(judged(evidence, every_effect()) == "wait no_quorum");
  evidence.groups[0].is_pair = true; // waiting would not end that
  CHECK(judged(evidence) == "no no_quorum");
  CHECK(judged(evidence, every_effect()) == "yes no_quorum");
  evidence.groups.clear();
  evidence.is_starting = true;
  CHECK(judged(evidence, every_effect()) == "wait no_quorum");
}

TEST_CASE("may stop: only a fresh report of the one leader counts", "[http]") {
  const server_answer b = answer_of("b", jsz_of_b(true)), c = answer_of("c", R"({"data":{}})");
  CHECK(judged_by({b, c}) == "yes");
  CHECK(judged_by({answer_of("b", jsz_of_b(false)), c}) == "wait no_quorum");
  CHECK(judged_by({c}) == "wait no_quorum");
  CHECK(judged_by({answer_of("c", jsz_of_b(true))}) == "wait no_quorum");
  CHECK(judged_by({b, answer_of("c", "[1")}) == "wait no_quorum");
  CHECK(judged_by({b, answer_of("c", R"({"data":{"trouble":"its disk"}})")}) == "wait no_quorum");
  server_answer old = b, late = b;
  old.age = 2s;
  late.outcome = request_outcome::timed_out;
  CHECK(judged_by({old, c}) == "wait no_quorum");
  CHECK(judged_by({late, c}) == "wait no_quorum");
  const server_answer rival = answer_of(
      "c", R"({"data":{"account_details":[{"id":"A","stream_detail":[{"name":"S","cluster":{)"
           R"("leader":"c","leader_since":"x","replicas":[{"name":"a","current":true},)"
           R"({"name":"b","current":true}]}}]}]}})");
  CHECK(judged_by({b, rival}) == "wait no_quorum");
}

TEST_CASE("may stop: an offline replica keeps no server running", "[http]") {
  observe::jetstream_snapshot all = following();
  all.meta.reset(); // the server was started without its cluster
  CHECK(judged(gather_stop_evidence("a", all, {}, 1s)) == "wait no_quorum");
  all.accounts[0].statuses[0].offline = "it is replicated, and this server has no cluster";
  CHECK(judged(gather_stop_evidence("a", all, {}, 1s)) == "yes");
}

TEST_CASE("may stop: a server reports a slow log and its lame duck mode", "[http]") {
  std::vector<observe::lane_snapshot> lanes(1);
  lanes[0].name = "raft-log";
  lanes[0].oldest_age = 100ms;
  CHECK(trouble_of_server(false, lanes).empty());
  lanes[0].oldest_age = 1s;
  CHECK_FALSE(trouble_of_server(false, lanes).empty());
  member_source source;
  source.a_node.lame_duck = true;
  pages from(source, fixed_now);
  CHECK(answer_page(from, "JSZ", led_groups_question).data.find("lame duck") != std::string::npos);
}

TEST_CASE("may stop: the page answers 200 only for yes", "[http]") {
  fake_source without_jetstream;
  CHECK(fetch_stopz(without_jetstream, "/stopz").status == 200);
  for (const char* target : {"/stopz?accept=wait", "/stopz?accept=lost,,offline"})
    CHECK(fetch_stopz(without_jetstream, target).status == 400);
  member_source source;
  source.replies["$SYS.REQ.SERVER.NB.JSZ"] = jsz_of_b(true);
  const response refused = fetch_stopz(source, "/stopz?accept=lost,no_quorum,offline");
  CHECK(refused.status == 503);
  CHECK(refused.body.find("(c: no answer)") != std::string::npos);
  source.replies["$SYS.REQ.SERVER.NC.JSZ"] = R"({"data":{}})";
  CHECK(fetch_stopz(source, "/stopz").status == 200);
}

TEST_CASE("may stop: the page of 10,000 streams is short and begins with the worst", "[http]") {
  stop_evidence evidence = hosting("a", "a");
  const hosted_group in_files = evidence.groups[0];
  evidence.groups.resize(10'000, in_files);
  evidence.groups.back().is_in_memory = true;
  evidence.groups.back().stream = "M\x1b";
  const stopz_page page = render_stopz({}, evidence);
  CHECK_FALSE(page.may_stop);
  CHECK(page.body.size() < 30'000U);
  const auto report = report_stop(page.body);
  REQUIRE(bool(report));
  CHECK(report->verdict == stop_verdict::no);
  CHECK(report->text.starts_with("a may not stop, and waiting does not help\n"
                                 "  lost       the stream A > M\\u001b has its only replica in "
                                 "memory: needs --accept lost\n"));
  CHECK(report->text.ends_with("  and 9900 more\n"));
  CHECK(report->json.find('\n') == std::string::npos);
  CHECK_FALSE(bool(report_stop(R"({"status":"ok"})")));
}

} // namespace troupe::http::stop_test

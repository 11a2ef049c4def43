// A hub copies the stream O of a leaf node. The leaf node returns to old images of its disk, the
// source is edited, and the copy is often full, while the hub's nodes die and its links break.

#include <algorithm>
#include <array>
#include <format>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "protocol/jetstream/client/api_response.hpp"
#include "test/actors/fixtures/actor_fixture.hpp"
#include "test/sim/jetstream/old_stores.hpp"
#include "test/sim/jetstream/simulated_connection.hpp"
#include "test/sim/jetstream/source_checker.hpp"
#include "test/sim/seed_search.hpp"

namespace troupe::test {
namespace {

using namespace std::chrono_literals;

using source_events = std::map<std::string, size_t>;

class source_run {
public:
  source_run(caf::actor_system& system, uint64_t seed, bool is_logged, source_events& events)
      : world_(system, seed, 1), events_(events), edge_(seed % 2 == 0 ? 1 : 3),
        retention_(std::array{"limits", "workqueue", "interest"}.at(seed % 3)),
        room_(world_.below(2) == 0 ? 4 : -1) {
    world_.is_logged = is_logged;
    world_.on_log = [this](size_t, config::log_level, std::string_view text) {
      if (text.find("its sequences have gone back") == text.npos) return;
      history_.was_reported = true;
      ++events_["report"];
      if (rewinds_ == 0) world_.fail("without a rewind: " + std::string(text));
    };
    history_.is_work_queue = retention_ == "workqueue";
    add_servers();
  }

  std::string run() {
    restart_all();
    at_edge_.stick_to(edge_);
    insist(at_edge_, "STREAM.CREATE.O",
           R"({"name":"O","subjects":["o.>"],"retention":")" + retention_ + "\"}");
    insist(at_hub_, "STREAM.CREATE.ALL", config_of_copy());
    // The image needs that consumer, which the origin counts before it is on the disk.
    if (retention_ != "limits")
      await("a heartbeat of the source's consumer",
            [this] { return info(at_hub_, "ALL").at("/sources/0/active").signed_number() >= 0; });
    image_ = copy_store(world_, edge_);
    for (size_t steps = 10 + world_.below(30); steps > 0 && world_.fault.empty(); --steps) {
      step();
      world_.run_until(world_.time + world_.up_to(world_.below(4) == 0 ? 3000ms : 20ms));
    }
    finish();
    world_.shut_down();
    return world_.fault;
  }

private:
  void add_servers() {
    for (size_t node = 0; node <= edge_; ++node) {
      std::vector<size_t> others;
      std::string urls;
      for (size_t hub = 0; hub < edge_; ++hub) {
        if (hub != node) others.push_back(hub);
        urls += url_of(hub, link_port::leaf, "B") + '\n';
      }
      std::string config = std::format(
          "server_name: {}\nsystem_account: SYS\njetstream {{ store_dir: /store, max_mem: 1G, "
          "max_file: 1G, domain: {} }}\n",
          host_of_node(node), node == edge_ ? "edge" : "hub");
      if (node == edge_)
        config += "leafnodes { remotes: [{ urls: [\n" + urls + "], account: B }] }\n";
      else
        config += "leafnodes { " + listening_at(node, link_port::leaf)
                  + "authorization { users: [{ user: B, password: secret, account: B }] } }\n"
                  + (edge_ > 1 ? cluster_block(node, others, "name: west, pool_size: 1") : "");
      world_.add(config, "SYS {}, B { jetstream: enabled }");
    }
  }

  std::string config_of_copy() const {
    std::string filters = R"({"src":"o.a.*","dest":""})";
    if (has_b_) filters += R"(,{"src":"o.b.*","dest":""})";
    return std::format(R"({{"name":"ALL","num_replicas":{},"discard":"new","max_msgs":{},)"
                       R"("sources":[{{"name":"O","external":{{"api":"$JS.edge.API"}},)"
                       R"("subject_transforms":[{}]}}]}})",
                       edge_, room_, filters);
  }

  api_response call(simulated_connection& at, const std::string& subject, const std::string& body) {
    if (&at == &at_hub_) at.stick_to(world_.below(edge_));
    std::optional<received_message> answer;
    at.start([&] {
      at.send(subject, body);
      answer = at.receive();
    });
    world_.run_until([&] { return !at.is_busy(); }, nanos::max());
    return api_response(answer ? answer->body : "");
  }

  void await(const std::string& what, const std::function<bool()>& condition) {
    const nanos until = world_.time + 90s;
    while (world_.fault.empty() && !condition()) {
      if (world_.time > until) world_.fail("it waits in vain for " + what);
      world_.run_until(world_.time + 200ms);
    }
  }

  api_response insist(simulated_connection& at, const std::string& what, const std::string& body) {
    api_response answer;
    await(what, [&] {
      answer = call(at, "$JS.API." + what, body);
      return answer.is_ok() || answer.is(api_errc::no_message_found);
    });
    return answer;
  }

  api_response info(simulated_connection& at, const std::string& stream) {
    return insist(at, "STREAM.INFO." + stream, R"({"subjects_filter":">"})");
  }

  void restart_all() {
    for (size_t node = 0; node <= edge_; ++node)
      if (!world_.servers[node]) world_.start(node);
  }

  void step() {
    const size_t hub = world_.below(edge_), what = world_.below(16);
    if (what < 5) publish(1 + world_.below(8));
    else if (what < 7) take_copies();
    else if (what < 9) edit();
    else if (what == 9) take_image();
    else if (what == 10) rewind();
    else if (what == 11) part();
    else if (what == 12) world_.heal();
    else if (what == 13) world_.kill(world_.below(2) == 0 ? hub : edge_);
    else if (what == 14) world_.cut_power(world_.below(2) == 0 ? hub : edge_);
    else call(at_hub_, "$JS.API.STREAM.LEADER.STEPDOWN.ALL", "");
    restart_all();
  }

  void part() {
    for (size_t hub = 0; hub < edge_; ++hub)
      world_.part(hub, edge_, false);
  }

  std::string publish(size_t count, bool only_a = false) {
    std::string subject;
    for (; count > 0; --count) {
      const bool is_a = only_a || world_.below(2) == 0;
      subject = std::format("o.{}.{}", is_a ? 'a' : 'b', history_.published.size());
      source_history::message& one = history_.published[subject];
      one.is_confirmed = call(at_edge_, subject, "x").is_ok();
      // An interest stream drops a new subject until the edit has reached it.
      one.is_owed = is_a || (has_b_ && retention_ != "interest");
    }
    return subject;
  }

  /// Notes the messages of the copy and removes them, as a worker does.
  void take_copies() {
    const api_response now = info(at_hub_, "ALL");
    const uint64_t last = now.at("/state/last_seq").number();
    if (now.at("/sources/0/error/err_code").number() == 10077) ++events_["full copy"];
    for (uint64_t seq = std::max<uint64_t>(now.at("/state/first_seq").number(), 1); seq <= last;
         ++seq)
      if (const auto m = insist(at_hub_, "STREAM.MSG.GET.ALL", std::format(R"({{"seq":{}}})", seq));
          m.is_ok())
        history_.copies[seq] = m.at("/message/subject").text();
    if (last > 0) insist(at_hub_, "STREAM.PURGE.ALL", std::format(R"({{"seq":{}}})", last + 1));
  }

  void edit() {
    has_b_ = !has_b_;
    for (auto& [subject, one] : history_.published)
      if (subject.starts_with("o.b.")) one.is_owed = false;
    insist(at_hub_, "STREAM.UPDATE.ALL", config_of_copy());
    ++events_["edit"];
    if (world_.below(3) != 0) return;
    for (size_t hub = 0; hub < edge_; ++hub)
      world_.kill(hub);
    ++events_["restart after an edit"];
  }

  void take_image() {
    info(at_edge_, "O");
    image_ = copy_store(world_, edge_);
    imaged_ = history_.published.size();
  }

  void rewind() {
    const bool stays_away = world_.below(2) == 0, is_clock_back = world_.below(4) == 0;
    if (stays_away) part();
    put_store_back(world_, edge_, image_);
    if (is_clock_back) world_.hosts[edge_].wall_offset -= 1h;
    ++rewinds_;
    ++events_[is_clock_back ? "rewind with the clock" : "rewind"];
    for (auto& [subject, one] : history_.published) {
      const bool is_imaged = std::stoull(subject.substr(4)) < imaged_;
      one.is_undone |= !is_imaged;
      one.may_repeat |=
          is_imaged && (retention_ != "limits" || world_.hosts[edge_].wall_offset < 0s);
      one.is_owed &= subject.starts_with("o.a.");
    }
    // An interest stream may keep no message that would show it, and then the source misses none.
    for (const auto& [sequence, subject] : history_.copies)
      history_.must_be_reported |=
          retention_ != "interest" && history_.published[subject].is_undone;
    world_.start(edge_);
    info(at_edge_, "O");
    if (stays_away) publish(world_.below(40));
  }

  /// A last message shows that the source has come to the origin's end.
  void finish() {
    world_.heal();
    info(at_edge_, "O");
    const std::string last = publish(1, true);
    await("the copy of " + last, [&] {
      take_copies();
      return std::ranges::any_of(history_.copies,
                                 [&](const auto& one) { return one.second == last; });
    });
    const auto origin = [this] { return info(at_edge_, "O"); };
    if (retention_ != "limits")
      await("the confirmation of " + last,
            [&] { return !origin().at("/state/subjects")[last].exists(); });
    const api_response left = origin();
    for (const auto& [subject, count] : left.at("/state/subjects").members())
      history_.left_in_origin.emplace(subject);
    if (world_.fault.empty()) world_.fail(check_source(history_));
  }

  cluster_simulation world_;
  source_events& events_;
  const size_t edge_; // its node, and the number of the hub's nodes
  const std::string retention_;
  const int room_; // of the copy
  simulated_connection at_hub_{world_, 0, 1, 2s}, at_edge_{world_, 1, 1, 2s};
  source_history history_;
  store_copy image_;
  size_t imaged_ = 0, rewinds_ = 0;
  bool has_b_ = false; // among the source's filters
};

} // namespace

TEST_CASE("simulated JetStream: sources follow rewinds and edits", "[jetstream][sources][search]") {
  actor_fixture actors;
  const seed_search search("JETSTREAM", TROUPE_SIM_SEEDS / 2);
  source_events events;
  for (uint64_t seed = search.first; seed <= search.last; ++seed) {
    INFO("JETSTREAM_SEED=" << seed);
    CHECK(source_run(actors.sys, seed, search.only != 0, events).run() == "");
  }
  if (search.last - search.first < 19) return;
  for (const char* event : {"rewind", "rewind with the clock", "report", "edit",
                            "restart after an edit", "full copy"}) {
    INFO(event);
    CHECK(events[event] > 0);
  }
}

} // namespace troupe::test

// One seed: clients work while faults happen. Then the faults end, and all has to come to rest.
#pragma once

#include "test/sim/mqtt/model_device.hpp"
#include "test/sim/mqtt/stream_leader.hpp"
#include "test/storage/faulty_file_system.hpp"

namespace troupe::mqtt::sim {

class session_scenario {
public:
  session_scenario(uint64_t seed, bool traces) : world(seed, traces), files_(seed) {
    for (size_t place = 0; place < session_world::servers; ++place) {
      start_server(place);
      world.receivers.at(place) = [this, place](const wire_message& m) {
        if (servers_.at(place)) servers_.at(place)->receive(m);
      };
    }
    world.receivers.back() = [this](const wire_message& m) {
      if (leader_) leader_->receive(m);
    };
    start_leader();
    for (size_t left = 3 + world.below(4); left > 0; --left)
      add_device();
  }

  void run() {
    const uint64_t faults = world.below(256); // a bit for each kind
    for (int step = 0; step < 400 && world.violation.empty(); ++step) {
      act(devices_.at(world.below(devices_.size())));
      if (const uint64_t kind = world.below(150); kind < 8 && (faults >> kind & 1) != 0)
        inject(kind);
      pass(world.up_to(world.one_in(100) ? 8s : world.one_in(4) ? 100ms : 3ms));
    }
    world.trace("the faults end");
    files_.stop_after = UINT64_MAX;
    pass(std::max<nanos>(calm_at_ - world.time, 0s) + 45s);
    compare_with_new_leader();
    drain();
  }

  session_world world;

private:
  void pass(nanos time) { world.run_until(world.time + time); }

  // -- the parts

  void route(size_t from, const wire_message& m) {
    if (m.subject.starts_with("w.")) ledger_.on_will(std::stoul(m.subject.substr(2)));
    const bool is_parcel =
        m.subject.starts_with(store_prefix) || m.subject.starts_with(channel_prefix);
    if (const auto in = is_parcel ? read_parcel(m.body) : std::nullopt;
        in && !m.subject.ends_with(pages_token)) {
      if (in->head.part > 0) world.count(rare_path::cut_batch);
      if (in->head.kind == parcel_kind::greet_again && in->head.greeting != 0)
        world.count(rare_path::gap_at_store);
    }
    world.expect(!is_parcel || std::ssize(m.body) <= world.max_payload,
                 "a parcel exceeds max_payload");
    if (m.subject.starts_with("$JS.") || m.subject.starts_with(store_prefix)
        || m.subject.starts_with(retained_prefix))
      return world.send(from, session_world::leader, m);
    for (size_t to = 0; to < session_world::servers; ++to)
      if (to != from && servers_.at(to) && servers_.at(to)->wants(m.subject))
        world.send(from, to, m);
  }
  void start_server(size_t place) {
    servers_.at(place) = std::make_unique<session_server>(
        world, ledger_, place, [this, place](const wire_message& m) { route(place, m); });
    if (world.time < given_up_until_.at(place))
      servers_.at(place)->expect_to_be_given_up(given_up_until_.at(place));
  }
  void start_leader() {
    world.trace("a leader starts");
    files_.stop_after = UINT64_MAX;
    leader_ = std::make_unique<stream_leader>(leader_parts{
        world, files_, [this](const wire_message& m) { route(session_world::leader, m); },
        [this] {
          world.count(rare_path::crash_in_disk_call);
          world.after({}, [this] { crash_leader(world.up_to(1s)); });
        }});
  }
  model_device& add_device() {
    return devices_.emplace_back(
        world, ledger_, devices_.size(),
        [this](size_t place, const std::shared_ptr<client_socket>& socket) {
          if (servers_.at(place)) servers_.at(place)->accept(socket);
          return servers_.at(place) != nullptr;
        });
  }

  // -- clients

  void act(model_device& device) {
    static constexpr std::array filters{"t/0", "t/1",          "t/+",         "t/#",
                                        "r/#", "$share/g/s/#", "$share/h/s/0"};
    static constexpr std::array topics{"t/0", "t/1", "t/2", "s/0", "s/1"};
    const uint64_t choice = world.below(100);
    if (choice < 40) device.connect();
    if (choice < 12) device.change_filter(filters.at(world.below(filters.size())), choice >= 2);
    else if (choice < 16) device.publish("r/" + std::to_string(device.number()), true);
    else if (choice < 90)
      for (uint64_t left = 1 + world.below(2); left > 0; --left)
        device.publish(topics.at(world.below(topics.size())), false);
    else if (choice < 94) device.drop(world.up_to(50ms));
    else if (choice < 96) device.disconnect();
    else if (choice < 97) device.start_anew();
    if (choice < 97) return;
    device.drop(world.up_to(10s));
    device.connect();
  }

  // -- faults

  /// Returns the time at which it ends.
  nanos fault_for(nanos time) {
    calm_at_ = std::max(calm_at_, world.time + time);
    return world.time + time;
  }
  void inject(uint64_t kind) {
    const size_t place = world.below(session_world::servers);
    if (kind == 0) crash_leader(world.one_in(10) ? 35s : world.up_to(2s));
    else if (kind == 1) files_.stop_after = files_.calls() + world.below(20);
    else if (kind == 2) world.pairs.at(place).back().loses_until = fault_for(world.up_to(200ms));
    else if (kind == 3) world.pairs.back().at(place).loses_until = fault_for(world.up_to(200ms));
    else if (kind == 4) cut_off(place, world.up_to(world.one_in(3) ? 20s : 2s));
    else if (kind == 5 && world.one_in(2)) cut_off(place, 31s + world.up_to(5s));
    else if (kind == 6) crash_server(place);
    else if (kind == 7) fill_store();
  }
  void crash_leader(nanos downtime) {
    if (!leader_) return;
    world.trace("the leader crashes");
    if (leader_->holds_output()) world.count(rare_path::lost_output);
    leader_.reset();
    files_.crash();
    fault_for(downtime);
    world.after(downtime, [this] { start_leader(); });
  }
  void cut_off(size_t place, nanos time) {
    if (world.time < world.cut_until.at(place) + 6s) return;
    world.trace("server " + std::to_string(place) + " is cut off for " + std::to_string(time / 1ms)
                + " ms");
    world.cut_until.at(place) = fault_for(time);
    if (time < 25s) return;
    given_up_until_.at(place) = world.cut_until.at(place) + 40s; // the leader may be down
    if (servers_.at(place)) servers_.at(place)->expect_to_be_given_up(given_up_until_.at(place));
  }
  void crash_server(size_t place) {
    if (!servers_.at(place)) return;
    world.trace("server " + std::to_string(place) + " crashes");
    servers_.at(place).reset();
    world.after(fault_for(world.up_to(2s)) - world.time, [this, place] { start_server(place); });
  }
  void fill_store() {
    if (std::exchange(world.is_full, true)) return;
    world.trace("the store is full");
    for (message_story& m : ledger_.messages)
      m.may_be_refused |= !m.is_acknowledged;
    for (connection_story& c : ledger_.connections) {
      c.may_meet_full_store = true;
      c.is_unknown_to_store |= c.is_clean && !c.is_accepted;
    }
    world.after(fault_for(world.up_to(500ms)) - world.time, [this] {
      world.trace("the store has room");
      world.is_full = false;
    });
  }

  // -- the end

  auto figures() {
    const auto all =
        leader_->figures().value_or(observe::mqtt_store_figures{.sessions = UINT64_MAX});
    return std::array{all.sessions, all.connected, all.subscriptions, all.shared_groups,
                      all.messages};
  }
  /// Some clients are absent, so the store has messages.
  void compare_with_new_leader() {
    const auto before = figures();
    if (before.back() > 0) world.count(rare_path::loaded_backlog);
    world.expect(leader_->records(record_kind::message) + leader_->records(record_kind::own_message)
                     == before.back(),
                 "the store counts other messages than its stream has");
    crash_leader({});
    pass(6s);
    const auto after = figures();
    for (size_t i = 0; i < after.size(); ++i)
      world.expect(after.at(i) == before.at(i), "a new leader has " + std::to_string(after.at(i))
                                                    + " for figure " + std::to_string(i) + ", not "
                                                    + std::to_string(before.at(i)));
  }
  void drain() {
    model_device& newcomer = add_device();
    for (int round = 0; round < 3; ++round) {
      for (model_device& device : devices_)
        device.connect();
      pass(3s);
    }
    newcomer.change_filter("r/#", true);
    pass(40s);
    for (size_t number = 0; number < devices_.size(); ++number)
      world.expect(devices_[number].is_done(), "device " + std::to_string(number) + " still waits");
    ledger_.check_end();
    ledger_.check_retained(newcomer.retained);
    for (const record_kind kind :
         {record_kind::message, record_kind::own_message, record_kind::will})
      world.expect(leader_->records(kind) == 0,
                   std::string("records are left: ") + static_cast<char>(kind));
    const auto [sessions, connected, filters, groups, messages] = figures();
    world.expect(sessions == connected && sessions == leader_->records(record_kind::session)
                     && groups == leader_->records(record_kind::group)
                     && leader_->records(record_kind::progress) <= sessions
                     && leader_->records(record_kind::channel) <= session_world::servers,
                 "the stream has records that nobody needs");
    compare_with_new_leader();
  }

  session_ledger ledger_{world};
  storage::test::faulty_file_system files_;
  std::unique_ptr<stream_leader> leader_;
  std::deque<model_device> devices_;
  std::array<std::unique_ptr<session_server>, session_world::servers> servers_;
  std::array<nanos, session_world::servers> given_up_until_{};
  nanos calm_at_{};
};

} // namespace troupe::mqtt::sim

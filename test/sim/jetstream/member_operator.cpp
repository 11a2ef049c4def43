#include "test/sim/jetstream/member_operator.hpp"

#include <array>
#include <format>

namespace troupe::test {

using namespace std::chrono_literals;

namespace {

constexpr std::array<const char*, 3> changed_streams{"log", "keys", "queue"};

/// Empty without an answer.
std::string ask_api(simulated_connection& by, const std::string& call,
                    const std::string& body = {}) {
  by.send("$JS.API." + call, body);
  return by.receive().value_or(received_message{}).body;
}

bool mentions(const std::string& answer, std::string_view part) {
  return answer.find(part) != std::string::npos;
}

bool is_success(const std::string& answer) {
  return !answer.empty() && !mentions(answer, "err_code");
}

std::string peer_body(size_t node) { return std::format(R"({{"peer":"{}"}})", host_of_node(node)); }

} // namespace

jetstream_shape shape_for_faults(jetstream_shape shape) {
  if (shape.changes == member_changes::through_one
      || shape.changes == member_changes::server_removal)
    shape.replicas = 2;
  return shape;
}

member_operator::member_operator(cluster_simulation& world, const jetstream_shape& shape)
    : world_(world), shape_(shape), user_(world, 100, 1, 1s + 30 * world.distance),
      admin_(world, 101, simulated_system_account, 1s) {}

void member_operator::burst() {
  if (shape_.changes == member_changes::none) return;
  if (shape_.changes == member_changes::server_removal) {
    if (!admin_.is_busy()) admin_.start([this] { remove_under_partition(); });
    return;
  }
  if (!user_.is_busy())
    user_.start([this] {
      for (uint64_t count = 1 + world_.below(5); count > 0; --count) {
        change_stream(changed_streams.at(world_.below(changed_streams.size())));
        user_.sleep(world_.up_to(world_.below(2) == 0 ? 5ms : 150ms));
      }
    });
  if (!admin_.is_busy() && shape_.changes != member_changes::regions && world_.below(4) == 0)
    admin_.start([this] {
      if (world_.below(2) == 0) ask_api(admin_, "ACCOUNT.STREAM.MOVE.B.log", "{}");
      else evacuate();
    });
}

void member_operator::evacuate() {
  has_evacuated_ = true;
  ask_api(admin_, "SERVER.EVACUATE", peer_body(world_.below(shape_.nodes)));
}

void member_operator::change_stream(const std::string& stream) {
  const uint64_t choice = world_.below(6);
  if (choice == 0) {
    if (is_success(ask_api(user_, "STREAM.CANCEL_MOVE." + stream)))
      ++world_.paths[rare_path::cancelled_change];
  } else if (shape_.changes == member_changes::regions) {
    const auto region = static_cast<char>('0' + world_.below(shape_.regions));
    set_digit(stream, R"("cluster":"region)", region);
    ++world_.paths[rare_path::other_region];
  } else if (choice <= 2) {
    if (is_success(
            ask_api(user_, "STREAM.PEER.REMOVE." + stream, peer_body(world_.below(shape_.nodes)))))
      ++world_.paths[rare_path::replaced_peer];
  } else if (shape_.changes == member_changes::through_one) {
    scale(stream, world_.below(2) == 0 ? 1 : 2 + world_.below(2));
  } else {
    scale(stream, 3 + world_.below(shape_.nodes - 2));
  }
}

bool member_operator::scale(const std::string& stream, uint64_t replicas) {
  return set_digit(stream, R"("num_replicas":)", static_cast<char>('0' + replicas));
}

bool member_operator::set_digit(const std::string& stream, std::string_view before, char wanted) {
  constexpr std::string_view head = R"("config":)";
  const std::string info = ask_api(user_, "STREAM.INFO." + stream);
  if (!is_success(info)) return false;
  const size_t begin = info.find(head) + head.size();
  std::string config = info.substr(begin, info.find(R"(,"created":)", begin) - begin);
  char& digit = config.at(config.find(before) + before.size());
  const bool was_so = std::exchange(digit, wanted) == wanted;
  const std::string answer = ask_api(user_, "STREAM.UPDATE." + stream, config);
  return was_so && is_success(answer) && !mentions(answer, R"("desired")");
}

/// Jepsen lost acknowledged messages of nats-server this way: a server is removed while a
/// partition cuts off that one or another, and a third is killed.
void member_operator::remove_under_partition() {
  const size_t size = shape_.nodes;
  if (!removed_) removed_ = world_.below(size);
  const size_t cut_off = world_.below(2) == 0 ? *removed_ : world_.below(size);
  for (size_t other = 0; other < size; ++other)
    world_.part(cut_off, other, false);
  admin_.sleep(world_.up_to(50ms));
  const size_t killed = world_.below(size);
  world_.after(world_.up_to(100ms), [this, killed] {
    if (!world_.servers[killed]) return;
    world_.cut_power(killed);
    world_.start(killed);
  });
  if (is_success(ask_api(admin_, "SERVER.REMOVE", peer_body(*removed_))))
    ++world_.paths[rare_path::removed_server];
  admin_.sleep(100ms + world_.up_to(2s));
  world_.heal();
}

void member_operator::replace_disk(size_t node) {
  world_.kill(node);
  world_.hosts[node].disk = simulated_disk{world_.below(UINT64_MAX)};
  world_.start(node);
}

void member_operator::insist(simulated_connection& by, const std::string& what,
                             const std::function<bool()>& step) {
  by.start([&, until = world_.time + 30s] {
    while (world_.fault.empty() && !step()) {
      if (world_.time >= until)
        world_.fail("without faults, the operator waits in vain for " + what);
      by.sleep(200ms);
    }
  });
  world_.run_until([&] { return !by.is_busy(); }, nanos::max());
}

void member_operator::undo_evacuation() {
  for (const std::string stream : {"log", "keys", "queue", "passing"})
    for (const uint64_t replicas : {shape_.replicas - 1, shape_.replicas})
      insist(user_, "the replicas of " + stream, [&] {
        return scale(stream, replicas)
               || mentions(ask_api(user_, "STREAM.INFO." + stream), R"("err_code":10059)");
      });
}

void member_operator::restore() {
  if (shape_.changes == member_changes::none) return;
  world_.run_until([this] { return !user_.is_busy() && !admin_.is_busy(); }, nanos::max());
  world_.run_until(world_.time + 3s); // orders that got no answer may still be under way
  const auto settle = [this] {
    for (const std::string stream : changed_streams)
      insist(user_, "the replicas of " + stream, [&] { return scale(stream, shape_.replicas); });
  };
  if (removed_) {
    insist(admin_, "the removal of " + host_of_node(*removed_), [this] {
      return mentions(ask_api(admin_, "SERVER.REMOVE", peer_body(*removed_)), "10044");
    });
    settle();
    world_.run_until(world_.time + 3s);
    replace_disk(*removed_);
    world_.run_until(world_.time + 3s);
  }
  settle();
}

} // namespace troupe::test

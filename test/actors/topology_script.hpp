// A topology core whose effects are recorded as lines.
#pragma once

#include <string>
#include <utility>
#include <vector>

#include "actors/cluster/topology_core.hpp"

namespace troupe::topology_script {

using namespace cluster;

using lines = std::vector<std::string>;

inline std::string number_of(link_id id) { return std::to_string(static_cast<uint64_t>(id)); }

inline peer_info peer_named(std::string id, std::string cluster = "west") {
  peer_info info;
  info.server_id = id;
  info.server_name = "name of " + id;
  info.cluster = std::move(cluster);
  info.port = 6222;
  return info;
}

class recorded_topology final : public topology_port {
public:
  explicit recorded_topology(topology_settings settings) : core(*this, std::move(settings)) {}

  void dial(link_id link, const route_address& to) override { note("dial " + to.address, link); }
  void admit(link_id link, const route_slot& slot) override {
    note("admit " + slot.account + std::to_string(slot.index), link);
  }
  void close(link_id link, closed_reason why, std::string_view err) override {
    note("close " + std::string(err.empty() ? to_text(why) : err), link);
  }
  void probe(link_id link) override { note("probe", link); }
  void tell(link_id link, const peer_info& other) override {
    const std::string route = other.server_id + other.route_account;
    note("tell of " + route + " " + std::to_string(other.gossip), link);
  }
  void rename_cluster(std::string_view name) override {
    did.push_back("cluster is " + std::string(name));
  }
  void peers_changed() override {}
  void log_error(std::string_view text) override { did.push_back("log " + std::string(text)); }
  void log_warning(std::string_view text) override { warnings.emplace_back(text); }
  uint64_t random(uint64_t) override { return 0; }

  void note(std::string what, link_id link) {
    did.push_back(std::move(what) + " #" + number_of(link));
  }
  lines events() { return std::exchange(did, {}); }

  /// A server connects and introduces itself.
  link_id arrive(const peer_info& who) {
    const link_id link = core.accept();
    core.on_introduction(link, who, "10.0.0.1", now);
    return link;
  }
  lines at(nanos t) {
    core.on_deadline(now = t);
    return events();
  }

  /// Lets the next dial connect to a name of so many hosts, where `who` answers.
  void answer_dial(const peer_info& who, size_t hosts, bool has_silent_host = false) {
    at(core.deadline());
    const link_id link = core.dials().targets().front().link.value();
    core.on_connected(link, {hosts, has_silent_host});
    core.on_introduction(link, who, "10.0.0.1", now);
    core.on_pong(link, now);
  }

  nanos now{};
  lines did, warnings;
  topology_core core;
};

inline topology_settings server_m(int32_t pool = 0) {
  topology_settings s;
  s.self = peer_named("M");
  s.self.route_pool_size = pool;
  return s;
}

inline topology_settings server_m_dialing(const std::string& address, int32_t pool = 0) {
  topology_settings s = server_m(pool);
  s.routes.push_back({address, {}, {}});
  return s;
}

inline peer_info with_pool(peer_info info, int32_t size, int32_t index = 0) {
  info.route_pool_size = size;
  info.route_pool_index = index;
  return info;
}

inline bool is_any_route(link_id) { return true; }

} // namespace troupe::topology_script

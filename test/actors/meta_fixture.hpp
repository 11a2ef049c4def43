// A meta leader without its group: each proposal is committed at once, through its encoding.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "actors/jetstream/meta/meta_core.hpp"
#include "test/catch.hpp"

namespace troupe::jetstream::meta_test {

using node_list = std::vector<raft::node_id>;

inline node_list nodes(std::initializer_list<std::uint64_t> ids) {
  node_list out;
  for (const std::uint64_t id : ids)
    out.push_back(raft::node_id{id});
  return out;
}

inline heard_node node_up(std::uint64_t id, std::vector<std::string> tags = {},
                          std::string cluster = "east") {
  return {raft::node_id{id}, "n" + std::to_string(id), std::move(cluster), std::move(tags), true};
}

/// `more`: further members of the configuration, each behind a comma.
inline std::string config_text(const std::string& name, const std::string& more = {}) {
  return R"({"name":")" + name + '"' + more + '}';
}

inline stream_assignment assignment(std::uint64_t id, const std::string& name, node_list peers,
                                    const std::string& more = {}) {
  return {id, "A", name, config_text(name, more), 0, std::move(peers), {}, {}};
}

struct meta_leader {
  meta_leader() = default;
  /// With so many nodes, which had no streams.
  explicit meta_leader(std::uint64_t count) {
    for (std::uint64_t id = 1; id <= count; ++id)
      view.nodes.push_back(node_up(id));
    core.on_view(view);
    for (const heard_node& node : view.nodes)
      core.on_offer(node.id, {});
  }

  raft::log_index commit(const catalog_command& command, level_number level = floor_level) {
    const auto read = decode_command(encode_command(command, level));
    REQUIRE(read);
    last = last + 1;
    REQUIRE(catalog.apply(last, read.value_or(catalog_command{})));
    return last;
  }

  /// Undoes the leader's rise to the floor: the catalog is empty, and at the first level.
  void forget_rise() {
    catalog = {};
    last = {};
  }

  /// The `err_code`, or 0.
  int change(api_call what, const std::string& name, const std::string& more = {}) {
    caller.what = what;
    caller.stream = name;
    caller.body = config_text(name, more);
    if (what == api_call::stream_restore) caller.body = R"({"config":)" + caller.body + '}';
    const raft::log_index before = last;
    reply = core.change(caller, 1000, ++next_id);
    const std::size_t at = reply.response.find(R"("err_code":)");
    if (at == std::string::npos) return 0;
    CHECK(last == before);
    return std::stoi(reply.response.substr(at + 11));
  }
  int create(const std::string& name, const std::string& more = {}) {
    return change(api_call::stream_create, name, more);
  }
  int update(const std::string& name, const std::string& more = {}) {
    return change(api_call::stream_update, name, more);
  }
  /// An empty one if there is none.
  stream_assignment stream(const std::string& name) const {
    const assignment_ptr found = catalog.find(caller.account, name);
    return found ? *found : stream_assignment{};
  }

  meta_catalog catalog; // as a follower has it
  raft::log_index last{};
  meta_core core{{}, [this](const catalog_command& command, level_number level) {
                   return commit(command, level);
                 }};
  domain_view view;
  change_call caller{{}, "A", {}, {}, {}, {}, {}, "east"};
  call_reply reply;
  std::uint64_t next_id = 100;
};

} // namespace troupe::jetstream::meta_test

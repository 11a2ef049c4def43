#include "actors/system/remote_sessions.hpp"

#include <algorithm>

#include "protocol/json/fields.hpp"

namespace troupe {
namespace {

using namespace std::chrono_literals;

constexpr size_t most_servers = 4096;
constexpr auto longest_silence = 150s; // nats-server's patience

} // namespace

std::optional<remote_word> read_remote_word(std::string_view json) {
  json_reader reader;
  const auto document = reader.read(json);
  simdjson::dom::object members, server;
  if (!document || document->get(members) != simdjson::SUCCESS
      || members["server"].get(server) != simdjson::SUCCESS)
    return std::nullopt;
  remote_word word;
  const auto take = [](const simdjson::dom::object& from, const char* name, auto& into) {
    simdjson::dom::element value;
    return from[name].get(value) != simdjson::SUCCESS || read_json(value, into);
  };
  const bool good =
      take(server, "id", word.server_id) && take(members, "acc", word.account)
      && take(members, "conns", word.connections) && take(members, "leafnodes", word.leafnodes)
      && take(server, "name", word.server_name) && take(server, "jetstream", word.jetstream)
      && take(server, "domain", word.domain) && take(server, "cluster", word.cluster);
  if (!good || word.server_id.empty() || word.connections < 0 || word.leafnodes < 0)
    return std::nullopt;
  // More than any server has would only make the sums overflow.
  word.connections = std::min<int64_t>(word.connections, INT32_MAX);
  word.leafnodes = std::min<int64_t>(word.leafnodes, INT32_MAX);
  return word;
}

bool remote_sessions::heard(std::string_view server_id, nanos now) {
  const auto it = servers_.find(server_id);
  if (it == servers_.end() && servers_.size() >= most_servers) return false;
  server& from = it == servers_.end() ? servers_[std::string(server_id)] : it->second;
  from.heard = now;
  return it == servers_.end();
}

void remote_sessions::set(const remote_word& word) {
  const auto from = servers_.find(word.server_id);
  if (from == servers_.end()) return;
  if (word.connections == 0 && word.leafnodes == 0) from->second.accounts.erase(word.account);
  else from->second.accounts[word.account] = {word.connections, word.leafnodes};
}

std::vector<std::string> remote_sessions::forget(std::string_view server_id) {
  std::vector<std::string> had;
  const auto it = servers_.find(server_id);
  if (it == servers_.end()) return had;
  for (const auto& [account, sessions] : it->second.accounts)
    had.push_back(account);
  servers_.erase(it);
  return had;
}

std::vector<std::string> remote_sessions::silent(nanos now) const {
  std::vector<std::string> out;
  for (const auto& [id, server] : servers_)
    if (now - server.heard > longest_silence) out.push_back(id);
  return out;
}

remote_sessions::sessions remote_sessions::total(std::string_view account) const {
  sessions sum;
  for (const auto& [id, server] : servers_)
    if (const auto it = server.accounts.find(account); it != server.accounts.end())
      sum = {sum.connections + it->second.connections, sum.leafnodes + it->second.leafnodes};
  return sum;
}

size_t remote_sessions::servers_of(std::string_view account) const {
  return static_cast<size_t>(std::ranges::count_if(
      servers_, [&](const auto& entry) { return entry.second.accounts.contains(account); }));
}

} // namespace troupe

#include "actors/system/leaf_jetstreams.hpp"

#include <algorithm>
#include <cstddef>

namespace troupe {
namespace {

/// A leaf node that extends its hub is heard before it is a member of the meta group. This is a
/// little less than the interval of STATSZ.
constexpr std::chrono::seconds leaf_join_grace{8};
/// Further servers are listed as these are corrected.
constexpr std::size_t most_leaf_jetstreams = 64;
constexpr std::size_t longest_leaf_server_name = 256;

/// Over a link that can extend, `founding_core` decides, and reports a `will_extend` that fails.
bool misses_extension(const leaf_jetstreams::local_view& here) {
  if (here.census.uplink != uplink_state::none) return false;
  const std::string system = config::system_account_of(here.options);
  return std::ranges::any_of(here.options.leafnodes.remotes, [&](const auto& one) {
    return !one.disabled && one.account == system;
  });
}

bool is_behind_leaf_connection(const remote_word& word, const leaf_jetstreams::local_view& here) {
  const config::server_options& options = here.options;
  if (!word.cluster.empty() && word.cluster == here.cluster) return false;
  // Most servers of another cluster have no gateway connection to this very one.
  if (here.census.gateways.contains(word.cluster)) return false;
  return std::ranges::none_of(options.gateway.gateways,
                              [&](const auto& one) { return one.name == word.cluster; })
         && std::ranges::none_of(here.census.jetstream_peers,
                                 [&](const auto& one) { return one.server_id == word.server_id; });
}

} // namespace

bool leaf_jetstreams::heard(const remote_word& word, const local_view& here,
                            std::chrono::nanoseconds now) {
  const std::string name = word.server_name.substr(0, longest_leaf_server_name);
  // A leaf node with a domain of its own is a separate JetStream by design.
  const bool is_in_domain =
      word.jetstream && here.options.jetstream && word.domain == here.options.js.domain;
  const bool is_expected = here.options.js.extension == config::extension_wish::no_extend;
  const bool is_concerned = here.options.leafnodes.port != 0 || misses_extension(here);
  if (!is_in_domain || here.sender_is_member || is_expected || !is_concerned
      || !is_behind_leaf_connection(word, here)) {
    servers_.erase(name);
    return false;
  }
  if (servers_.size() >= most_leaf_jetstreams && !servers_.contains(name)) return false;
  server& known = servers_[name];
  if (known.id != word.server_id) known = server{word.server_id, now, false};
  const bool is_alone = !can_replicate(here.options);
  const bool is_confirmed = is_alone || now - known.since >= leaf_join_grace;
  // A hub that can be extended leaves the choice, and so the problem, to the leaf node.
  known.is_problem = is_confirmed && (is_alone || misses_extension(here));
  return is_confirmed;
}

void leaf_jetstreams::forget(std::string_view server_id) {
  std::erase_if(servers_, [&](const auto& one) { return one.second.id == server_id; });
}

std::vector<std::string> leaf_jetstreams::names() const {
  std::vector<std::string> out;
  for (const auto& [name, known] : servers_)
    if (known.is_problem) out.push_back(name);
  return out;
}

} // namespace troupe

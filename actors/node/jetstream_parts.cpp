#include "actors/node/jetstream_parts.hpp"

#include <caf/actor_cast.hpp>

#include <algorithm>
#include <utility>

#include "actors/auth/operator_accounts.hpp"
#include "actors/jetstream/consumer/consumer_board.hpp"
#include "actors/jetstream/report/cluster_board.hpp"
#include "actors/reactor/processors.hpp"
#include "actors/session/client_hub.hpp"
#include "config/feature_flags.hpp"
#include "protocol/auth/nkey.hpp"
#include "protocol/raft/names.hpp"

namespace troupe {
namespace {

using jetstream::node_storage;

/// A leaf node without a cluster goes by its own name, as at its hub.
std::string cluster_of(const node_context& node) {
  const node_policy_ptr policy = node.policy();
  const std::string name = node.cluster()->name;
  return name.empty() && may_extend(*policy->options) ? policy->info.server_name : name;
}

/// nullptr: the node cannot join a JetStream cluster.
std::shared_ptr<jetstream::cluster_tools>
make_cluster_tools(const jetstream_service::environment& env,
                   const std::shared_ptr<node_storage>& opened,
                   const std::shared_ptr<jetstream::usage_meter>& usage) {
  const node_storage& storage = *opened;
  node_context& node = *env.context;
  const node_policy_ptr policy = node.policy();
  const storage::store_identity identity = storage.directory->identity();
  raft::network_setup network = make_network_setup(env, identity);
  if (!storage.log || !network.system_account) return nullptr;
  auto tools = std::make_shared<jetstream::cluster_tools>();
  tools->consumers = std::make_shared<jetstream::consumer_board>();
  tools->self = network.self;
  tools->set_name(tools->self, policy->info.server_name);
  tools->system_account = policy->system_account;
  tools->log = storage.log;
  tools->lineage = network.lineage = storage.lineage;
  if (identity.domain != 0) tools->level.set(identity.level);
  node.roster.set_members(storage.members);
  tools->is_lame_duck = {env.context, &node.lame_duck};
  tools->cut_off = {env.context, &node.roster.cut_off};
  tools->board = std::make_shared<jetstream::cluster_board>(tools->self, network.system_account);
  constexpr std::uint64_t usual = raft::memory_budget::usual_bytes;
  network.memory = std::make_shared<raft::memory_budget>(usual, fit_to_memory(usual, 16));
  apply_catchup_limit(*network.memory, *policy->options);
  network.level = tools->level;
  network.voters = storage.members.voters;
  network.facts.has_streams = !storage.directory->streams().empty();
  network.check_log = [log = storage.log] { return log->health(); };
  tools->is_disk_full = [weak = std::weak_ptr(opened)] {
    const auto store = weak.lock();
    return store && store->reserve->is_full();
  };
  network.check_reluctance = [is_disk_full = tools->is_disk_full, log = storage.log, usage,
                              is_lame_duck = tools->is_lame_duck] {
    return (*is_lame_duck ? 1U : 0U) | (log->health().is_full ? 2U : 0U)
           | (is_disk_full() || usage->disk.is_exceeded() ? 4U : 0U)
           | (usage->memory.is_exceeded() ? 8U : 0U);
  };
  network.check_reluctance = [own = std::move(network.check_reluctance), cut_off = tools->cut_off,
                              weak = std::weak_ptr(tools)] {
    const auto cluster = weak.lock();
    return own() | (cluster && cluster->lacks_cold_claim ? 16U : 0U)
           | cut_off->advance(steady_now()) << 16U;
  };
  network.on_silent = [context = env.context](const auto& all) {
    context->roster.tell_silent(all);
  };
  tools->network = std::make_shared<raft::raft_network>(std::move(network));
  return tools;
}

std::shared_ptr<const jetstream::stream_tools>
make_stream_tools(const config::server_options& options, const jetstream_service::environment& env,
                  const std::shared_ptr<node_storage>& storage,
                  std::shared_ptr<jetstream::cluster_tools> cluster) {
  const config::jetstream_options& js = options.js;
  // A stream that has just ended may outlive the engine; its tools keep their threads' objects.
  auto owner =
      std::make_shared<std::pair<jetstream::stream_tools, std::shared_ptr<node_storage>>>();
  owner->second = storage;
  jetstream::stream_tools& tools = owner->first;
  tools.cluster = std::move(cluster);
  tools.cold = storage->cold;
  tools.commits = storage->commits.get();
  tools.readers = &storage->readers;
  tools.compactors = &storage->compactors;
  tools.memory_compactors = &storage->memory_compactors;
  tools.reserve = storage->reserve.get();
  tools.disk_space = &storage->disk_space;
  tools.memory_space = &storage->memory_space;
  tools.next_id = &env.context->next_client_id;
  tools.make_tenant = env.make_tenant;
  tools.max_payload = options.max_payload;
  apply_feature_flags(*tools.formats, options);
  for (const hub_handle& hub : env.hubs)
    tools.hubs.push_back(static_cast<client_hub*>(caf::actor_cast<caf::abstract_actor*>(hub)));
  tools.scrub_interval = js.scrub_interval;
  tools.sync_interval = js.sync_interval;
  if (js.max_buffered_msgs > 0)
    tools.most_waiting_messages = static_cast<std::uint64_t>(js.max_buffered_msgs);
  const std::uint64_t two_messages = 2 * static_cast<std::uint64_t>(options.max_payload);
  tools.most_waiting_bytes =
      js.max_buffered_size > 0
          ? static_cast<std::uint64_t>(js.max_buffered_size)
          : std::clamp(two_messages, fit_to_memory(tools.most_waiting_bytes, 16),
                       tools.most_waiting_bytes);
  return {owner, &tools};
}

jetstream::stream_facts make_stream_facts(const node_policy& policy, const std::string& cluster) {
  const config::jetstream_options& js = policy.options->js;
  jetstream::stream_facts facts;
  facts.domain = js.domain;
  facts.cluster = cluster_info{};
  facts.cluster->name = cluster;
  facts.cluster->leader = policy.info.server_name;
  facts.max_direct_bytes = policy.options->max_pending;
  facts.strict = js.strict ? unknown_fields::refused : unknown_fields::ignored;
  facts.size_factor = js.request_size_factor;
  facts.batches = std::make_shared<jetstream::batch_limits>();
  facts.batches->per_stream = js.batch.max_inflight_per_stream;
  facts.batches->total = js.batch.max_inflight_total;
  facts.batches->messages = js.batch.max_msgs;
  facts.batches->timeout = js.batch.timeout;
  facts.batches->node_bytes = static_cast<std::int64_t>(
      fit_to_memory(static_cast<std::uint64_t>(facts.batches->node_bytes), 8));
  return facts;
}

} // namespace

void apply_feature_flags(jetstream::subject_formats& formats,
                         const config::server_options& options) {
  const auto flags = config::merged_feature_flags(options.feature_flags);
  formats.long_acks = flags.at("js_ack_fc_v2");
  formats.scoped_replies = flags.at("js_api_reply_v2");
}

void apply_catchup_limit(raft::memory_budget& budget, const config::server_options& options) {
  const std::int64_t most = options.js.max_outstanding_catchup;
  budget.set_most_catchup(most > 0 ? static_cast<std::uint64_t>(most)
                                   : fit_to_memory(raft::memory_budget::usual_bytes, 16));
}

raft::node_facts configured_facts(const node_context& node) {
  const node_policy_ptr policy = node.policy();
  raft::node_facts facts;
  facts.name = policy->info.server_name;
  facts.cluster = cluster_of(node);
  facts.is_outpost = node.census()->uplink != uplink_state::none;
  facts.tags = policy->options->server_tags;
  facts.memory_room = policy->options->js.max_memory;
  facts.disk_room = policy->options->js.max_storage;
  return facts;
}

raft::network_setup make_network_setup(const jetstream_service::environment& env,
                                       const storage::store_identity& identity) {
  node_context& node = *env.context;
  const node_policy_ptr policy = node.policy();
  raft::network_setup network;
  network.drivers = env.drivers;
  network.system_account = node.accounts->find(policy->system_account);
  network.id = client_id{node.next_client_id++};
  network.self = identity.node != 0 ? raft::node_id{identity.node}
                                    : raft::node_id_of(policy->info.server_name);
  network.jetstream_domain = policy->options->js.domain;
  network.facts = configured_facts(node);
  network.facts.domain = raft::domain_id{identity.domain};
  if (identity.domain != 0) network.facts.domain_level = identity.level;
  network.on_failure = env.on_failure;
  return network;
}

jetstream::manager_parts make_manager_parts(const jetstream_service::environment& env,
                                            std::shared_ptr<node_storage> storage) {
  node_context& node = *env.context;
  const node_policy_ptr policy = node.policy();
  const config::jetstream_options& js = policy->options->js;
  jetstream::manager_parts parts;
  parts.system = env.system;
  parts.catalog = std::make_shared<jetstream::stream_catalog>();
  parts.catalog->usage->disk.volume = storage->disk_space.volume;
  const auto cluster = make_cluster_tools(env, storage, parts.catalog->usage);
  const auto has_open_border = [context = env.context](const std::string& account) {
    const auto options = context->policy()->options;
    const auto fallback = options->default_js_domain.find(account);
    return fallback != options->default_js_domain.end() && fallback->second.empty();
  };
  parts.front = std::make_shared<jetstream::api_front>(
      *env.drivers, client_id{node.next_client_id++},
      jetstream::api_identity{policy->info.server_name, policy->info.server_id,
                              policy->options->cluster.name, js.domain,
                              node.accounts->find(policy->system_account),
                              cluster ? cluster->self : raft::node_id{},
                              cluster ? cluster->level : shared_level{}, has_open_border},
      js);
  parts.tools = make_stream_tools(*policy->options, env, storage, cluster);
  parts.facts = make_stream_facts(*policy, cluster_of(node));
  parts.storage = std::move(storage);
  parts.fetch_account = [operators = env.operators](const std::string& name) {
    const auto resolver = operators.lock();
    if (resolver && is_nkey_id(name, nkey_role::account))
      resolver->fetch_later(name, [](const auto&) {});
  };
  return parts;
}

} // namespace troupe

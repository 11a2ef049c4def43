#include "actors/node/link_certificates.hpp"

#include <optional>
#include <utility>

#include "actors/ocsp/link_staples.hpp"
#include "config/load.hpp"

namespace troupe {

result<void> add_link_certificates(node_policy& policy, const std::stop_token& node_stops) {
  const config::server_options& options = *policy.options;
  const auto load = [&](const char* kind, const std::optional<config::tls_options>& block,
                        tls_context_ptr& into) -> result<void> {
    if (!block) return {};
    auto context = make_tls_context(*block, tls_purpose::servers, policy.peers,
                                    make_staple_check(kind, *block, options.ocsp, node_stops));
    if (!context) return context.error();
    into = std::move(*context);
    return {};
  };
  if (options.cluster.port != 0)
    if (auto ok = load("Router", config::cluster_with_defaults(options).tls, policy.route_tls); !ok)
      return ok;
  const config::gateway_options own = config::gateway_with_defaults(options);
  if (own.port == 0) return {};
  if (auto ok = load("Gateway", own.tls, policy.gateway_tls); !ok) return ok;
  for (const config::remote_gateway_options& remote : own.gateways) {
    std::optional<config::tls_options> tls = remote.tls;
    if (!tls) continue;
    if (own.tls && !own.tls->pinned_certs.empty()) tls->pinned_certs = own.tls->pinned_certs;
    if (auto ok = load("Gateway", tls, policy.remote_gateway_tls[remote.name]); !ok) return ok;
  }
  return {};
}

std::vector<stapled_context> stapled_contexts(const node_policy& policy) {
  std::vector<stapled_context> all{{"Client", policy.tls},
                                   {"Client", policy.websocket ? policy.websocket->tls : nullptr},
                                   {"Client", policy.mqtt ? policy.mqtt->tls : nullptr},
                                   {"Client", policy.monitor_tls},
                                   {"Router", policy.route_tls},
                                   {"Leafnode", policy.leaf_tls},
                                   {"Gateway", policy.gateway_tls}};
  for (const auto& [name, context] : policy.remote_gateway_tls)
    all.push_back({"Gateway", context});
  return all;
}

} // namespace troupe

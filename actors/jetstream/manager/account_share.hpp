// The part of JetStream that the configuration or the claims grant to an account. Pure.
#pragma once

#include <cstdint>
#include <map>
#include <string>

#include "config/options.hpp"
#include "protocol/jetstream/limits.hpp"

namespace troupe::jetstream {

/// Limits by tier ("R1", "R3"), or under "" for all streams. Empty: the account has no JetStream.
using account_share = std::map<std::string, jetstream_limits>;

account_share share_of(const config::account_options& account,
                       const config::server_options& options);
std::string tier_of(std::int64_t replicas);
/// The limits for streams with so many replicas; nullptr: the account may have no such stream.
const jetstream_limits* limits_for(const account_share& share, std::int64_t replicas);

/// Maps `$JS.<domain>.API.` to the local API, or the local API to the account's
/// `default_js_domain`. The account's own mappings take precedence.
void add_domain_mappings(config::account_options& account, const config::server_options& options);
/// The same for all configured accounts and the global one.
config::server_options with_domain_mappings(config::server_options options);

} // namespace troupe::jetstream

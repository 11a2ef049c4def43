// The limits of one account in a cluster, for one call that adds or changes a stream.
//
// Pure. Part of `meta_core`; lives no longer than the decision on that call.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <vector>

#include "actors/jetstream/meta/meta_calls.hpp"
#include "actors/jetstream/meta/placement.hpp"

namespace troupe::jetstream {

class stream_admission {
public:
  /// An account's part of the catalog, which each node keeps in memory: as much as it may store,
  /// within these bounds.
  static constexpr std::int64_t least_share = 4 << 20, most_share = 128 << 20;

  /// `waiting`: the account's streams that the catalog is going to adopt.
  stream_admission(const meta_catalog& catalog, const domain_view& view,
                   const catalog_account& waiting, const change_call& call)
      : catalog_(catalog), view_(view), waiting_(waiting),
        restores_(account_in(catalog.restores(), call.account)), call_(call) {}

  stream_registry::rules rules_for(const stream_config& config) const;
  /// Against the streams that are on their way into the catalog.
  std::optional<api_error> check_reserved(const stream_config& config) const;
  /// With other replicas a stream's messages count more often, or in another tier.
  std::optional<api_error> check_scaling(const stream_config& next) const;
  /// For that configuration with so many bytes of JSON.
  std::optional<api_error> check_share(const stream_config& config, std::size_t bytes) const;

private:
  struct counted_stream {
    const stream_assignment* entry;
    const stream_config* config;
  };

  /// The streams that share the call's limits with that one: those of its tier, or all.
  std::vector<counted_stream> others(const stream_config& config) const;
  /// A tier counts each byte once, and a plain limit for every replica.
  std::int64_t copies_of(const stream_config& config) const;

  const meta_catalog& catalog_;
  const domain_view& view_;
  const catalog_account& waiting_;
  const catalog_account& restores_;
  const change_call& call_;
};

api_error lack_of_room(storage_type kind);

} // namespace troupe::jetstream

// The streams of one account: whether one may be created or changed as a request wants it.
//
// Pure. Decides only; the manager then does it and notes it here.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "protocol/jetstream/api_error.hpp"
#include "protocol/jetstream/limits.hpp"
#include "protocol/jetstream/stream_config.hpp"
#include "protocol/jetstream/stream_rules.hpp"

namespace troupe::jetstream {

class stream_registry {
public:
  struct rules {
    jetstream_limits account;
    jetstream_server_limits server;
    std::int64_t server_reserved_memory = 0, server_reserved_storage = 0; // by all accounts
    std::int64_t server_memory = -1, server_storage = -1;                 // what there is
    /// Counted by the meta leader, which knows tiers and replicas.
    struct others {
      std::int64_t streams = 0, reserved_memory = 0, reserved_storage = 0;
    };
    std::optional<others> in_cluster;
    std::string_view cold_obstacle{}; // see stream_rules_context
  };

  /// `config` gets its defaults. Nothing: it may be created, or `exists` if it is there as wanted.
  std::optional<api_error> check_create(std::string_view name, stream_config& config, bool pedantic,
                                        const rules& by, bool& exists) const;
  std::optional<api_error> check_update(std::string_view name, stream_config& config, bool pedantic,
                                        const rules& by) const;

  /// A restore may bring a sealed stream and any number of subjects, and needs a free name.
  std::optional<api_error> check_restore(std::string_view name, stream_config& config,
                                         const rules& by) const;
  /// Only the number of its subjects.
  std::optional<api_error> check_size(const stream_config& config, std::size_t size_factor) const;
  /// Only that no stream of another name has one of its subjects.
  std::optional<api_error> check_others(const stream_config& config,
                                        std::size_t size_factor = 1) const;

  void put(const stream_config& config);
  void erase(const std::string& name);
  const stream_config* find(std::string_view name) const {
    const auto at = configs_.find(name);
    return at == configs_.end() ? nullptr : &at->second;
  }
  std::size_t size() const { return configs_.size(); }
  /// Bytes that streams have reserved (`reserved_bytes_of`); without the stream of that name.
  std::int64_t reserved(storage_type kind, std::string_view without = {}) const;
  /// The names of those with a subject that could match `filter`, in order.
  std::vector<std::string> names(std::string_view filter) const;

private:
  stream_rules_context context_for(const stream_config& config, bool pedantic,
                                   const rules& by) const;
  std::optional<api_error> check_new(std::string_view name, stream_config& config, bool pedantic,
                                     const rules& by, bool& exists) const;

  std::map<std::string, stream_config, std::less<>> configs_;
  std::multimap<std::string, std::string> subjects_;  // of all streams, each with its stream
  std::size_t weight_ = 0;                            // of those subjects
  std::multimap<std::string, std::string> wildcards_; // those of them that have one
  std::int64_t reserved_memory_ = 0, reserved_storage_ = 0;
};

} // namespace troupe::jetstream

// The block `jetstream.cold_storage`: where streams keep their old messages.
#pragma once

#include <chrono>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <variant>

#include "config/security_options.hpp"

namespace troupe::config {

struct fixed_keys {
  std::string access_key, secret_key, session_token;
  bool operator==(const fixed_keys&) const = default;
};
/// Exchanges the token in a file for the keys of a role, as on EKS with a service account.
struct web_identity_source {
  std::string endpoint, role_arn, token_file;
  bool operator==(const web_identity_source&) const = default;
};
/// The endpoint of ECS, or of EKS Pod Identity, which wants the token in a file.
struct container_source {
  std::string endpoint, token_file;
  bool operator==(const container_source&) const = default;
};
/// The metadata service of EC2, version 2.
struct instance_source {
  std::string endpoint;
  bool operator==(const instance_source&) const = default;
};
/// Only the named source is asked. The loader fills in each endpoint.
using credential_source =
    std::variant<fixed_keys, web_identity_source, container_source, instance_source>;

struct s3_options {
  std::string bucket;
  std::string prefix; // without a slash at either end; may be empty
  std::string region = "us-east-1";
  std::string endpoint; // without a slash at its end; empty: that of AWS
  std::optional<tls_options> tls;
  credential_source credentials;
  bool operator==(const s3_options&) const = default;
};

struct cold_options {
  std::string url;
  std::variant<std::string, s3_options> place; // a folder, or a bucket
  std::string key, prev_key;                   // empty: none
  /// The bytes that each account may have there, -1 for no limit. `*` stands for all others.
  std::map<std::string, std::int64_t> accounts;
  std::int64_t memory = 256 << 20;
  std::chrono::nanoseconds delete_after = std::chrono::hours(24);
  bool read_only = false;
  bool operator==(const cold_options&) const = default;
};

} // namespace troupe::config

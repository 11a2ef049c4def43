// /gatewayz: the connections to and from other clusters. Pure.
#pragma once

#include <string>

#include "actors/observe/gateway_snapshot.hpp"
#include "http/query.hpp"

namespace troupe::http {

struct gatewayz_options {
  std::string name; // only this remote gateway
  bool accounts = false;
  std::string account; // only this account; implies `accounts`
  bool subs = false;
  bool subs_detail = false;

  bool shows_accounts() const { return accounts || !account.empty(); }
};

/// An error is the text of a 400.
result<gatewayz_options> parse_gatewayz(const query& params);

std::string render_gatewayz(const gatewayz_options& options, const std::string& server_id,
                            const observe::gateway_snapshot& gateways, observe::wall_time now);

} // namespace troupe::http

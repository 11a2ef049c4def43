#include "actors/observe/cluster_snapshot.hpp"

#include <algorithm>
#include <string_view>

#include "protocol/text.hpp"

namespace troupe::observe {
namespace {

std::string_view remedy_for(jetstream_peer::relation is) {
  using enum jetstream_peer::relation;
  switch (is) {
  case nats_server:
    return "Troupe does not replicate with nats-server";
  case unfit_here:
    return "To replicate, set server_name on this server and give it a system account";
  case unfit_there:
    return "To replicate, set server_name on that server and give it a system account";
  default:
    return "To replicate, set the same jetstream { domain } on both";
  }
}

} // namespace

bool is_plain_server_id(std::string_view id) {
  return !id.empty() && std::ranges::all_of(id, [](char c) { return is_letter(c) || is_digit(c); });
}

std::string describe_separation(const jetstream_peer& peer) {
  std::string text = "streams are not replicated: each server keeps streams of its own, and ";
  text += peer.is_foreign ? "answers its own clients. "
                          : "both answer requests; domains do not separate the servers of one "
                            "cluster. ";
  return text.append(remedy_for(peer.is));
}

} // namespace troupe::observe

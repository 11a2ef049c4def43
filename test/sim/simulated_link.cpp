#include "test/sim/simulated_link.hpp"

namespace troupe::test {

void simulated_link::open(simulated_link& other, links::link_kind kind,
                          const std::string& account) {
  other_ = &other;
  links::link_role role;
  role.kind = kind;
  role.cluster = other.server_.core.self().cluster;
  role.account = account;
  role.is_troupe = true;
  server_.reactors.on(0, [&] { server_.reactors.add_link(*this, role); });
}

void simulated_link::close() {
  server_.reactors.on(0, [&] { server_.reactors.directory().remove(*this); });
}

void simulated_link::send(std::string_view bytes) {
  cluster_simulation& world = server_.world;
  // Interest is slow on gateways, so that requests overtake their inboxes.
  const std::chrono::milliseconds delay(role().kind == links::link_kind::inbound_gateway ? 50 : 5);
  last_arrival_ = std::max(last_arrival_, world.now + world.up_to(delay));
  world.after(last_arrival_ - world.now,
              [this, line = std::string(bytes)] { other_->receive(line); });
}

bool simulated_link::send_message(const peer_message& line, std::string_view payload, buffer*,
                                  const routing::producer_ref&) {
  send(bytes_of(line, payload));
  return true;
}

void simulated_link::receive(std::string_view line) {
  peer_parser_limits limits;
  limits.leaf_lines = links::is_leaf_connection(role().kind);
  limits.accounts = !limits.leaf_lines;
  peer_op op;
  next_peer_op(line, limits, op);
  links::link_directory& directory = server_.reactors.directory();
  server_.reactors.on_input(0, [&] {
    if (op.kind == peer_op_kind::message) directory.on_message(*this, op);
    else if (op.consumed != line.size() || !directory.on_interest(*this, op)) has_failed_ = true;
  });
}

} // namespace troupe::test

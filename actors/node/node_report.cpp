// What a node tells about itself.
#include <caf/scoped_actor.hpp>

#include <caf/send.hpp>
#include <future>
#include <iterator>
#include <utility>

#include "actors/jetstream/operator/operator_bus.hpp"
#include "actors/node/node_inside.hpp"
#include "actors/session/ask_slices.hpp"
#include "actors/workers/awaited_answer.hpp"

namespace troupe {

namespace {

constexpr size_t described_connections = 1024;

} // namespace

result<connections_report> node::connections(const connections_query& q) {
  auto all = gather_connections(*p_->system, p_->hubs, q, p_->context->next_client_id.load());
  if (!all || q.lagging || !has_leafs(*options())) return all;
  const auto added = p_->links.leafs->add_connections(*p_->system, p_->links.directories, q, *all);
  if (!added) return added.error();
  return all;
}

result<subs_report> node::subscriptions(const subs_query& q) {
  return gather_subscriptions(*p_->system, p_->hubs, q);
}

result<observe::cluster_snapshot> node::cluster(observe::routed_interest what) {
  if (!p_->links.routes) return observe::cluster_snapshot{};
  return p_->links.routes->report(*p_->system, p_->links.directories, what);
}

result<observe::gateway_snapshot> node::gateways(observe::routed_interest what) {
  if (!p_->links.gateways) return observe::gateway_snapshot{};
  return p_->links.gateways->report(*p_->system, p_->links.directories, *p_->context->accounts,
                                    what);
}

result<observe::leaf_snapshot> node::leafs(observe::routed_interest what) {
  if (!has_leafs(*options())) return observe::leaf_snapshot{};
  return p_->links.leafs->report(*p_->system, p_->links.directories, what);
}

result<observe::jetstream_snapshot_ptr> node::streams(const observe::jetstream_query& query) const {
  return p_->jetstream->report(query);
}
const mqtt::mqtt_service& node::mqtt() const { return *p_->mqtt; }

result<std::string> node::found_cluster() const {
  const auto now = streams({});
  if (!now) return now.error();
  const auto refuse = [](const char* why) { return error{errc::unavailable, why}; };
  if (!*now) return refuse("the server has no JetStream");
  const std::optional<observe::meta_snapshot>& meta = (*now)->meta;
  if (meta && meta->is_below_floor) return error{errc::unavailable, meta->failure};
  if (meta && meta->has_domain) return refuse("the server is in a JetStream cluster already");
  if (!meta || meta->is_single || meta->awaited.empty() || !p_->jetstream->found_cluster())
    return refuse("the server waits for no other one");
  return meta->awaited;
}

result<std::string> node::order_cluster(jetstream::operator_order::verb what,
                                        const std::string& stream) const {
  constexpr std::chrono::seconds patience{28};
  if (const auto now = streams({}); now && *now)
    if (const auto& meta = (*now)->meta; meta && meta->is_below_floor)
      return error{errc::unavailable, meta->failure};
  awaited_answer<std::string> outcome;
  if (!p_->jetstream->order_cluster({what, stream, outcome.reply()}))
    return error{errc::unavailable, "the server is in no JetStream cluster"};
  return outcome.get(patience);
}

result<std::string> node::order_cold(const std::string& verb, const std::string& target) const {
  return p_->jetstream->order_cold(verb, target);
}

std::shared_ptr<jetstream::migration_node> node::migration() const {
  return p_->jetstream->migration();
}

std::shared_ptr<jetstream::operator_bus> node::operator_bus() const {
  return p_->jetstream->operator_bus();
}

void node::serve_console(const jetstream::console_caller& caller,
                         const jetstream::console_request& request,
                         const std::function<void(result<std::string>)>& done) const {
  if (request.publish || request.close_client) p_->console.serve(caller, request, done);
  else if (const auto bus = operator_bus()) bus->serve_console(caller, request, done);
  else done(jetstream::console_error(503, "the console needs a server with JetStream"));
}

void node::ask_service(std::shared_ptr<const service_question> question,
                       std::function<void(auth_decision)> tell) const {
  caf::anon_send(p_->hubs.front(), outside_question{std::move(question), std::move(tell)});
}

bool node::is_removed_from_jetstream() const { return p_->jetstream->is_removed(); }

std::string node::jetstream_log_failure() const { return p_->jetstream->log_failure(); }

bool node::jetstream_stands_aside() const { return p_->jetstream->stands_aside(); }

std::chrono::nanoseconds node::longest_turn(unsigned reactor) const {
  return p_->drivers->at(static_cast<reactor_index>(reactor)).longest_turn();
}

observe::busy_snapshot node::busy() const {
  observe::busy_snapshot out;
  for (unsigned i = 0; i < reactors(); ++i)
    p_->drivers->at(static_cast<reactor_index>(i)).sampler().report(out);
  return out;
}

std::vector<observe::queue_snapshot> node::queues() const {
  std::vector<observe::queue_snapshot> all;
  const auto add = [&](const char* name) { all.push_back({name, 0, 0}); };
  if (p_->system_account) {
    add("SendQ");
    // Only requests wait here: what is said is published at once, and pings have no queue of their
    // own.
    all.push_back(p_->system_account->requests());
    add("System recvQ Pings");
    add("System sendQ");
  }
  add("delayed API responses");
  return all;
}

result<observe::actor_snapshot> node::actors(bool with_connections) {
  caf::scoped_actor self{*p_->system};
  result<observe::actor_snapshot> tree = error{errc::unavailable, "the node is stopping"};
  self->request(p_->root, answer_within, describe_query{})
      .receive([&](const actor_report_ptr& r) { tree = *r; },
               [&](const caf::error& e) { tree = no_answer(e, *p_->system); });
  // Without leaf nodes in the configuration, their actor only waits for a reload.
  if (tree && !has_leafs(*options()))
    std::erase_if(tree->children, [](const auto& child) { return child.kind == "leafnodes"; });
  if (tree && !has_links(*options()))
    std::erase_if(tree->children, [](const auto& child) { return child.kind == "link directory"; });
  if (tree && options()->identity.issuers.empty())
    std::erase_if(tree->children, [](const auto& child) { return child.kind == "issuers"; });
  if (!tree || !with_connections) return tree;
  auto connections = gather_actors(*p_->system, p_->hubs, described_connections);
  if (!connections) return connections.error();
  for (observe::actor_snapshot& reactor : tree->children)
    for (observe::actor_snapshot& child : reactor.children)
      for (size_t r = 0; r < connections->size(); ++r)
        if (child.kind == "clients" && child.name == clients_of(static_cast<reactor_index>(r)))
          std::move((*connections)[r].begin(), (*connections)[r].end(),
                    std::back_inserter(child.children));
  return tree;
}

} // namespace troupe

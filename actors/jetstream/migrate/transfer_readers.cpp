#include "actors/jetstream/migrate/transfer_readers.hpp"

#include <chrono>
#include <format>
#include <ranges>
#include <vector>

#include "actors/jetstream/migrate/foreign_documents.hpp"
#include "actors/observe/units.hpp"
#include "actors/session/migration_border.hpp"
#include "protocol/client/go_quote.hpp"
#include "protocol/jetstream/client/api_response.hpp"
#include "protocol/json/writer.hpp"

namespace troupe::jetstream {
namespace {

constexpr std::chrono::seconds readers_timeout{5};
constexpr std::size_t most_named_readers = 8;

/// Each subject of a transfer has two tokens behind the prefix.
std::string readers_query(const std::string& account) {
  std::string out;
  json_writer w{out};
  w.begin_object();
  w.member("subscriptions", true);
  w.member("account", account);
  w.member("test", std::string(migration_inbox_prefix) + "inbox.0");
  w.member("limit", most_named_readers + 1);
  w.end_object();
  return out;
}

result<void> add_readers_at(node_bus& bus, const std::string& id, const std::string& account,
                            std::vector<std::string>& readers) {
  const routing::account_ptr& system = bus.identity().system_account;
  const std::string prefix = "$SYS.REQ.SERVER." + id;
  const auto answers = bus.ask_all(
      {{system, prefix + ".VARZ", {}, {}}, {system, prefix + ".SUBSZ", {}, readers_query(account)}},
      readers_timeout);
  const auto server = answers[0] ? read_foreign_server(*answers[0]) : answers[0].error();
  if (!server) return server.error();
  if (!answers[1]) return answers[1].error();
  const api_response subsz(*answers[1]);
  if (!subsz.is_ok()) return subsz.outcome();
  const std::string at = " at nats-server " + go_quote(server->name);
  for (const json_value one : subsz.at("/data/subscriptions_list").items())
    readers.push_back(std::format("a subscriber of {} (account {}, cid {}){}",
                                  go_quote(one["subject"].text()), go_quote(one["account"].text()),
                                  one["cid"].number(), at));
  if (server->leaf_nodes > 0)
    readers.push_back(observe::format_count(server->leaf_nodes, "leaf node") + at);
  if (server->gateways > 0)
    readers.push_back(observe::format_count(server->gateways, "gateway") + at);
  return {};
}

} // namespace

result<std::string> transfer_readers(node_bus& bus, const link_census& census,
                                     const std::string& account) {
  std::vector<std::string> readers;
  for (const auto& [id, border] : census.borders)
    if (border == api_border::migrating || border == api_border::hidden)
      if (auto ok = add_readers_at(bus, id, account, readers); !ok)
        return error{errc::unavailable,
                     "nats-server " + id + " does not tell its subscribers: " + ok.error().context};
  if (readers.size() > most_named_readers) {
    readers.resize(most_named_readers);
    readers.emplace_back("and more");
  }
  return readers | std::views::join_with(std::string_view(", ")) | std::ranges::to<std::string>();
}

} // namespace troupe::jetstream

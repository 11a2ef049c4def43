// The `link_shard` of each open account on one reactor, and the links that carry those accounts.
//
// A member of that reactor's `directory_actor`.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "actors/links/server_link.hpp"
#include "actors/routing/account.hpp"
#include "actors/routing/silent_servers.hpp"
#include "protocol/peer/parser.hpp"

namespace troupe::links {

class link_shard;
struct remote_server;

struct link_context {
  reactor* home = nullptr;
  std::shared_ptr<routing::account_directory> accounts;
  /// Carries a notice to a producer on any reactor.
  std::function<void(const routing::producer_ref&, const pace_notice&)> pace;
  /// The server's `slow_consumer_policy`. May be empty.
  std::function<config::slow_consumer_policy()> slow_policy;
  /// Called when `link_directory::is_settled` becomes true. May be empty.
  std::function<void()> on_settled;
  std::string server_id;
  std::string gateway_name;         // empty: this server has no gateways
  bool accounts_come_later = false; // operator mode
  uint64_t seed = 0;                // of hashes and of the draws for queue groups
};

/// One filter that another server has announced.
struct listed_interest {
  std::string_view subject, queue;
  bool is_of_leaf = false; // behind a route
  std::string_view origin; // that leaf node's cluster
};

class link_directory {
public:
  using filter_test = std::function<bool(std::string_view filter, std::string_view queue)>;

  explicit link_directory(link_context context);
  ~link_directory();
  const link_context& context() const { return context_; }

  /// The link takes part in routing, and is sent all interest that it is to know.
  void add(server_link& link, link_role role);
  /// Nothing happens to a link that is not there.
  void remove(server_link& link);
  /// An account of this reactor has got its shards.
  void open(const routing::account_ptr& account);
  void end(const std::string& name, const std::weak_ptr<routing::account>& account);
  /// Each link shard has heard the interest of all shards, which a new one asks them for.
  bool is_settled() const { return unsettled_ == 0; }

  /// RS+, RS-, LS+ or LS-. False: it is this server's own loop detection subject, from a leaf
  /// connection, which has to be closed.
  bool on_interest(server_link& link, const peer_op& change);
  /// Between Troupe servers a gateway carries LMSG too, with the leaf cluster of its origin.
  void on_message(server_link& link, const peer_op& message);
  /// A consumer makes a producer behind a link wait, or go on.
  void pace(client_id producer, const pace_notice& notice);

  /// Marks the routes and gateways to these servers as silent, and no others.
  void set_silent(routing::silent_servers_ptr all);

  /// Runs `change`, which alters what the link `may_announce`, and sends the difference. Of the
  /// interest that came by the link only that stays which `keeps` accepts.
  void restrict(server_link& link, const std::function<void()>& change, const filter_test& keeps);
  /// Sends all interest again, since the other server now takes more of it. An optimistic gateway
  /// hears none, and joins the accounts that are new instead.
  void repeat(const server_link& link);
  /// The same in one account, for a route or a gateway that has asked for it.
  void repeat(server_link& link, std::string_view account);

  /// The accounts in which the link may have interest, by name and from `first` on, until `visit`
  /// returns false.
  void visit_accounts(const server_link& link, std::string_view first,
                      const std::function<bool(const std::string&)>& visit) const;
  /// How many filters the link's server has announced in the account; cheap.
  size_t count_interest(const server_link& link, std::string_view account) const;
  /// Visits at most `at_most` of them from the position `from` on.
  void list_interest(const server_link& link, std::string_view account, size_t from, size_t at_most,
                     const std::function<void(const listed_interest&)>& visit) const;

private:
  struct account_entry {
    routing::account_ptr account;
    routing::shard_handle handle;
    link_shard* shard = nullptr;
  };

  void mark_if_silent(server_link& link) const;
  link_shard* find_shard(std::string_view account, bool may_announce_it);
  link_shard& add_account(const routing::account_ptr& account);
  void dismiss(account_entry& entry);
  void remove_replaced(const std::string& name);
  void add_open_accounts(bool unused_too);
  bool locate(server_link& link, std::string_view account, bool is_interest);
  bool relocate(server_link& link, std::string_view account, bool is_interest);
  void for_each_shard(const remote_server& server, const std::function<void(link_shard&)>& visit);

  link_context context_;
  std::map<std::string, account_entry, std::less<>> accounts_;
  std::map<uint32_t, std::unique_ptr<directory_entry>> links_; // by their numbers
  std::vector<std::shared_ptr<remote_server>> spanning_;       // those that carry all accounts
  routing::silent_servers_ptr silent_ = std::make_shared<const raft::silent_servers>();
  uint32_t last_number_ = 0;
  size_t unsettled_ = 0;          // link shards
  size_t announced_accounts_ = 0; // made for other servers, before any of their users was here
  /// Interest of other servers was dropped, since its account was unknown or has ended.
  bool has_dropped_interest_ = false;
};

} // namespace troupe::links

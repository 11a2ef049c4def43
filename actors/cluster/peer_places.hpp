// Where other servers stand among the shards of each account: behind those of the reactors.
//
// Belongs to one reactor, that of the routes. A server may have several routes, a pool and
// dedicated ones; each account has one of them on which this server says all about it, interest and
// messages, so that their order holds. Interest and messages from the peer are accepted on any of
// its routes. A place is free again as soon as the last route is gone: the shards hear of that
// before they hear of the next one there.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "actors/cluster/peer_shard.hpp"

namespace troupe::cluster {

class peer_places {
public:
  peer_places(reactor& home, std::shared_ptr<routing::account_directory> accounts);

  /// The link is a route to `server_id` in this place from now on. `pool`: how many routes this
  /// server spreads accounts over, 1 without a pool; `dedicated`: accounts with a route of their
  /// own. `on_synced` is called when the peer has been told all that the shards want of the
  /// accounts on this route. False: there are too many servers.
  struct route {
    peer_link* link = nullptr;
    std::string server_id;
    route_slot slot;
    int32_t pool = 1;
    std::vector<std::string> dedicated;
    std::function<void()> on_synced;
  };
  bool add(route what);
  void remove(const peer_link& link);
  /// The account's route to the server at this index among the shards; nullptr: there is none.
  const peer_link* link_at(size_t index, std::string_view account) const;
  /// Which subjects pass to and from all of them, from now on.
  void apply(const route_permissions_ptr& rules);
  /// The server behind the link takes other interest than before.
  void repeat(const peer_link& link);
  /// Accounts may have come or gone.
  void refresh();
  /// nullptr: there is no such account. `account` is empty on a dedicated route.
  peer_shard* find(const peer_link& link, std::string_view account);

private:
  struct open_route {
    route what;
    size_t unsynced = 0;
  };
  struct peer {
    std::string server_id; // empty: the place is free
    std::vector<std::unique_ptr<open_route>> routes;
  };
  struct placed {
    routing::shard_handle handle;
    peer_shard* direct = nullptr;
  };
  struct entry {
    routing::account_ptr account;
    std::vector<placed> peers; // by place
  };

  entry& add_account(const routing::account_ptr& account);
  void place(entry& in, size_t at);
  void attach(entry& in, size_t at, open_route& to);
  static open_route* route_for(const peer& p, std::string_view account);
  void tell_shards(const entry& of);
  void dismiss(placed& one);
  size_t place_of(const peer_link& link) const;

  reactor& home_;
  std::shared_ptr<routing::account_directory> accounts_;
  route_permissions_ptr rules_;
  std::vector<peer> peers_; // by place
  std::map<std::string, entry, std::less<>> entries_;
};

} // namespace troupe::cluster

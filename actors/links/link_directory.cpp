#include "actors/links/link_directory.hpp"

#include <caf/actor_cast.hpp>
#include <caf/send.hpp>

#include <algorithm>
#include <utility>

#include "actors/links/link_shard.hpp"
#include "actors/observe/logger.hpp"
#include "actors/routing/account_actor.hpp"
#include "actors/routing/exchange.hpp"
#include "protocol/auth/nkey.hpp"
#include "protocol/client/go_quote.hpp"
#include "protocol/line_word.hpp"

namespace troupe::links {
namespace {

/// Charges the rest of the directory's present order to the shard's account.
link_shard& charged(link_shard& shard) {
  if (busy_scope::pass_to(shard)) [[unlikely]] {
    shard.home().release_later(&shard);
    shard.intrusive_ptr_add_ref_impl();
  }
  return shard;
}

} // namespace

/// The far end of a leaf connection or a gateway, or of all routes to one server.
struct remote_server {
  std::vector<server_link*> links;

  const link_role& role() const { return links.front()->role(); }
  /// One link carries an account's interest and messages, so that their order holds. The newest
  /// counts: one that it replaces may still have last words to send.
  server_link* link_for(std::string_view account) const {
    const auto it = std::find_if(links.rbegin(), links.rend(), [&](const server_link* link) {
      return !link->role().carries || link->role().carries(account);
    });
    return it == links.rend() ? nullptr : *it;
  }
  /// nats-server has no such request.
  void ask_for_interest(std::string_view account) const {
    server_link* const link = link_for(account);
    if (link == nullptr || !link->role().is_troupe
        || link->role().kind == link_kind::inbound_gateway || !is_line_word(account))
      return;
    if (!link->role().account.empty()) account = {};
    link->send(pace_line({pace_signal::kind::ask_for_interest}, account, false));
  }
  void join(link_shard& shard) const {
    member& self = shard.member_of(*this, *links.front());
    server_link* const link = link_for(shard.account_name());
    if (link != self.link) shard.interest().attach(self, link);
  }
};

struct directory_entry {
  server_link* link = nullptr;
  std::shared_ptr<remote_server> server;
  // Where the last operation went.
  std::string account;
  link_shard* shard = nullptr;
  member* sender = nullptr;
};

namespace {

constexpr size_t most_announced_accounts = 100'000;

} // namespace

link_directory::link_directory(link_context context) : context_(std::move(context)) {}

link_directory::~link_directory() {
  context_.on_settled = nullptr;
  for (auto& [name, entry] : accounts_)
    dismiss(entry);
}

void link_directory::add(server_link& link, link_role role) {
  remove(link);
  link.role_ = std::move(role);
  mark_if_silent(link);
  const link_role& added = link.role_;
  do
    last_number_ = (last_number_ + 1) & link_number_mask;
  while (links_.contains(last_number_));
  link.producer_bits_ = routing::remote_producer | uint64_t{last_number_} << link_number_shift
                        | static_cast<uint64_t>(added.kind) << link_kind_shift;
  const auto known = std::ranges::find_if(spanning_, [&](const auto& server) {
    return added.kind == link_kind::route && server->role().kind == link_kind::route
           && server->role().server_id == added.server_id;
  });
  const auto server = known != spanning_.end() ? *known : std::make_shared<remote_server>();
  link.entry_ = (links_[last_number_] = std::make_unique<directory_entry>()).get();
  link.entry_->link = &link;
  link.entry_->server = server;
  server->links.push_back(&link);
  if (is_leaf_connection(added.kind)) {
    remove_replaced(added.account);
    find_shard(added.account, false);
  } else if (known == spanning_.end()) {
    spanning_.push_back(server);
    // An optimistic gateway wants an account's first message, without having announced anything.
    if (spanning_.size() == 1 || added.is_optimistic) add_open_accounts(added.is_optimistic);
  }
  for_each_shard(*server, [&](link_shard& shard) { server->join(shard); });
}

void link_directory::remove(server_link& link) {
  if (link.entry_ == nullptr) return;
  const std::shared_ptr<remote_server> server = std::exchange(link.entry_, nullptr)->server;
  links_.erase(link_number_of(client_id{link.producer_bits_}));
  const bool was_last = server->links.size() == 1;
  for_each_shard(*server, [&](link_shard& shard) { shard.detach(*server, link, was_last); });
  std::erase(server->links, &link);
  if (was_last) std::erase(spanning_, server);
}

void link_directory::for_each_shard(const remote_server& server,
                                    const std::function<void(link_shard&)>& visit) {
  if (!is_leaf_connection(server.role().kind)) {
    for (const auto& [name, entry] : accounts_)
      visit(*entry.shard);
  } else if (const auto it = accounts_.find(server.role().account); it != accounts_.end()) {
    visit(*it->second.shard);
  }
}

/// A leaf node's name is its own choice, and need not be unique.
void link_directory::mark_if_silent(server_link& link) const {
  const raft::silent_server* const server = raft::find_silent(*silent_, link.role().name);
  link.is_silent_ = !is_leaf_connection(link.role().kind) && server != nullptr
                    && (link.is_silent_ || !server->has_lost_route);
}

void link_directory::set_silent(routing::silent_servers_ptr all) {
  silent_ = std::move(all);
  for (const auto& server : spanning_)
    for (server_link* const link : server->links)
      mark_if_silent(*link);
  for (const auto& [name, entry] : accounts_)
    entry.shard->interest().on_links_changed();
  if (routing::exchange* const own = context_.accounts->exchange_of(context_.home->index()))
    own->set_silent(silent_);
}

// -- accounts -------------------------------------------------------------------------------------

void link_directory::open(const routing::account_ptr& account) {
  // Its actor may be ahead of the thread that opens it. This waits for that thread, so that
  // `add_open_accounts` finds the shards from now on.
  account->shard(context_.home->index());
  remove_replaced(account->name());
  if (!spanning_.empty()) find_shard(account->name(), false);
}

void link_directory::end(const std::string& name, const std::weak_ptr<routing::account>& account) {
  const auto it = accounts_.find(name);
  if (it == accounts_.end() || it->second.account != account.lock()) return;
  dismiss(it->second);
  accounts_.erase(it);
  has_dropped_interest_ = true;
}

/// A reload may have removed an account and added it again; the word of its end is on its way.
void link_directory::remove_replaced(const std::string& name) {
  const auto it = accounts_.find(name);
  if (it != accounts_.end() && it->second.account != context_.accounts->find(name))
    end(name, it->second.account);
}

void link_directory::add_open_accounts(bool unused_too) {
  for (const routing::account_ptr& account : context_.accounts->all())
    if (account->home() == context_.home->index() && (unused_too || account->is_open()))
      find_shard(account->name(), false);
}

link_shard& link_directory::add_account(const routing::account_ptr& account) {
  const routing::shard_handle handle =
      spawn_pinned<link_shard, caf::lazy_init>(*context_.home, account, context_);
  auto* const shard = static_cast<link_shard*>(caf::actor_cast<caf::abstract_actor*>(handle));
  accounts_[account->name()] = {account, handle, shard};
  ++unsettled_;
  shard->open([this] {
    if (--unsettled_ == 0 && context_.on_settled) context_.on_settled();
  });
  caf::anon_send(caf::actor_cast<routing::account_handle>(account->actor()),
                 routing::link_shard_started{handle});
  for (const auto& server : spanning_) {
    server->join(*shard);
    // Reloads add an account to one server after the other, and each announces its interest once.
    if (has_dropped_interest_) server->ask_for_interest(account->name());
  }
  return *shard;
}

void link_directory::dismiss(account_entry& entry) {
  for (const auto& [number, link] : links_)
    if (link->shard == entry.shard) link->shard = nullptr;
  entry.shard->close();
  caf::anon_send_exit(entry.handle, caf::exit_reason::user_shutdown);
}

link_shard* link_directory::find_shard(std::string_view name, bool may_announce_it) {
  if (const auto it = accounts_.find(name); it != accounts_.end()) return it->second.shard;
  routing::account_ptr account = context_.accounts->find(std::string(name));
  // In operator mode the account's claims come with its first user here, who then reaches
  // subscribers at other servers at once.
  if (!account && may_announce_it && context_.accounts_come_later
      && is_nkey_id(name, nkey_role::account) && announced_accounts_ < most_announced_accounts) {
    ++announced_accounts_;
    account = context_.accounts->get(std::string(name));
  }
  return account ? &add_account(account) : nullptr;
}

// -- what links read ------------------------------------------------------------------------------

/// Points the link's entry at the account; false: there is no such account.
inline bool link_directory::locate(server_link& link, std::string_view account, bool is_interest) {
  if (link.entry_ == nullptr) return false;
  const directory_entry& entry = *link.entry_;
  return (entry.shard != nullptr && is_same_text(entry.account, account))
         || relocate(link, account, is_interest);
}

bool link_directory::relocate(server_link& link, std::string_view account, bool is_interest) {
  directory_entry& entry = *link.entry_;
  const std::string& only = link.role().account;
  entry.account = account;
  entry.shard = find_shard(only.empty() ? account : only, is_interest);
  if (entry.shard != nullptr) entry.sender = entry.shard->find_member(*entry.server);
  if (entry.sender == nullptr) entry.shard = nullptr; // a leaf connection of a removed account
  return entry.shard != nullptr;
}

bool link_directory::on_interest(server_link& link, const peer_op& change) {
  if (locate(link, change.account, true))
    return charged(*link.entry_->shard).change_interest(*link.entry_->sender, link, change);
  has_dropped_interest_ = true;
  log::debug("Unknown account {} for remote subject {}", go_quote(change.account),
             go_quote(change.subject));
  return true;
}

void link_directory::on_message(server_link& link, const peer_op& message) {
  if (locate(link, message.account, false)) {
    link_shard& shard = charged(*link.entry_->shard);
    shard.count_messages(1, shard.home().now());
    return shard.deliver(*link.entry_->sender, link, message);
  }
  log::debug("Unknown account {} for routed message on subject: {}", go_quote(message.account),
             go_quote(message.subject));
}

void link_directory::pace(client_id producer, const pace_notice& notice) {
  if (const auto it = links_.find(link_number_of(producer)); it != links_.end())
    it->second->link->notify_publisher(link_publisher_of(producer), notice);
}

// -- permissions ----------------------------------------------------------------------------------

void link_directory::restrict(server_link& link, const std::function<void()>& change,
                              const filter_test& keeps) {
  if (link.entry_ == nullptr) return change();
  const remote_server& server = *link.entry_->server;
  const auto each_filter = [&](const auto& visit) {
    for_each_shard(server, [&](link_shard& shard) {
      const member* const who = shard.find_member(server);
      if (who == nullptr || who->link != &link) return;
      shard.interest().for_each_filter([&](const wanted_filter& f) {
        visit(shard, *who, f, !link.is_restricted() || link.may_announce(f.subject(), f.queue()));
      });
    });
  };
  std::vector<bool> passed;
  each_filter([&](link_shard&, const member&, const wanted_filter&, bool passes) {
    passed.push_back(passes);
  });
  change();
  auto before = passed.cbegin();
  each_filter([&](link_shard& shard, const member& who, const wanted_filter& filter, bool passes) {
    if (passes != *before++) shard.interest().tell(who, filter, passes);
  });
  for_each_shard(server, [&](link_shard& shard) {
    shard.interest().on_links_changed();
    const member* const who = shard.find_member(server);
    if (who == nullptr || who->told_by != &link) return;
    for (const auto& [origin, source] : who->sources)
      shard.interest().erase_if(
          *source, [&](const wanted_filter& f) { return !keeps(f.subject(), f.queue()); });
    shard.publish_later();
  });
}

void link_directory::repeat(const server_link& link) {
  if (link.entry_ == nullptr) return;
  if (link.role().is_optimistic) return add_open_accounts(true);
  const remote_server& server = *link.entry_->server;
  for_each_shard(server, [&](link_shard& shard) {
    if (member* const who = shard.find_member(server)) shard.interest().attach(*who, who->link);
  });
}

void link_directory::repeat(server_link& link, std::string_view account) {
  if (is_leaf_connection(link.role().kind) || !locate(link, account, false)) return;
  member& who = *link.entry_->sender;
  link.entry_->shard->interest().attach(who, who.link);
}

// -- monitoring -----------------------------------------------------------------------------------

void link_directory::visit_accounts(const server_link& link, std::string_view first,
                                    const std::function<bool(const std::string&)>& visit) const {
  if (!link.role().account.empty()) return void(visit(link.role().account));
  for (auto it = accounts_.lower_bound(first); it != accounts_.end() && visit(it->first); ++it) {
  }
}

size_t link_directory::count_interest(const server_link& link, std::string_view account) const {
  const auto it = accounts_.find(account);
  if (link.entry_ == nullptr || it == accounts_.end()) return 0;
  const member* const who = it->second.shard->find_member(*link.entry_->server);
  if (who == nullptr || who->told_by != &link) return 0;
  size_t count = 0;
  for (const auto& [origin, source] : who->sources)
    count += source->filters.size();
  return count;
}

void link_directory::list_interest(const server_link& link, std::string_view account, size_t from,
                                   size_t at_most,
                                   const std::function<void(const listed_interest&)>& visit) const {
  if (count_interest(link, account) <= from) return;
  link_shard& shard = *accounts_.find(account)->second.shard;
  for (const auto& [origin, source] : shard.find_member(*link.entry_->server)->sources) {
    for (size_t i = from; i < source->filters.size() && at_most > 0; ++i, --at_most) {
      const wanted_filter& filter = shard.interest().filter_at(source->filters[i]);
      visit({filter.subject(), filter.queue(), source->kind == source_kind::peer_leaf, origin});
    }
    from -= std::min(from, source->filters.size());
  }
}

} // namespace troupe::links

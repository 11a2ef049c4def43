// The links of one supervisor: spawns and monitors their actors, closes them, and asks them for
// their status.
//
// A member of the supervisor, on its reactor.
#pragma once

#include <caf/actor_cast.hpp>
#include <caf/send.hpp>
#include <caf/system_messages.hpp>

#include <algorithm>
#include <array>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "actors/links/link_actor.hpp"
#include "actors/links/link_placement.hpp"

namespace troupe::links {

/// A link as its supervisor knows it.
struct supervised_link {
  link_id id{};
  caf::actor actor;
  link_gauges_ptr gauges;
  link_status_ptr last; // from its `link_ended`
  reactor_index reactor = 0;
  bool is_one_way_in = false; // an inbound gateway
  bool is_closing = false;

  void complain(std::string text) const { caf::anon_send(actor, link_complaint{std::move(text)}); }
  /// The directories drop the link before they hear of any link that is admitted after this call.
  void close(const link_environment& env, closed_reason why, std::string_view err);
};

/// The open links, and their numbers for an `interest_slice`.
struct open_link {
  link_number number{};
  link_status_ptr status;
};
using open_links = std::map<link_id, open_link>;

/// `Actor` is a `link_actor`. `Entry` derives from `supervised_link`.
template <class Actor, class Entry>
class link_set {
public:
  /// `gather` calls `before_query` for each link, the newest first, to send orders that are due.
  explicit link_set(std::function<void(link_id)> before_query = {})
      : before_query_(std::move(before_query)) {}

  /// The link will probably carry `account`, whose reactor it prefers: there its messages need no
  /// hand-over. Links that are `one_way_in` are spread by themselves, since each is only the other
  /// direction of an outbound one.
  template <class Supervisor>
  Entry& spawn(Supervisor& self, const link_environment_ptr& env, link_id id, open_socket socket,
               typename Actor::parts parts, std::string_view account, bool one_way_in = false) {
    const reactor_index place =
        placement(one_way_in).add(env->reactors().size(), env->reactor_of(account));
    const link_gauges_ptr gauges = env->make_gauges();
    connection_parts connection{env, gauges, id, caf::actor_cast<supervisor_handle>(&self),
                                std::move(socket)};
    const auto actor = caf::actor_cast<caf::actor>(
        spawn_pinned<Actor>(env->reactors().at(place), std::move(connection), std::move(parts)));
    self.monitor(actor);
    Entry& added = entries_[id];
    added.id = id;
    added.actor = actor;
    added.gauges = gauges;
    added.reactor = place;
    added.is_one_way_in = one_way_in;
    return added;
  }

  /// nullptr: it is closing or gone, and its messages are to be ignored.
  Entry* find(link_id id) {
    const auto it = entries_.find(id);
    return it == entries_.end() || it->second.is_closing ? nullptr : &it->second;
  }
  template <class Order>
  static void tell(const Entry& link, Order order) {
    caf::anon_send(caf::actor_cast<typename Actor::handle>(link.actor), std::move(order));
  }
  template <class Order>
  void tell(link_id id, Order order) {
    if (const Entry* const link = find(id)) tell(*link, std::move(order));
  }
  std::map<link_id, Entry>& all() { return entries_; }
  const std::map<link_id, Entry>& all() const { return entries_; }
  /// No link is left, and no `gather` is under way: the supervisor may exit.
  bool is_idle() const { return entries_.empty() && gatherings_ == 0; }

  static void on_waits(const link_waits& who) { caf::anon_send(who.link, supervisor_ready{}); }
  void on_ended(const link_ended& ended) {
    if (const auto it = entries_.find(ended.link); it != entries_.end()) {
      it->second.last = ended.status;
      it->second.is_closing = true;
      ended_[it->second.actor.id()] = ended.link;
    }
  }
  /// Takes the link out, with a `last` status in any case.
  std::optional<Entry> on_down(const caf::down_msg& down) {
    const auto id = ended_.extract(down.source.id());
    const auto is_source = [&](const auto& one) {
      return one.second.actor.id() == down.source.id();
    };
    const auto it = id ? entries_.find(id.mapped()) : std::ranges::find_if(entries_, is_source);
    if (it == entries_.end()) return std::nullopt;
    Entry gone = std::move(entries_.extract(it).mapped());
    placement(gone.is_one_way_in).remove(gone.reactor);
    if (!gone.last) gone.last = std::make_shared<link_status>();
    while (const auto waiting = after_down_.extract(gone.id))
      waiting.mapped()(gone);
    return gone;
  }
  /// Keeps the final counts of a link for the next reports, which add them to its peer's totals.
  void note_end(const Entry& gone, const std::string& peer, const std::string& account = {}) {
    constexpr size_t max_kept = 256;
    if (gone.last->traffic == observe::link_traffic{} && gone.last->dropped_msgs == 0) return;
    if (recent_.size() == max_kept) recent_.erase(recent_.begin());
    recent_.push_back({gone.last->traffic, gone.last->dropped_msgs, static_cast<uint64_t>(gone.id),
                       peer, account});
  }
  const std::vector<observe::ended_link>& recently_ended() const { return recent_; }
  /// At the supervisor's exit: links do not outlive it.
  void abandon() {
    after_down_.clear();
    for (const auto& [id, link] : std::exchange(entries_, {}))
      caf::anon_send_exit(link.actor, caf::exit_reason::user_shutdown);
  }

  /// Calls `done` in the supervisor with the open links. By then each link has obeyed its earlier
  /// orders, and the supervisor has handled the `down_msg` of each link that was closing.
  template <class Supervisor>
  void gather(Supervisor& self, const std::function<void(const open_links&)>& done) {
    ++gatherings_;
    const auto at = std::make_shared<gathering>();
    at->done = done;
    ask_next(self, at);
  }

private:
  struct gathering {
    std::function<void(const open_links&)> done;
    open_links links{};
    link_id last{UINT64_MAX}; // links with lower ids are yet to be asked
    size_t awaited = 0;
  };

  link_placement& placement(bool one_way_in) { return placements_[one_way_in ? 1 : 0]; }

  /// A few at a time, so that a hub with thousands of links has short turns.
  template <class Supervisor>
  void ask_next(Supervisor& self, const std::shared_ptr<gathering>& at) {
    constexpr size_t most_awaited = 64;
    for (auto it = entries_.lower_bound(at->last);
         it != entries_.begin() && at->awaited < most_awaited;) {
      at->last = (--it)->first;
      ++at->awaited;
      if (before_query_) before_query_(at->last);
      ask(self, at, it->second);
    }
    if (at->awaited != 0) return;
    --gatherings_;
    std::erase_if(at->links, [this](const auto& link) { return !entries_.contains(link.first); });
    at->done(at->links);
  }

  /// Asks a link for its status. A closing link is asked again from `on_down`: that request fails
  /// by a message, which the supervisor takes after it has recorded the loss.
  template <class Supervisor>
  void ask(Supervisor& self, const std::shared_ptr<gathering>& at, const Entry& link) {
    const auto go_on = [this, &self, at, id = link.id] {
      if (entries_.contains(id) && find(id) == nullptr) {
        after_down_.emplace(id, [this, &self, at](const Entry& gone) { ask(self, at, gone); });
        return;
      }
      --at->awaited;
      ask_next(self, at);
    };
    self.request(caf::actor_cast<typename Actor::handle>(link.actor), caf::infinite, status_query{})
        .then(
            [at, go_on, id = link.id, number = link.gauges->number](const link_status_ptr& status) {
              if (status->is_open) at->links[id] = {number, status};
              go_on();
            },
            [go_on](const caf::error&) { go_on(); });
  }

  std::function<void(link_id)> before_query_;
  std::multimap<link_id, std::function<void(const Entry&)>> after_down_;
  std::vector<observe::ended_link> recent_;
  std::map<link_id, Entry> entries_;
  std::map<caf::actor_id, link_id> ended_; // until their `down_msg`
  std::array<link_placement, 2> placements_;
  size_t gatherings_ = 0;
};

} // namespace troupe::links

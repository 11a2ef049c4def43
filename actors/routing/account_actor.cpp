#include "actors/routing/account_actor.hpp"

#include <caf/actor_cast.hpp>
#include <caf/send.hpp>

#include <bit>
#include <utility>

#include "actors/reactor/mailbox_depth.hpp"

namespace troupe::routing {

account_actor::account_actor(caf::actor_config& cfg, account_parts parts)
    : pinned(cfg), parts_(std::move(parts)) {
  set_down_handler([this](caf::down_msg& down) { on_down(down); });
}

account_actor::behavior_type account_actor::make_behavior() {
  started_ = home().now();
  if (const auto& watchers = parts_.env->watchers; !watchers.empty())
    watcher_ = caf::actor_cast<account_watcher>(watchers[home().index()].lock());
  caf::anon_send(watcher_, account_opened{parts_.account});
  return {
      [this](const account_links_ptr& links) {
        parts_.shards->for_each(parts_.shards->reactors(),
                                [&](const shard_handle& shard) { caf::anon_send(shard, links); });
      },
      [this](const shard_started& started) { monitor(parts_.shards->at(started.on)); },
      [this](const account_dropped&) { tell_end(); },
      [this](const link_shard_started& started) {
        link_shard_ = started.shard;
        monitor(link_shard_);
      },
  };
}

void account_actor::on_down(const caf::down_msg& down) {
  uint64_t left = parts_.shards->reactors();
  const auto first = [&left] { return static_cast<reactor_index>(std::countr_zero(left)); };
  while (left != 0 && parts_.shards->at(first()).address() != down.source)
    left &= left - 1;
  const bool is_of_links = left == 0;
  // The directory ends a link shard when the account was dropped, or when the node stops.
  if (is_of_links && down.reason == caf::exit_reason::user_shutdown) {
    link_shard_ = nullptr;
    return;
  }
  const std::string which =
      is_of_links ? "link shard" : "shard on reactor " + std::to_string(first());
  quit(caf::make_error(caf::sec::runtime_error, which + ": " + system().render(down.reason)));
}

void account_actor::tell_end() {
  caf::anon_send(std::exchange(watcher_, nullptr), account_ended{parts_.name, parts_.account});
}

void account_actor::on_exit() {
  tell_end();
  link_shard_ = nullptr;
  if (const shard_peers_ptr shards = std::exchange(parts_.shards, nullptr)) shards->end();
  parts_.env = nullptr;
}

observe::actor_snapshot account_actor::describe() {
  const auto row_of = [&](const char* kind, caf::scheduled_actor& actor) {
    observe::actor_snapshot row;
    row.kind = kind;
    row.name = parts_.name;
    row.state = parts_.shards ? "running" : "stopping";
    row.reactor = home().index();
    row.mailbox_depth = mailbox_depth(actor);
    row.uptime = started_ == nanos{} ? nanos{} : home().now() - started_;
    return row;
  };
  observe::actor_snapshot row = row_of("account", *this);
  if (link_shard_)
    row.children.push_back(row_of(
        "link shard",
        static_cast<caf::scheduled_actor&>(*caf::actor_cast<caf::abstract_actor*>(link_shard_))));
  return row;
}

} // namespace troupe::routing

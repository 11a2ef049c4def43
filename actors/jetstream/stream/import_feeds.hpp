// A stream's subscriptions in the accounts that its account imports streams from. Each import is a
// *feed* with a publish group of its own, so the exporter's shards stamp and hold its messages.
//
// Part of `publish_inlet`, and of the relay that stands in for it. Thread: the stream's reactor.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <set>
#include <string>

#include "actors/jetstream/stream/stream_bus.hpp"
#include "protocol/peer/publish_group.hpp"

namespace troupe::jetstream {

/// The way back to a sender in an exporting account.
struct import_route {
  std::weak_ptr<routing::account> exporter;
  std::string group;
  std::uint64_t sender = 0;
};

/// Tells the other servers that no next leader of the group wants these filters, which ends their
/// standbys. `is_last`: nor any other filter.
void announce_group_end(routing::shard_actor& shard, std::string_view group,
                        const std::set<std::string>& filters, bool is_last);

class import_feeds {
public:
  enum class mode : std::uint8_t {
    announcing, // it subscribes, and ignores the messages
    taking,
  };
  /// Gets messages and probes within a match. The sender in a stamp differs for each feed. A
  /// stamped message that the import does not pass comes without a subject.
  using handler = std::function<void(const routing::message&, const publish_stamp&)>;

  import_feeds(stream_bus& bus, handler on_message, bus_subscriptions::handler on_traced = {});
  ~import_feeds();
  import_feeds(const import_feeds&) = delete;
  import_feeds& operator=(const import_feeds&) = delete;

  /// Returns whether a leader or a standby of that publish group has feeds.
  static bool are_in_use(const stream_bus& bus, std::string_view group);

  /// Subscribes wherever imports reach the stream's `filters`, now and after changes of the
  /// imports. The senders of a feed that this drops stop waiting.
  void set(std::string_view group, const std::set<std::string>& filters, mode how);
  /// Unsubscribes, and lets the senders wait for a next leader.
  void close();
  /// Unsubscribes, and ends that wait, also after `close`.
  void end(std::string_view group, const std::set<std::string>& filters);
  bool empty() const { return feeds_.empty(); }
  /// Within the handler: returns the way to the sender of its stamp.
  import_route route() const;

private:
  class feed;

  void follow_imports();

  stream_bus& bus_;
  handler on_message_;
  bus_subscriptions entrance_; // has no filters
  bus_subscriptions marker_;   // for `are_in_use`
  std::string group_;
  std::set<std::string> filters_;
  mode mode_ = mode::taking;
  std::map<std::string, std::unique_ptr<feed>> feeds_; // by their groups
  const feed* delivering_ = nullptr;
};

} // namespace troupe::jetstream

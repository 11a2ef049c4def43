// What clients have done and seen, and the properties that follow from it. It knows no product
// code.
#pragma once

#include <algorithm>
#include <deque>
#include <memory>
#include <set>

#include "test/sim/mqtt/session_world.hpp"

namespace troupe::mqtt::sim {

/// From its SUBACK until the client unsubscribes or gives its session up.
struct promise {
  size_t device = 0;
  std::string filter;
  bool holds = true;

  bool is_shared() const { return filter.starts_with('$'); }
  bool matches(std::string_view topic) const {
    const std::string_view own =
        std::string_view(filter).substr(is_shared() ? filter.find('/', 7) + 1 : 0);
    return own.ends_with('#') || own.ends_with('+')
               ? topic.starts_with(own.substr(0, own.size() - 1))
               : topic == own;
  }
};

struct message_story {
  size_t publisher = 0, session = 0;
  std::string topic{};
  uint8_t qos = 1;
  bool retain = false;
  std::vector<std::shared_ptr<promise>> owed{}; // at its first PUBLISH
  unsigned sends = 0;
  size_t connection = 0; // of its first PUBLISH
  bool is_acknowledged = false;
  bool may_be_refused = false; // so a later message may pass it
  std::set<size_t> receivers{}, connections{};
};

struct connection_story {
  size_t device = 0, server = 0;
  nanos opened_at{};
  bool is_clean = false, has_will = false;
  bool is_accepted = false, has_ended = false, has_disconnected = false; // as its server knows
  bool is_unknown_to_store = false; // it was accepted, though the store may have no session for it
  bool is_contested = false;        // another CONNECT with its client id may reach the store later
  bool has_crashed = false, is_given_up = false; // with its server
  bool may_meet_full_store = false;
  unsigned wills = 0;
};

class session_ledger {
public:
  explicit session_ledger(session_world& world) : world_(world) {}

  std::shared_ptr<promise> add_promise(size_t device, std::string filter) {
    std::erase_if(promises_, [](const auto& one) { return !one->holds; });
    return promises_.emplace_back(std::make_shared<promise>(promise{device, std::move(filter)}));
  }
  size_t add_message(message_story story) {
    for (const auto& one : promises_)
      if (one->holds && one->matches(story.topic)) story.owed.push_back(one);
    messages.push_back(std::move(story));
    return messages.size() - 1;
  }

  /// The application of a client gets a message that is no retained one.
  void on_delivery(size_t connection, size_t number, uint8_t qos) {
    const size_t device = connections.at(connection).device;
    message_story& m = messages.at(number);
    const bool is_first = m.receivers.insert(device).second;
    world_.expect(is_first || qos < 2, name_of(number, device) + " comes twice with QoS 2");
    const bool is_owed = std::ranges::any_of(m.owed, [&](const auto& one) {
      return one->holds && one->device == device && !one->is_shared();
    });
    if (m.topic.starts_with('s') && m.receivers.size() > 2) world_.count(rare_path::dealt_again);
    if (!is_first || !is_owed || m.may_be_refused) return;
    size_t& last = last_[{device, m.publisher, m.session, m.qos}];
    world_.expect(last <= number, name_of(number, device) + " comes after " + std::to_string(last));
    last = number;
  }
  /// A PUBLISH on a connection of MQTT 5. Each group may deal a message to the same member.
  void on_packet(size_t connection, size_t number) {
    message_story& m = messages.at(number);
    world_.expect(m.connections.insert(connection).second || m.sends > 1 || m.topic == "s/0",
                  name_of(number, connections.at(connection).device)
                      + " is repeated on a live connection");
  }
  void on_will(size_t connection) {
    connection_story& c = connections.at(connection);
    world_.trace("will of connection " + std::to_string(connection));
    if (++c.wills > 1) world_.count(rare_path::repeated_will);
    if (c.has_crashed) world_.count(rare_path::will_of_dead_server);
    const bool may_be_unheard = c.has_crashed || c.is_given_up || c.is_contested;
    world_.expect(may_be_unheard || (c.has_ended && !c.has_disconnected),
                  "connection " + std::to_string(connection) + " has a will that is not due");
  }

  /// Once all is quiet, and each client has been back.
  void check_end() {
    for (size_t number = 0; number < messages.size(); ++number) {
      const message_story& m = messages[number];
      for (const auto& one : m.owed) {
        if (!m.is_acknowledged || !one->holds) continue;
        world_.count(one->is_shared() ? rare_path::kept_shared_promise : rare_path::kept_promise);
        world_.expect(one->is_shared() ? !m.receivers.empty() : m.receivers.contains(one->device),
                      name_of(number, one->device) + " is lost on " + one->filter);
      }
    }
    for (size_t number = 0; number < connections.size(); ++number) {
      const connection_story& c = connections[number];
      const bool is_due = c.has_will && c.is_accepted && c.has_ended && !c.has_disconnected;
      const bool may_lapse = c.is_unknown_to_store && (c.has_crashed || c.is_contested);
      world_.expect(!is_due || c.wills > 0 || may_lapse,
                    "the will of connection " + std::to_string(number) + " is lost");
    }
  }
  /// `found`: what a new subscription gets, by topic. The write of a connection that has ended may
  /// come late.
  void check_retained(const std::map<std::string, size_t>& found) {
    for (size_t number = 0; number < messages.size(); ++number) {
      const message_story& m = messages[number];
      if (!m.retain || !m.is_acknowledged) continue;
      world_.count(rare_path::kept_retained);
      const auto kept = found.find(m.topic);
      world_.expect(kept != found.end()
                        && (kept->second >= number
                            || messages.at(kept->second).connection != m.connection || m.sends > 1),
                    "retained message " + std::to_string(number) + " is lost");
    }
  }

  std::deque<message_story> messages;
  std::deque<connection_story> connections;

private:
  static std::string name_of(size_t message, size_t device) {
    return "message " + std::to_string(message) + " for device " + std::to_string(device);
  }

  session_world& world_;
  std::vector<std::shared_ptr<promise>> promises_;
  std::map<std::array<size_t, 4>, size_t> last_;
};

} // namespace troupe::mqtt::sim

// What a channel needs of its reactor and of the configuration. Pure.
#pragma once

#include <chrono>
#include <cstdint>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "actors/mqtt/store/store_wire.hpp"
#include "actors/session/session_settings.hpp"

namespace troupe::mqtt {

enum class store_outlook : uint8_t {
  none,
  possible, // another server of the cluster may have JetStream
  expected,
};

struct channel_terms {
  store_outlook outlook = store_outlook::none;
  std::string why_none{};
  std::string domain{};     // as far as the configuration tells
  std::string api_prefix{}; // with its last dot
  int64_t replicas = 1;     // of new streams
  bool may_have_fewer = true;
  bool awaits_peers = false; // enough servers are known for `replicas`
  bool is_linked = false;
  /// False if the store may lie beyond a leaf connection, whose permissions a will has to pass.
  bool stores_wills = true;
  nanos patience = std::chrono::seconds(5);
  int64_t max_payload = 1 << 20;
  std::string node_hash{};
  std::string memory_domain{}; // under which this node's retained messages answer

  /// A leaf connection closes at a message beyond max_payload, which added headers can cause.
  bool carries(std::string_view headers, std::string_view body) const {
    return !is_linked || max_payload < 0
           || std::cmp_less_equal(headers.size() + body.size(), max_payload);
  }
};

class channel_port {
public:
  /// Whether anyone may have taken it. Never within a match.
  virtual bool publish(const message_parts& message, std::string_view reply) = 0;
  /// Whether anyone outside of that queue group subscribes.
  virtual bool has_interest(std::string_view subject, std::string_view own_queue) = 0;
  /// The shared subscriptions on that subject which have a member that no store serves.
  virtual std::vector<std::string> live_groups(std::string_view /*subject*/) { return {}; }
  /// For `account_channel::on_message`. Once for each filter.
  virtual void listen(const std::string& filter) = 0;
  /// Starts the node's memory of retained messages. False: `work` is called once it answers.
  virtual bool has_retained_memory() = 0;
  virtual void work_soon() = 0;

  virtual const channel_terms& terms() = 0;
  virtual nanos now() const = 0;
  virtual int64_t unix_us() const = 0;
  virtual void log_info(std::string_view text) = 0;
  /// The category is one of a few constants.
  virtual void report(std::string_view category, std::string text) = 0;

protected:
  ~channel_port() = default;
};

} // namespace troupe::mqtt

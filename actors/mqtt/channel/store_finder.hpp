// Finds out whether an account has a session store, and creates its streams. Pure, over the
// JetStream API.
#pragma once

#include <cstdint>
#include <set>
#include <string>
#include <string_view>

#include "actors/mqtt/channel/api_calls.hpp"

namespace troupe::mqtt {

/// nats-server's streams, from which sessions are moved.
inline constexpr std::string_view go_session_stream = "$MQTT_sess",
                                  go_message_stream = "$MQTT_msgs";

enum class store_verdict : uint8_t { open, found, none };

class store_finder {
public:
  store_finder(channel_port& port, api_calls& api) : port_(port), api_(api) {}

  /// Begins a search, unless one is under way or has ended within `pause`. The last verdict holds
  /// meanwhile.
  void search(nanos pause);
  /// Other servers have come or gone, so the next search is due soon.
  void expect_change() { stale_after_ = {}; }
  void advance(nanos now);
  nanos next_due() const { return again_at_; }

  /// When a search that has found no store is worth repeating.
  nanos stale_at() const { return ended_at_ + stale_after_; }

  store_verdict verdict() const { return verdict_; }
  bool is_searching() const { return is_searching_; }
  const std::string& domain() const { return domain_; }
  /// Why there is no store, or why the search goes on.
  const std::string& why() const { return why_; }
  bool has_go_sessions() const { return streams_.contains(go_session_stream); }
  bool has_go_messages() const { return streams_.contains(go_message_stream); }
  /// Sessions of nats-server still get their messages from its stream.
  bool has_go_consumers() const { return has_go_consumers_; }

private:
  void ask_account();
  void on_account(const api_response& answer);
  void on_names(const api_response& answer);
  void create_missing();
  void on_created(std::string_view stream, const api_response& answer);
  void try_again(std::string why);
  void decide(store_verdict verdict, std::string why);

  channel_port& port_;
  api_calls& api_;
  store_verdict verdict_ = store_verdict::open;
  std::string domain_, why_;
  std::set<std::string, std::less<>> streams_;
  nanos ended_at_{}, again_at_ = nanos::max();
  int64_t replicas_ = 1;
  unsigned failures_ = 0; // of this search
  nanos stale_after_{};
  bool is_searching_ = false, has_go_consumers_ = false;
};

} // namespace troupe::mqtt

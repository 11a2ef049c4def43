// The subscriptions of one MQTT session. Each is a subscriber of its own, so that a delivery finds
// its options without a search. Pure, over the session's port.
#pragma once

#include <array>
#include <map>
#include <string>
#include <string_view>

#include "actors/mqtt/session_context.hpp"
#include "actors/session/sid_table.hpp"
#include "protocol/mqtt/topic.hpp"

namespace troupe::mqtt {

/// Passes all calls on to the session's port.
struct subscription final : routing::subscriber {
  explicit subscription(routing::subscriber& to) : session(to) {}

  bool deliver(routing::subscription& sub, const routing::message& m) override {
    return session.deliver(sub, m);
  }
  void expired(routing::subscription&) override {}
  void trace_egress(const routing::subscription& sub, const routing::message& m,
                    std::string_view why) override {
    session.trace_egress(sub, m, why);
  }
  bool keeps_up(const routing::message& m) const override {
    return !(options.no_local && m.origin == &session) && session.keeps_up(m);
  }
  client_id id() const override { return session.id(); }

  routing::subscriber& session;
  /// For the filter, and for the parent level of one that ends with `#`.
  std::array<routing::subscription*, 2> routed{};
  subscription_options options;
  bool is_shared = false;
  bool is_literal = false;
  bool has_read_retained = false;
  bool hides_dollar_topics = false; // its first level is a wildcard
  bool is_stored = false;           // its messages with QoS 1 and 2 come from the session store
  bool is_pending = false, was_live = false; // the store has yet to confirm that
};

/// How a message goes to the client, by all subscriptions that match.
struct delivery_terms {
  uint8_t qos = 0;
  bool retain_as_published = false;
  std::string subscription_ids{};                              // as properties
  bool is_stored = false, is_pending = false, is_live = false; // any of them
};

class subscription_set {
public:
  /// With more wildcard filters than this, each subscription that matches gets a copy of its own.
  /// The standards allow that, and it bounds the work for a delivery.
  static constexpr size_t most_merged_wildcards = 64;

  explicit subscription_set(const session_context& context) : context_(context) {}

  /// Subscribes or unsubscribes live, and returns what the store has to hear. `wants_retained` gets
  /// subjects; nullptr: there is no room for more. The log names the first refusal of a packet.
  filter_change handle(filter_packet packet, std::vector<std::string>* wants_retained);
  /// Of a session that is resumed. False: it is not allowed any more.
  bool restore(const stored_filter& filter);
  /// The store has answered.
  void confirm(const stored_filter& filter);
  /// The store has refused it: it `stays` as a live one. If not, one that it was to replace has QoS
  /// 0.
  void unstore(const stored_filter& filter, bool stays);
  void clear();

  /// Whether `offered` delivers `m`. Of overlapping subscriptions only one does, for all of them.
  bool takes(const subscription& offered, const routing::message& m, bool is_dollar_topic,
             delivery_terms& terms) const;
  /// The identifiers and Retain As Published for a message from the store.
  delivery_terms terms_for(std::string_view subject, std::string_view queue) const;
  bool has_match(std::string_view subject, std::string_view queue) const;
  /// The subjects of those that have asked for retained messages.
  std::vector<std::string> retained_subjects() const;
  /// Delivers a message that no shard has matched.
  bool offer(const routing::message& m) const;
  /// Of those that are not shared.
  const subscription* find(std::string_view subject) const;
  const sid_table& routed() const { return routed_; }

private:
  using table = std::map<std::string, subscription, std::less<>>;

  reason subscribe(const filter_request& request, bool logs, filter_change& change,
                   std::vector<std::string>* wants_retained);
  reason unsubscribe(std::string_view filter, filter_change& change);
  bool stores_subscriptions(bool is_shared) const;
  void tell_if_live(const subscription& sub) const;
  /// Calls `visit` until it returns true, which is the result then.
  template <class F>
  bool visit_matches(std::string_view subject, F&& visit) const;
  reason check(const converted_filter& filter, bool logs) const;
  reason add(const converted_filter& filter, const subscription_options& options, bool is_stored);
  bool route(table::value_type& entry, const converted_filter& filter);
  void remove(table::iterator entry);
  bool merge(const subscription& offered, const routing::message& m, bool is_dollar_topic,
             delivery_terms& terms) const;

  const session_context& context_;
  table by_sid_; // the sid is the subject, unless the subscription is shared
  std::map<std::string_view, const subscription*> wildcards_; // without the shared ones
  sid_table routed_;
  bool has_terms_ = false; // one has had an identifier or Retain As Published
};

} // namespace troupe::mqtt

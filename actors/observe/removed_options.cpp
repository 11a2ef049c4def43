#include "actors/observe/removed_options.hpp"

#include <string>
#include <utility>

#include "actors/observe/incidents.hpp"
#include "actors/observe/logger.hpp"
#include "protocol/client/go_quote.hpp"
#include "protocol/jetstream/asset_options.hpp"
#include "protocol/jetstream/pinned_options.hpp"

namespace troupe::observe {

void report_removed_options(std::string_view account, std::string_view stream,
                            std::string_view consumer, const asset_metadata& before,
                            const asset_metadata& now) {
  for (const std::string_view key : known_option_keys) {
    incident event;
    event.reason = key;
    const auto old = before.find(event.reason);
    if ((old != before.end()) == now.contains(event.reason)) continue;
    event.kind = incident_kind::option_removed;
    event.account = account;
    event.stream = stream;
    event.consumer = consumer;
    if (old == before.end()) {
      withdraw_incident(event);
    } else if (!has_pin(before) && !has_pin(now)) { // otherwise the request has named the key
      event.detail = "an update has left it out; its value was " + go_quote(old->second);
      log::warn("{} {} in account {} has lost {}: {}. Set it again with {}=true to keep it",
                consumer.empty() ? "Stream" : "Consumer " + go_quote(consumer) + " of stream",
                go_quote(stream), go_quote(account), key, event.detail, pinned_key);
      record_incident(std::move(event));
    }
  }
}

} // namespace troupe::observe

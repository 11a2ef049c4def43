// What a session's subscriptions reach in other accounts, by stream imports of its own: for each
// such import, a subscription in the exporting account that hands what it gets to the session.
//
// Thread: the session's reactor.
#pragma once

#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <unordered_map>
#include <vector>

#include "actors/routing/account.hpp"
#include "actors/routing/message.hpp"
#include "actors/routing/message_trace.hpp"
#include "protocol/mqtt/store_subjects.hpp"

namespace troupe {

/// The session, as the shadows see it.
struct shadowed_session {
  routing::subscriber* subscriber = nullptr;
  routing::shard_actor* shard = nullptr;  // of its account
  reactor_index reactor = 0;
};

/// A subscription in an exporting account, on behalf of an importing one.
struct import_passage {
  const routing::stream_import& import;
  routing::shard_actor& exporter;
  routing::subscription& own;
  const std::string& importer;
};

/// Calls `deliver` with the message as the importer sees it, and returns its result. Returns false
/// if the import does not pass the message.
template <class F>
bool deliver_imported(const import_passage& way, const routing::message& m, F deliver) {
  if (m.by_service || mqtt::is_channel_subject(m.subject)) return false;
  const auto subject = way.import.subject_here(m.subject);
  if (!subject) return false;
  routing::message here = m;
  here.subject = *subject;
  here.by_import = true;
  std::string filter_there;
  if (m.trace) [[unlikely]] {
    m.trace->stream_exported(way.importer, *subject);
    if (!way.import.allow_trace && m.trace->only()) return false;
    if (!way.import.allow_trace) here.trace = nullptr;
    way.exporter.core().subject_of(way.own, filter_there);
    here.traced_filter = &filter_there;
  }
  if (!deliver(here)) return false;
  ++way.own.delivered;
  return true;
}

class shadow_subscriptions {
public:
  shadow_subscriptions();
  ~shadow_subscriptions();
  shadow_subscriptions(const shadow_subscriptions&) = delete;
  shadow_subscriptions& operator=(const shadow_subscriptions&) = delete;

  /// Doubles `primary`, a subscription of the session to `filter`, wherever imports reach.
  void add(const shadowed_session& session, routing::subscription& primary, std::string_view filter,
           std::string_view queue);
  /// To be called before the session gives `primary` back.
  void remove(const routing::subscription& primary);
  void clear();

private:
  class shadow;

  std::unordered_map<const routing::subscription*, std::vector<std::unique_ptr<shadow>>> shadows_;
};

} // namespace troupe

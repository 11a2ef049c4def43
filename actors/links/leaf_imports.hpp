// Streams of other accounts for leaf connections: their filters are doubled in the exporting
// accounts, as `shadow_subscriptions` does for a session.
//
// A link must get one line for a message however many of its filters match, so the deliveries of
// one match are merged, and sent at the end of the turn. Belongs to the account's reactor.
#pragma once

#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "actors/links/interest_core.hpp"
#include "actors/routing/account.hpp"

namespace troupe::links {

struct imported_message {
  std::string subject, reply, stream_subject, payload; // the subject of the importing account
  int32_t header_bytes = -1;
  routing::producer_ref producer;
  haste hurry = haste::none;
  std::shared_ptr<routing::message_trace> trace; // joined
  bool plain = false;
  std::vector<std::string> queues;
};

class leaf_imports {
public:
  /// `wake` is called when there is something to take.
  leaf_imports(routing::shard_actor& importer, std::function<void()> wake);
  ~leaf_imports();

  void set(const wanted_filter& filter, bool is_wanted);
  std::vector<imported_message> take() { return std::exchange(waiting_, {}); }

private:
  class stream;

  routing::shard_actor& importer_;
  routing::account_links_ptr links_; // keeps the imports of `streams_`
  std::function<void()> wake_;
  std::vector<std::unique_ptr<stream>> streams_;
  std::vector<imported_message> waiting_;
};

} // namespace troupe::links

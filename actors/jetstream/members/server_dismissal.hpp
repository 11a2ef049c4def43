// The end of a removed server's JetStream. Such a server gets no more entries, so the meta leader
// calls it whenever it is up. One that has an empty store is a new server, and joins again.
//
// Part of the meta actor.
#pragma once

#include <functional>
#include <memory>
#include <optional>

#include "actors/jetstream/api/api_front.hpp"
#include "actors/jetstream/meta/meta_replica.hpp"

namespace troupe::jetstream {

class server_dismissal {
public:
  /// `disable` ends this node's JetStream, from any thread.
  server_dismissal(const meta_context& context, std::optional<meta_replica>& meta, call_port& calls,
                   const api_front& front, std::function<void()> disable)
      : context_(context), meta_(meta), calls_(calls), front_(front), disable_(std::move(disable)) {
  }

  /// Several times a second.
  void call_removed();
  call_reply on_call(const dismissal_call& call);

private:
  void warn_of_draining();

  const meta_context& context_;
  std::optional<meta_replica>& meta_;
  call_port& calls_;
  const api_front& front_;
  std::function<void()> disable_; // empty once it was called
  nanos warn_at_{};
  std::shared_ptr<void> alive_ = std::make_shared<char>();
};

void log_dismissal();
/// The members that all advisories about this server have.
void write_server_members(json_writer& w, const api_identity& server);

} // namespace troupe::jetstream

// Shows streams the `consumer_lists` of this node's catalog, and passes their edits to the meta
// actor.
//
// Thread: any.
#pragma once

#include <functional>
#include <mutex>
#include <string>
#include <utility>

#include "actors/jetstream/consumer/consumer_lists.hpp"

namespace troupe::jetstream {

class consumer_board {
public:
  /// With an empty text the edit is committed. Otherwise it may yet be. On any thread.
  using on_reply = std::function<void(const std::string& failure)>;
  using sender = std::function<void(const consumer_edit&, const on_reply&)>;

  // For the meta actor.

  void connect(sender send) {
    const std::lock_guard lock(mutex_);
    send_ = std::move(send);
  }
  void assign(consumer_lists all) {
    const std::lock_guard lock(mutex_);
    std::swap(lists_, all);
  }
  void apply(const consumer_edit& edit) {
    const std::lock_guard lock(mutex_);
    lists_.apply(edit);
  }
  void erase(const std::string& account, const std::string& stream) {
    const std::lock_guard lock(mutex_);
    lists_.erase(account, stream);
  }

  // For streams.

  consumer_list list(const consumer_edit& of) const {
    const std::lock_guard lock(mutex_);
    return lists_.find(of);
  }
  std::uint64_t revision(const consumer_edit& of) const {
    const std::lock_guard lock(mutex_);
    return lists_.find(of).revision;
  }
  std::uint64_t weight_of(const std::string& account) const {
    const std::lock_guard lock(mutex_);
    return lists_.weight_of(account);
  }
  void send(const consumer_edit& edit, const on_reply& then) const {
    const std::lock_guard lock(mutex_);
    if (send_) send_(edit, then);
    else then("this server is starting or stopping");
  }

private:
  mutable std::mutex mutex_;
  consumer_lists lists_;
  sender send_;
};

} // namespace troupe::jetstream

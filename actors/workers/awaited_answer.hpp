// The answer of an actor to an operator's command, whose thread may wait.
#pragma once

#include <chrono>
#include <functional>
#include <future>
#include <memory>
#include <utility>

#include "protocol/result.hpp"

namespace troupe {

template <class T>
class awaited_answer {
public:
  /// Returns the only way to answer. Its end without a call ends the wait too.
  std::function<void(result<T>)> reply() {
    auto promise = std::make_shared<std::promise<result<T>>>();
    future_ = promise->get_future();
    return [promise](result<T> how) { promise->set_value(std::move(how)); };
  }
  result<T> get(std::chrono::nanoseconds timeout) {
    if (future_.wait_for(timeout) != std::future_status::ready)
      return error{errc::io_failed, "the command has not ended in time: see the server's log"};
    try {
      return future_.get();
    } catch (const std::future_error&) {
      return error{errc::io_failed, "JetStream has stopped before the command ended"};
    }
  }

private:
  std::future<result<T>> future_;
};

} // namespace troupe

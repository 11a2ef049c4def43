// Helpers for the code that goes on when a result has come. Thread: the manager's.
#pragma once

#include <cstddef>
#include <exception>
#include <functional>
#include <memory>
#include <utility>

#include "actors/observe/logger.hpp"

namespace troupe::jetstream {

using continuation = std::function<void()>;

/// `then` follows the last of `calls` calls of the result; without any, at once.
inline continuation after_calls(std::size_t calls, continuation then) {
  if (calls == 0) then();
  return [state = std::make_shared<std::pair<std::size_t, continuation>>(calls, std::move(then))] {
    if (--state->first == 0) state->second();
  };
}

/// The manager outlives an exception: without it nobody would end the streams.
template <class F>
void contain_failure(const F& work) {
  try {
    work();
  } catch (const std::exception& e) {
    log::error("JetStream manager: {}", e.what());
  }
}

} // namespace troupe::jetstream

// The reason that a supervisor reports for an exception.
#pragma once

#include <exception>
#include <string>

namespace troupe {

inline std::string exception_text(const std::exception_ptr& failure) {
  try {
    std::rethrow_exception(failure);
  } catch (const std::exception& e) {
    return e.what();
  } catch (...) {
    return "unknown exception";
  }
}

} // namespace troupe

// Assertions that every build keeps.
//
// A violated invariant throws, which ends the actor; its supervisor starts it again from what is
// stored. Bad input is an error, never a violation.
#pragma once

#include <stdexcept>
#include <string>
#include <string_view>

namespace troupe {

class violated_invariant : public std::logic_error {
public:
  violated_invariant(std::string_view file, int line)
      : std::logic_error("an invariant is violated at "
                         + std::string(file.substr(file.rfind('/') + 1)) + ':'
                         + std::to_string(line) + "; please report this fault") {}
};

inline void invariant(bool holds, const char* file = __builtin_FILE(),
                      int line = __builtin_LINE()) {
  if (!holds) [[unlikely]]
    throw violated_invariant(file, line);
}

} // namespace troupe

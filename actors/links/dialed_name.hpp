// What a dial has learned about the name that it has connected to.
#pragma once

#include <cstddef>

namespace troupe::links {

struct dialed_name {
  size_t hosts = 1;             // that the name stands for
  bool has_silent_host = false; // one of several has not accepted the connection
};

} // namespace troupe::links

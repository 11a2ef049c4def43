// What a file says of parts that are not built, as far as it has to fit together: with it a file that the
// NATS server refuses is refused here too (validate_parts.cpp). It goes when the parts are built.
#pragma once

#include <set>
#include <string>

namespace troupe::config {

struct declared_jetstream {
  std::string domain, extension_hint;
  bool negative_catchup = false;
  std::set<std::string> accounts; // that have it
  bool operator==(const declared_jetstream&) const = default;
};

struct declared_parts {
  declared_jetstream jetstream;
  bool operator==(const declared_parts&) const = default;
};

} // namespace troupe::config

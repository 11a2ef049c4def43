// The name of the consumer by which a mirror or source reads its origin. It is the one that
// nats-server would choose, so that an imported store finds its consumer again. Pure.
#pragma once

#include <string>

#include "protocol/subject/account_functions.hpp"

namespace troupe {

struct sourcing_stream {
  std::string name, account, domain;
  bool is_mirror = false;
};

/// `key`: the source_key() of one of several sources with one origin; otherwise empty.
inline std::string sourcing_name(const sourcing_stream& copy, const std::string& key) {
  const std::string id =
      account_hash(copy.name + " " + copy.account + (copy.domain.empty() ? "" : " ") + copy.domain);
  if (copy.is_mirror) return "JS_MIRROR_" + id;
  return "JS_SRC_" + account_hash(key.empty() ? id : id + " " + key);
}

} // namespace troupe

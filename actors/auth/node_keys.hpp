// The private keys of a node: it signs as itself, and others seal messages for it. Thread: any.
#pragma once

#include <functional>
#include <map>
#include <mutex>
#include <string>
#include <utility>

#include "protocol/auth/key_signer.hpp"
#include "protocol/auth/xkey.hpp"

namespace troupe {

class node_keys {
public:
  using id_listener = std::function<void(const std::string& id)>;

  /// `on_alternate` hears of each further identity once, before it signs.
  node_keys(key_signer own, const curve_key& for_sealing, id_listener on_alternate = {})
      : identity(std::move(own)), sealing(for_sealing), on_alternate_(std::move(on_alternate)) {}

  /// `identity`, or an alternate for a callout service that reads another algorithm. An alternate
  /// is made on first use, and lives as long as this object.
  result<const key_signer*> identity_for(signature_algorithm algorithm) const;

  const key_signer identity; // its ID is the server's
  const curve_key sealing;

private:
  const id_listener on_alternate_;
  mutable std::mutex mutex_;
  mutable std::map<signature_algorithm, key_signer> alternates_;
};

} // namespace troupe

// The content of a claim, and the cluster's secret in it. docs/internals/cold-storage.md has the
// bytes.
//
// Any thread. Decoders are safe on any bytes.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "actors/jetstream/cold/claim_state.hpp"
#include "storage/cold/blob_store.hpp"
#include "storage/data_key.hpp"

namespace troupe::jetstream {

inline constexpr std::string_view claims_folder = "claims";
inline std::string claim_path(const std::string& name) {
  return std::string(claims_folder) + '/' + name;
}

std::string encode_claim(const claim_owner& owner);
/// Errors: `malformed`; `unsupported` for a later format.
result<claim_owner> decode_claim(std::string_view bytes);

/// Returns the owner's secret, which is empty if it has none. Errors: `unauthorized`.
result<std::string> open_secret(const claim_owner& owner, const storage::store_keys& keys);
/// Returns the owner with its secret sealed by `keys.key`, and with a new one if it had none.
/// Without such a key nothing changes. Errors as for open_secret().
result<claim_owner> reseal(claim_owner owner, const storage::store_keys& keys);

/// The content of `claims/`.
struct claim_listing {
  std::vector<std::string> names{};
  std::vector<claim_owner> strangers{}; // of the first few claims that the state does not know
};
/// Lists the claims, and reads some that `known` lacks. Waits for the cold store.
result<claim_listing> list_claims(storage::blob_store& store, const claim_state& known);

} // namespace troupe::jetstream

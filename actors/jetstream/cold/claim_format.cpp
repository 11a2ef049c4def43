#include "actors/jetstream/cold/claim_format.hpp"

#include "protocol/codec/field_codec.hpp"
#include "storage/sealed_file.hpp"

namespace troupe::jetstream {
namespace {

constexpr std::string_view claim_magic = "TRPclm\r\n", secret_magic = "TRPsec\r\n";
constexpr std::size_t cluster_secret_bytes = 32, max_claim_bytes = 1024, max_read_claims = 8;

} // namespace

std::string encode_claim(const claim_owner& owner) {
  return storage::encode_sealed_file(claim_magic, encode_fields(owner), {});
}

result<claim_owner> decode_claim(std::string_view bytes) {
  const auto content = storage::decode_sealed_file(claim_magic, bytes, {});
  if (!content) return content.error();
  const auto owner = decode_fields<claim_owner>(*content);
  if (!owner || owner->id == 0) return storage::format::damaged_file();
  return *owner;
}

result<std::string> open_secret(const claim_owner& owner, const storage::store_keys& keys) {
  if (owner.sealed_secret.empty()) return std::string();
  auto secret = storage::format::decrypt_body(owner.sealed_secret, secret_magic, keys, {});
  if (secret) return secret;
  return error{errc::unauthorized,
               "neither cold_storage.key nor prev_key opens the cluster's secret; give this server "
               "the key that the cold store was written with"};
}

result<claim_owner> reseal(claim_owner owner, const storage::store_keys& keys) {
  auto secret = open_secret(owner, keys);
  if (!secret) return secret.error();
  if (keys.key.empty()) return owner;
  if (secret->empty()) *secret = storage::random_bytes(cluster_secret_bytes);
  owner.sealed_secret = storage::format::encrypt_body(*secret, secret_magic, keys);
  return owner;
}

result<claim_listing> list_claims(storage::blob_store& store, const claim_state& known) {
  const auto entries = store.list(std::string(claims_folder));
  if (!entries) return entries.error();
  claim_listing out;
  std::size_t reads = 0;
  for (const storage::blob_entry& entry : *entries) {
    if (entry.is_folder || !storage::is_blob_name(entry.name)) continue; // no server wrote it
    out.names.push_back(entry.name);
    if (entry.size == 0 || entry.size > max_claim_bytes || known.knows(entry.name)
        || ++reads > max_read_claims)
      continue;
    const auto bytes = store.read(claim_path(entry.name), 0, entry.size);
    if (!bytes && bytes.error().code != errc::not_found && bytes.error().code != errc::io_failed)
      return bytes.error();
    if (const auto owner = bytes ? decode_claim(*bytes) : bytes.error())
      out.strangers.push_back(*owner);
  }
  return out;
}

} // namespace troupe::jetstream

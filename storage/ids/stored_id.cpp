#include "storage/ids/stored_id.hpp"

#include <sodium.h>

#include "storage/bytes.hpp"

namespace troupe::storage {
namespace {

constexpr std::string_view packed_ids_context = "ids";
static_assert(sizeof(stored_id) == 32, "its bytes are stored as they are");
static_assert(sizeof(id_hash) == crypto_shorthash_siphashx24_BYTES);

} // namespace

std::string hashed_id(const id_hash& hash) {
  return std::string("\r\n").append(hash.data(), hash.size());
}

id_hash hash_of_id(std::string_view id) {
  if (is_hashed_id(id)) return format::get<id_hash>(id.data() + 2);
  static constexpr std::array<unsigned char, crypto_shorthash_siphashx24_KEYBYTES> zeros{};
  id_hash hash{};
  crypto_shorthash_siphashx24(reinterpret_cast<unsigned char*>(hash.data()),
                              reinterpret_cast<const unsigned char*>(id.data()), id.size(),
                              zeros.data());
  return hash;
}

std::string pack_ids(std::span<const stored_id> ids, const data_key* key) {
  std::string out(1, key != nullptr ? '\1' : '\0');
  if (!ids.empty()) out.append(reinterpret_cast<const char*>(ids.data()), ids.size_bytes());
  if (key != nullptr) key->encrypt_from(out, 1, packed_ids_context);
  return out;
}

std::optional<std::vector<stored_id>> unpack_ids(std::string_view packed, const data_key* key) {
  if (packed.empty()) return std::nullopt;
  std::string plain{packed.substr(1)};
  if (!are_plain_ids(packed) && (key == nullptr || !key->decrypt_all(plain, packed_ids_context)))
    return std::nullopt;
  if (plain.size() % sizeof(stored_id) != 0) return std::nullopt;
  std::vector<stored_id> ids;
  ids.reserve(plain.size() / sizeof(stored_id));
  for (format::byte_reader in{plain}; !in.rest().empty();)
    ids.push_back({in.fixed<stream_seq>(), in.fixed<int64_t>(), in.fixed<id_hash>()});
  return ids;
}

} // namespace troupe::storage

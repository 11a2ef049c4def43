// A message id as files and transfers hold it. Only its hash is kept, so an erased message leaves
// no text behind, and a long id takes no more room than a short one.
//
// Pure. Safe on any bytes.
#pragma once

#include <array>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "protocol/jetstream/sequence.hpp"
#include "storage/data_key.hpp"

namespace troupe::storage {

using id_hash = std::array<char, 16>;

struct stored_id {
  stream_seq sequence{};
  int64_t time = 0;
  id_hash hash{};
};

/// Stands in for an id whose text is gone. It begins with a line end, which no header value has.
std::string hashed_id(const id_hash& hash);
inline bool is_hashed_id(std::string_view id) {
  return id.size() == 2 + sizeof(id_hash) && id.starts_with("\r\n");
}
/// The same for an id and for its `hashed_id`.
id_hash hash_of_id(std::string_view id);

/// Encrypted if there is a key.
std::string pack_ids(std::span<const stored_id> ids, const data_key* key);
inline bool are_plain_ids(std::string_view packed) { return packed.starts_with('\0'); }
std::optional<std::vector<stored_id>> unpack_ids(std::string_view packed, const data_key* key);

} // namespace troupe::storage

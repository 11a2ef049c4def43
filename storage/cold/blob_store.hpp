// The only way to a cold store: named objects, each written once and read in ranges.
//
// Errors name the object, the cause and its remedy. Their codes tell what a caller may conclude:
//   not_found       the store has answered that there is no such object
//   io_failed       the object is there, but shorter than the range, or archived
//   unauthorized    the store refuses the credentials
//   limit_exceeded  the store is full
//   unavailable     anything else. A put or a removal may have happened all the same
//
// Any thread that may wait, and several at once.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "protocol/result.hpp"

namespace troupe::storage {

struct blob_entry {
  std::string name; // without its folder
  uint64_t size = 0;
  bool is_folder = false;
  bool is_archived = false; // reads fail until an operator restores it
  bool operator==(const blob_entry&) const = default;
};

/// A bucket with versions keeps the bytes of a deleted object.
enum class blob_removal : uint8_t { gone, hidden };

class blob_store {
public:
  virtual ~blob_store() = default;

  /// Stores an object under a name that was never used. It becomes visible whole or not at all.
  /// Success means that the store has these very bytes, durably.
  virtual result<void> put(const std::string& name, std::string_view bytes) = 0;
  /// Returns exactly `size` bytes, which is not 0.
  virtual result<std::string> read(const std::string& name, uint64_t offset, size_t size) = 0;
  /// Deletes an object. One that is missing already is no error.
  virtual result<blob_removal> remove(const std::string& name) = 0;
  /// Returns all that lies directly in a folder, sorted by name. The top has the empty name, and a
  /// folder without objects is empty. A listing that was cut short is an error.
  virtual result<std::vector<blob_entry>> list(const std::string& folder) = 0;
  /// Makes the present calls and all later ones fail as soon as possible.
  virtual void cancel() {}
};

/// Returns whether each store takes this name: words of letters, digits and `-_.`, joined by `/`.
/// No word is empty or begins with a dot. Names come from peers and files, so stores check them.
bool is_blob_name(std::string_view name);
/// Returns the `malformed` of a name that is none.
result<void> check_blob_name(std::string_view name);

} // namespace troupe::storage

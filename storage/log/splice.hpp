// Puts large bodies between the bytes of a buffer for one write, without copying them.
#pragma once

#include <sys/uio.h>

#include <cstddef>
#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <vector>

namespace troupe::storage {

/// A smaller body is cheaper to copy.
inline constexpr size_t min_spliced_bytes = 2048;

struct spliced_body {
  size_t before = 0; // this byte of the buffer
  std::string_view body;
  std::shared_ptr<const std::string> owner{}; // null if the caller keeps the body
};

inline iovec piece_of(std::string_view bytes) {
  return {const_cast<char*>(bytes.data()), bytes.size()};
}

/// Returns the buffer and the bodies in their order. No piece is empty.
inline std::vector<iovec> spliced_pieces(std::string_view buffer,
                                         std::span<const spliced_body> splices) {
  std::vector<iovec> pieces;
  const auto add = [&pieces](std::string_view bytes) {
    if (!bytes.empty()) pieces.push_back(piece_of(bytes));
  };
  size_t from = 0;
  for (const spliced_body& one : splices) {
    add(buffer.substr(from, one.before - from));
    add(one.body);
    from = one.before;
  }
  add(buffer.substr(from));
  return pieces;
}

} // namespace troupe::storage

// Reads the entries of a compressed archive whose bytes come on request.
//
// Safe on any bytes. One thread.
#pragma once

#include <functional>
#include <string>
#include <string_view>
#include <utility>

#include "protocol/compress/s2.hpp"
#include "storage/backup/archive.hpp"

namespace troupe::storage {

/// Takes the first bytes of `packed` if the reader needs them. Empty: more has to come.
inline result<std::string_view> unpack_some(s2_reader& s2, std::string_view& packed) {
  while (true) {
    auto plain = s2.next();
    if (!plain || !plain->empty() || packed.empty()) return plain;
    const std::span<char> room = s2.room();
    const std::size_t taken = packed.copy(room.data(), room.size());
    s2.add(taken);
    packed.remove_prefix(taken);
  }
}

inline bool is_archive_end(const archive_entry& entry) {
  return entry.sequence == stream_seq{} && entry.subject.empty();
}

class packed_archive {
public:
  /// Empty: there are no more.
  using byte_source = std::function<result<std::string>()>;

  explicit packed_archive(byte_source more) : more_(std::move(more)) {}
  packed_archive(const packed_archive&) = delete;
  packed_archive& operator=(const packed_archive&) = delete;

  /// Its views live until the next call. Not after the entry that ends the archive.
  result<archive_entry> next() {
    while (true) {
      const auto found = entries_.next();
      if (!found) return found.error();
      if (*found) return **found;
      const auto plain = unpack_some(s2_, rest_);
      if (!plain) return plain.error();
      if (!plain->empty()) {
        entries_.add(*plain);
        continue;
      }
      auto bytes = more_();
      if (!bytes) return bytes.error();
      if (bytes->empty()) return error{errc::malformed, "the archive is cut off"};
      rest_ = chunk_ = std::move(*bytes);
    }
  }

private:
  byte_source more_;
  std::string chunk_;
  std::string_view rest_; // of chunk_
  s2_reader s2_;
  archive_reader entries_;
};

} // namespace troupe::storage

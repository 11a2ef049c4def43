// The entries of a stream's backup. Both formats of nats-server lie inside an S2 stream: version 2
// (2.15 and later) has one entry per message, version 1 is a tar of the stream's files.
//
// Pure. The reader is safe on any bytes, cut anywhere; errors are `malformed`.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "protocol/result.hpp"
#include "storage/message.hpp"

namespace troupe::storage {

inline constexpr std::string_view archive_magic = "NATSARC1";
inline constexpr size_t max_archive_entry_bytes = size_t{128} << 20;

/// A document or a file has the sequence 0 and its name as the subject. An entry without anything
/// ends the archive.
using archive_entry = message_view;

/// Version 2, behind `archive_magic`.
void append_archive_entry(std::string& out, const archive_entry& entry);

class archive_reader {
public:
  /// Takes decompressed bytes; the views of earlier entries end.
  void add(std::string_view bytes);
  /// Nothing: more bytes have to come. After an error or the last entry the archive is over.
  result<std::optional<archive_entry>> next();
  /// Known from the first entry on.
  bool is_tar() const { return version_ == 1; }

private:
  std::string_view rest() const { return std::string_view(buffer_).substr(taken_); }
  result<std::optional<archive_entry>> next_record();
  result<std::optional<archive_entry>> next_file();

  std::string buffer_; // one incomplete entry at most, and the latest bytes
  size_t taken_ = 0;
  int version_ = 0;
  std::string name_, next_name_; // of tar: the latest entry's, and the one that a PAX header gave
};

} // namespace troupe::storage

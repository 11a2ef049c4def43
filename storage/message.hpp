// A stored message, and the place where it lies.
//
// A place is a value that any thread may keep and read, also after the store has removed the
// message or is gone: it shares the block or file that holds the bytes.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>

#include "protocol/jetstream/sequence.hpp"
#include "protocol/result.hpp"
#include "storage/data_key.hpp"
#include "storage/files/file_system.hpp"

namespace troupe::storage {

struct message_view {
  stream_seq sequence{};
  int64_t time = 0; // nanoseconds since 1970
  std::string_view subject;
  std::string_view headers; // the whole block, or empty
  std::string_view body;
};

/// Bytes of records that are being appended, or were lately. Written by the store's thread, and
/// only behind what others have been told of.
struct block {
  explicit block(size_t bytes) : data(new char[bytes]), capacity(bytes) {}
  std::unique_ptr<char[]> data;
  size_t capacity;
  size_t used = 0;
};

/// Checks a record; with a key it is decrypted into `buffer`, which may hold it already.
result<message_view> read_message(std::string_view record, stream_seq sequence, const data_key* key,
                                  std::string& buffer);

class place {
public:
  place() = default;
  place(std::shared_ptr<const block> in, size_t offset, size_t size, stream_seq sequence,
        data_key_ptr key)
      : block_(std::move(in)), offset_(offset), size_(size), sequence_(sequence),
        key_(std::move(key)) {}
  place(std::shared_ptr<file> in, uint64_t offset, size_t size, stream_seq sequence,
        data_key_ptr key)
      : file_(std::move(in)), offset_(offset), size_(size), sequence_(sequence),
        key_(std::move(key)) {}

  stream_seq sequence() const { return sequence_; }
  /// True if reading takes no system call.
  bool in_memory() const { return block_ != nullptr; }

  /// Reads the message and checks its sum. The views point into `buffer` or into what the place
  /// shares: they live as long as both do. Errors:
  ///   unavailable  with no_wait: the disk has to be waited for; give the place to another thread
  ///   malformed    the bytes are damaged
  ///   io_failed    the disk does not give them
  result<message_view> read(std::string& buffer, wait_mode mode) const;

private:
  std::shared_ptr<const block> block_;
  std::shared_ptr<file> file_;
  uint64_t offset_ = 0;
  size_t size_ = 0;
  stream_seq sequence_{};
  data_key_ptr key_;
};

} // namespace troupe::storage

#include "storage/segment/compressed_segment.hpp"

#include <algorithm>
#include <cstring>
#include <utility>

#include "protocol/compress/crc32c.hpp"
#include "protocol/compress/s2_block.hpp"
#include "protocol/compress/snappy_block.hpp"
#include "protocol/invariant.hpp"
#include "storage/bytes.hpp"
#include "storage/segment/segment_format.hpp"

namespace troupe::storage {
namespace {

constexpr size_t max_stored_chunk = 2 * compressed_chunk_bytes;

size_t table_entry(size_t chunk) { return format::header_bytes + chunk * sizeof(uint32_t); }

std::string chunk_context(size_t chunk) { return "chunk " + std::to_string(chunk); }

class chunked_file final : public file {
public:
  chunked_file(std::shared_ptr<file> stored, uint64_t size, data_key_ptr key)
      : stored_(std::move(stored)), size_(size), key_(std::move(key)) {}

  result<size_t> read_at(char* to, size_t size, uint64_t offset, wait_mode mode) override {
    size = std::min<uint64_t>(size, size_ - std::min(size_, offset));
    std::string bytes, plain;
    size_t got = 0;
    while (got < size) {
      const size_t chunk = (offset + got) / compressed_chunk_bytes;
      if (auto done = fetch(chunk, bytes, mode); !done) {
        if (got > 0 && mode == wait_mode::no_wait) break;
        return done.error();
      }
      if (!expand_chunk(chunk, bytes, size_, key_.get(), plain))
        plain.assign(compressed_chunk_bytes, '\xff');
      got += plain.copy(to + got, size - got, (offset + got) % compressed_chunk_bytes);
    }
    return got;
  }
  result<void> write_at(std::span<const iovec>, uint64_t) override { return read_only(); }
  result<void> sync_data() override { return {}; }
  result<void> allocate(uint64_t, uint64_t) override { return read_only(); }
  result<void> truncate(uint64_t) override { return read_only(); }
  result<uint64_t> size() override { return size_; }

private:
  static error read_only() { return {errc::unavailable, "a compressed segment cannot be written"}; }

  /// Bytes behind the end of the file are zeros.
  result<void> read_stored(std::string& to, size_t size, uint64_t offset, wait_mode mode) {
    to.assign(size, '\0');
    const auto got = stored_->read_at(to.data(), size, offset, mode);
    if (!got) return got.error();
    if (*got == size) return {};
    const auto end = stored_->size();
    if (end && offset + size > *end) return {};
    return error{errc::unavailable, "would wait"};
  }

  result<void> fetch(size_t chunk, std::string& bytes, wait_mode mode) {
    if (auto done = read_stored(bytes, 8, table_entry(chunk), mode); !done) return done;
    const size_t begin = format::get<uint32_t>(bytes.data());
    const size_t end = format::get<uint32_t>(bytes.data() + 4);
    return read_stored(bytes, std::min(end - begin, max_stored_chunk), begin, mode);
  }

  std::shared_ptr<file> stored_;
  uint64_t size_;
  data_key_ptr key_;
};

} // namespace

std::string_view stored_chunk(std::string_view stored, size_t chunk) {
  if (table_entry(chunk + 2) > stored.size()) return {};
  const size_t begin = format::get<uint32_t>(&stored[table_entry(chunk)]);
  const size_t end = format::get<uint32_t>(&stored[table_entry(chunk + 1)]);
  return stored.substr(std::min(begin, stored.size()), std::min(end - begin, max_stored_chunk));
}

bool expand_chunk(size_t chunk, std::string& stored, uint64_t plain_bytes, const data_key* key,
                  std::string& plain) {
  if (stored.size() < sizeof(uint32_t)) return false;
  const auto sum = format::get<uint32_t>(&stored[stored.size() - sizeof(uint32_t)]);
  stored.resize(stored.size() - sizeof sum);
  if (sum != crc32c(stored) || (key != nullptr && !key->decrypt_all(stored, chunk_context(chunk))))
    return false;
  const size_t size =
      std::min<uint64_t>(compressed_chunk_bytes, plain_bytes - chunk * compressed_chunk_bytes);
  format::byte_reader in{stored};
  plain.resize(size + s2_block_slack);
  if (in.number() != size || !decode_s2_block(in.rest(), plain.data(), size)) return false;
  plain.resize(size);
  return true;
}

std::string expand_part(std::string_view stored, uint64_t plain_bytes, const data_key* key,
                        size_t offset, size_t size) {
  std::string part, plain;
  while (part.size() < size) {
    const size_t at = offset + part.size(), chunk = at / compressed_chunk_bytes;
    std::string bytes{stored_chunk(stored, chunk)};
    invariant(expand_chunk(chunk, bytes, plain_bytes, key, plain));
    part.append(plain, at % compressed_chunk_bytes, size - part.size());
  }
  return part;
}

std::string recompress_part(std::string_view stored, std::string_view plain, size_t offset,
                            size_t size, const data_key* key) {
  const size_t chunks = (plain.size() + compressed_chunk_bytes - 1) / compressed_chunk_bytes;
  const auto encoder = std::make_unique<snappy_block_encoder>();
  std::string out{stored.substr(0, format::header_bytes)};
  out.reserve(plain.size() + plain.size() / 16); // growing would copy it, into fresh pages
  out.resize(table_entry(chunks + 1));
  for (size_t chunk = 0; chunk < chunks; ++chunk) {
    const size_t from = chunk * compressed_chunk_bytes, at = out.size();
    format::put(&out[table_entry(chunk)], static_cast<uint32_t>(at));
    if (from + compressed_chunk_bytes <= offset || from >= offset + size) {
      out.append(stored_chunk(stored, chunk));
      continue;
    }
    out.resize(at + snappy_block_encoder::bound(compressed_chunk_bytes));
    out.resize(at + encoder->encode(plain.substr(from, compressed_chunk_bytes), &out[at]));
    if (key != nullptr) key->encrypt_from(out, at, chunk_context(chunk));
    format::put_fixed(out, crc32c(std::string_view{out}.substr(at)));
  }
  format::put(&out[table_entry(chunks)], static_cast<uint32_t>(out.size()));
  out.append(stored.substr(stored.size() - format::header_bytes));
  return out;
}

std::string compress_segment(std::string_view plain, const data_key* key) {
  return recompress_part(plain.substr(0, format::header_bytes), plain, 0, plain.size(), key);
}

std::shared_ptr<file> expanding_file(std::shared_ptr<file> stored, uint64_t plain_bytes,
                                     data_key_ptr key) {
  return std::make_shared<chunked_file>(std::move(stored), plain_bytes, std::move(key));
}

} // namespace troupe::storage

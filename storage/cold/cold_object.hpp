// Reads one cold object as the file of an expanded segment, through the node's cache.
//
// A get fetches the directory and 64 KiB. Ranges grow for a reader in order, and then up to four
// are fetched ahead of it, also from the next object. A range is verified before it is cached.
//
// A read never says that a message is missing or damaged: its errors are `unavailable`, which is
// also the miss of `no_wait`, and `io_failed` for an object that is missing, damaged or archived.
//
// Any thread.
#pragma once

#include <atomic>
#include <functional>
#include <memory>
#include <mutex>
#include <span>
#include <string>

#include "storage/cold/blob_store.hpp"
#include "storage/cold/object_format.hpp"
#include "storage/cold/range_cache.hpp"
#include "storage/files/file_system.hpp"

namespace troupe::storage {

/// How a stream reaches the cold store.
struct cold_access {
  std::shared_ptr<blob_store> store; // null if the node has none
  std::shared_ptr<range_cache> cache;
  /// Runs work on a thread that may wait, or drops it. Never waits. Empty: nothing is read ahead.
  std::function<void(std::function<void()>)> run_ahead{};
  /// Hears on any thread that an object is missing, damaged or archived, and when that has ended.
  std::function<void(const cold_row&, const result<void>&)> on_condition{};
  size_t least_range_bytes = 64 << 10, max_range_bytes = 8 << 20;
};

class cold_object final : public file, public std::enable_shared_from_this<cold_object> {
public:
  /// The row is sound.
  cold_object(cold_row row, std::shared_ptr<const cold_access> access);
  ~cold_object() override;

  const cold_row& row() const { return row_; }
  const data_key* key() const { return key_.get(); }
  /// Names the object that a reader in order needs after this one.
  void lead_to(std::weak_ptr<cold_object> next);

  /// Compares the row with the object's entry in a listing, which is null if that lacks it.
  void check_listing(const blob_entry* listed);

  /// Returns the directory, whose bytes begin with the index.
  result<cold_range_ptr> directory(wait_mode mode);
  bool has_directory() const { return access_->cache->covering({number_, 0}).has_value(); }
  /// Takes the directory from the bytes of the whole object. It stays while the result lives.
  result<cold_range_ptr> hold_directory(std::string_view object);

  result<size_t> read_at(char* to, size_t size, uint64_t offset, wait_mode mode) override;
  result<uint64_t> size() override { return uint64_t{row_.plain_bytes}; }
  result<void> write_at(std::span<const iovec>, uint64_t) override { return read_only(); }
  result<void> sync_data() override { return {}; }
  result<void> allocate(uint64_t, uint64_t) override { return read_only(); }
  result<void> truncate(uint64_t) override { return read_only(); }

private:
  /// Unit 0 is the directory, and unit 1 stays free, so that no chunk seems to follow it.
  static constexpr size_t first_chunk_unit = 2;

  static error read_only() { return {errc::unavailable, "a cold segment cannot be written"}; }
  void report(const result<void>& how);
  result<cold_range_ptr> as_directory(std::string bytes);
  result<std::shared_ptr<const chunk_table>> table();
  /// Returns the range with the chunk. A new one reaches to `last` if it can.
  result<cold_range_ptr> range_with(size_t chunk, size_t last, wait_mode mode);
  /// With `is_ahead` it takes a range of the largest size if there is room, and none otherwise.
  result<cold_range_ptr> fetch_range(size_t chunk, size_t last, bool is_ahead);
  /// Gets the bytes and has them checked, and reports the outcome.
  result<cold_range_ptr> get(uint64_t offset, size_t size,
                             const std::function<result<cold_range_ptr>(std::string)>& check);
  /// Fetches the first range from the chunk on that is missing, if that is within so many bytes.
  void read_ahead(size_t chunk, size_t within);

  const cold_row row_;
  const std::shared_ptr<const cold_access> access_;
  const data_key_ptr key_;
  const uint64_t number_;
  std::atomic<bool> is_bad_{false}, is_badly_listed_{false};
  std::atomic<uint64_t> bad_offset_{0}; // of the last read that has found it bad
  std::mutex mutex_;                    // for the members below
  std::weak_ptr<cold_object> next_;
  std::weak_ptr<const cold_range> directory_;
  std::weak_ptr<const chunk_table> table_; // each cached range shares it
};

} // namespace troupe::storage

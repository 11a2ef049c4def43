// Finds a number by the hash of a message id. The index has one table with linear probing, and
// splits it into 256 for many ids. Those grow and shrink one by one, so a call moves at most a
// 256th of the entries, or the few of the first table.
//
// Any client can compute the hash of an id. An entry is therefore placed by a second hash with a
// secret key, and no choice of ids crowds one table or one run of slots.
//
// Pure, but for that key, on which no result depends. About 15 bytes for each entry.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <vector>

#include "protocol/auth/keyed_hash.hpp"
#include "storage/ids/stored_id.hpp"

namespace troupe::jetstream {

class id_index {
public:
  /// Returns the first number under `hash` that `is_match` accepts. The index keeps only a part of
  /// each hash, so it may also offer numbers of other ids.
  template <class F>
  std::optional<std::uint32_t> find(const storage::id_hash& hash, F is_match) const {
    if (size_ == 0) return std::nullopt;
    const std::uint32_t tag = tag_of(hash);
    const table& in = tables_[number_of(tag)];
    if (in.size == 0) return std::nullopt;
    for (std::uint32_t at = in.home(tag); in.slots[at].tag != 0; at = in.after(at))
      if (in.slots[at].tag == tag && is_match(in.slots[at].value)) return in.slots[at].value;
    return std::nullopt;
  }
  /// No other entry may have this number.
  void insert(const storage::id_hash& hash, std::uint32_t value);
  /// Removes the entry, if there is one.
  void erase(const storage::id_hash& hash, std::uint32_t value);
  /// The slots of all tables, used or not.
  std::size_t capacity() const { return capacity_; }
  std::size_t table_count() const { return tables_.size(); }

private:
  static constexpr std::size_t max_tables = 256, max_unsplit_size = 256;

  struct slot {
    std::uint32_t tag = 0; // 0: the slot is free
    std::uint32_t value = 0;
  };
  /// At most three quarters of its slots are used, so each probe ends.
  struct table {
    std::uint32_t home(std::uint32_t tag) const {
      return static_cast<std::uint32_t>((std::uint64_t{tag} * capacity) >> 32);
    }
    std::uint32_t after(std::uint32_t at) const { return at + 1 == capacity ? 0 : at + 1; }
    void put(slot entry);
    void vacate(std::uint32_t hole);

    std::unique_ptr<slot[]> slots;
    std::uint32_t capacity = 0, size = 0;
  };

  std::uint32_t tag_of(const storage::id_hash& hash) const;
  /// The low bits of a tag choose its table, and the high ones its slot.
  std::size_t number_of(std::uint32_t tag) const { return tag >> 1 & (tables_.size() - 1); }
  void put(slot entry);
  void split();
  void resize(std::size_t number, std::uint64_t entries);

  std::vector<table> tables_; // none while the index is empty
  keyed_hash keyed_;
  std::size_t size_ = 0, capacity_ = 0;
};

} // namespace troupe::jetstream

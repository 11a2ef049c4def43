#include "storage/cold/cold_object.hpp"

#include <algorithm>
#include <format>
#include <utility>

#include "storage/segment/compressed_segment.hpp"

namespace troupe::storage {
namespace {

constexpr size_t range_growth = 8, ranges_ahead = 4;

std::atomic<uint64_t> last_object_number{0};

error cold_miss() { return {errc::unavailable, "would wait"}; }

/// Returns the end of the chunks from `first` on that have about so many bytes. A small rest before
/// `limit` comes along, which saves a request.
size_t end_for_bytes(const chunk_table& table, size_t first, size_t bytes, size_t limit) {
  if (table.offset(limit) - table.offset(first) <= bytes + bytes / 8) return limit;
  size_t end = first + 1;
  while (end < limit && table.offset(end + 1) - table.offset(first) <= bytes)
    ++end;
  return end;
}

} // namespace

cold_object::cold_object(cold_row row, std::shared_ptr<const cold_access> access)
    : row_(std::move(row)), access_(std::move(access)),
      key_(row_.secret.empty() ? nullptr
                               : std::make_shared<data_key>(row_.secret, cipher_kind::chacha)),
      number_(++last_object_number) {}

cold_object::~cold_object() {
  access_->cache->forget(number_);
  if (is_bad_) report({});
}

void cold_object::report(const result<void>& how) {
  const bool was_bad = is_bad_.exchange(!how);
  if (access_->on_condition && (was_bad || !how)) access_->on_condition(row_, how);
}

void cold_object::check_listing(const blob_entry* listed) {
  if (listed != nullptr && !listed->is_archived && listed->size == row_.size) {
    if (is_badly_listed_.exchange(false)) report({});
    return;
  }
  is_badly_listed_ = true;
  report(error{errc::io_failed, listed == nullptr     ? "it is missing"
                                : listed->is_archived ? "it is archived"
                                                      : "it has another size"});
}

void cold_object::lead_to(std::weak_ptr<cold_object> next) {
  const std::lock_guard lock(mutex_);
  next_ = std::move(next);
}

result<cold_range_ptr>
cold_object::get(uint64_t offset, size_t size,
                 const std::function<result<cold_range_ptr>(std::string)>& check) {
  result<std::string> bytes =
      error{errc::unavailable, "this node has no cold store; add jetstream.cold_storage"};
  if (access_->store) bytes = access_->store->read(row_.name, offset, size);
  auto range = bytes ? check(std::move(*bytes)) : bytes.error();
  if (range) {
    // Another range of the object may be the damaged one.
    if (is_badly_listed_.exchange(false) || (offset <= bad_offset_ && bad_offset_ < offset + size))
      report({});
    return range;
  }
  const error& why = range.error();
  const bool is_lasting = why.code == errc::not_found || why.code == errc::io_failed;
  if (is_lasting) bad_offset_ = offset;
  if (is_lasting) report(error{errc::io_failed, why.context});
  return error{is_lasting ? errc::io_failed : errc::unavailable,
               std::format("the cold object {} with the sequences {} to {}: {}", row_.name,
                           value(row_.first), value(row_.end) - 1, why.context)};
}

result<cold_range_ptr> cold_object::as_directory(std::string bytes) {
  auto checked = chunk_table::of(row_, bytes);
  if (!checked) return checked.error();
  const auto shared = std::make_shared<const chunk_table>(std::move(*checked));
  const auto range = std::make_shared<const cold_range>(0, 1, std::move(bytes), shared);
  const std::lock_guard lock(mutex_);
  table_ = shared;
  directory_ = range;
  return range;
}

result<cold_range_ptr> cold_object::hold_directory(std::string_view object) {
  return as_directory(std::string{object.substr(row_.index_offset, cold_directory_bytes(row_))});
}

result<cold_range_ptr> cold_object::directory(wait_mode mode) {
  range_cache& cache = *access_->cache;
  if (mode != wait_mode::prefetch)
    if (cold_range_ptr cached = cache.take({number_, 0}).range) return cached;
  if (const std::lock_guard lock(mutex_); cold_range_ptr held = directory_.lock()) return held;
  if (mode == wait_mode::no_wait) return cold_miss();
  const size_t size = cold_directory_bytes(row_);
  return cache.fetch(
      {number_, 0}, [size](const auto&) { return range_cache::plan{1, size}; },
      [&](size_t) {
        return get(row_.index_offset, size, std::bind_front(&cold_object::as_directory, this));
      });
}

result<std::shared_ptr<const chunk_table>> cold_object::table() {
  if (const std::lock_guard lock(mutex_); auto known = table_.lock()) return known;
  const auto fetched = directory(wait_mode::prefetch);
  if (!fetched) return fetched.error();
  return (*fetched)->table;
}

result<cold_range_ptr> cold_object::fetch_range(size_t chunk, size_t last, bool is_ahead) {
  const auto known = table();
  if (!known) return known.error();
  const chunk_table& chunks = **known;
  const size_t least = access_->least_range_bytes, max = access_->max_range_bytes;
  bool is_of_pass = false;
  const auto choose =
      [&](const range_cache::surroundings& near) -> std::optional<range_cache::plan> {
    // Half of the room stays for the readers that wait.
    if (is_ahead && near.room / 2 < max) return std::nullopt;
    const size_t wanted = is_ahead ? max : std::min(range_growth * near.bytes_before, max);
    const size_t bytes = std::max(least, std::min(wanted, near.room / 4));
    const size_t limit = std::min(chunks.chunks(), near.limit - first_chunk_unit);
    const size_t end =
        std::max(std::min(last + 1, limit), end_for_bytes(chunks, chunk, bytes, limit));
    is_of_pass = is_ahead || wanted > range_growth * least;
    return range_cache::plan{first_chunk_unit + end, chunks.offset(end) - chunks.offset(chunk)};
  };
  const auto load = [&](size_t end_unit) {
    const size_t end = end_unit - first_chunk_unit;
    return get(chunks.offset(chunk), chunks.offset(end) - chunks.offset(chunk),
               [&](std::string bytes) -> result<cold_range_ptr> {
                 if (!chunks.has(chunk, end, bytes)) return error{errc::io_failed, "it is damaged"};
                 return std::make_shared<const cold_range>(first_chunk_unit + chunk, end_unit,
                                                           std::move(bytes), *known, is_of_pass);
               });
  };
  return access_->cache->fetch({number_, first_chunk_unit + chunk}, choose, load);
}

void cold_object::read_ahead(size_t chunk, size_t within) {
  while (const auto known = access_->cache->covering({number_, first_chunk_unit + chunk})) {
    if (known->bytes >= within) return;
    within -= known->bytes;
    chunk = known->end - first_chunk_unit;
  }
  if (chunk < cold_chunks(row_)) {
    // Another thread may have taken this range during the wait for the directory.
    const bool is_taken = table() && access_->cache->covering({number_, first_chunk_unit + chunk});
    if (is_taken) read_ahead(chunk, within);
    else static_cast<void>(fetch_range(chunk, chunk, true)); // the reader will meet a failure
    return;
  }
  std::unique_lock lock(mutex_);
  const std::shared_ptr<cold_object> next = next_.lock();
  lock.unlock();
  if (next) next->read_ahead(0, within);
}

result<cold_range_ptr> cold_object::range_with(size_t chunk, size_t last, wait_mode mode) {
  if (mode == wait_mode::prefetch) return fetch_range(chunk, last, false);
  const range_cache::key at{number_, first_chunk_unit + chunk};
  auto [range, is_first] = access_->cache->take(at);
  if (!range && mode == wait_mode::no_wait) return cold_miss();
  if (!range) {
    auto fetched = fetch_range(chunk, last, false);
    if (!fetched) return fetched;
    range = std::move(*fetched);
    is_first = access_->cache->take(at).is_first;
  }
  if (!is_first || !range->is_of_pass || !access_->run_ahead) return range;
  for (size_t n = 0; n < ranges_ahead; ++n)
    access_->run_ahead([self = shared_from_this(), from = range->end - first_chunk_unit] {
      self->read_ahead(from, ranges_ahead * self->access_->max_range_bytes);
    });
  // Those ranges cover the next object. Prefetch the directory of the object after it.
  access_->run_ahead([self = shared_from_this()] {
    const auto behind = [](cold_object& one) {
      const std::lock_guard lock(one.mutex_);
      return one.next_.lock();
    };
    const auto next = behind(*self);
    if (!next || !next->access_->cache->covering({next->number_, first_chunk_unit})) return;
    if (const auto after = behind(*next)) static_cast<void>(after->table());
  });
  return range;
}

result<size_t> cold_object::read_at(char* to, size_t size, uint64_t offset, wait_mode mode) {
  size = std::min<uint64_t>(size, row_.plain_bytes - std::min<uint64_t>(row_.plain_bytes, offset));
  const size_t last = (offset + size - 1) / compressed_chunk_bytes;
  std::string stored, plain;
  size_t got = 0;
  for (cold_range_ptr range; got < size;) {
    const size_t chunk = (offset + got) / compressed_chunk_bytes;
    if (!range || first_chunk_unit + chunk >= range->end) {
      auto next = range_with(chunk, last, mode);
      if (!next && got > 0 && mode == wait_mode::no_wait) break;
      if (!next) return next.error();
      range = std::move(*next);
    }
    const chunk_table& chunks = *range->table;
    stored.assign(range->bytes,
                  chunks.offset(chunk) - chunks.offset(range->first - first_chunk_unit),
                  chunks.offset(chunk + 1) - chunks.offset(chunk));
    if (!expand_chunk(chunk, stored, row_.plain_bytes, key(), plain))
      return error{errc::io_failed, "the cold object " + row_.name + " is damaged"};
    got += plain.copy(to + got, size - got, (offset + got) % compressed_chunk_bytes);
  }
  return got;
}

} // namespace troupe::storage

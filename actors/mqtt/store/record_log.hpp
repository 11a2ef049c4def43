// The records of a session store in their stream. Pure, as the stream's store is.
#pragma once

#include <cstdint>
#include <string_view>
#include <utility>

#include "actors/mqtt/store/store_records.hpp"
#include "storage/stream_store.hpp"

namespace troupe::mqtt {

class record_log {
public:
  explicit record_log(storage::stream_store& store) : store_(store) {}

  const storage::stream_store& store() const { return store_; }
  stream_seq last() const { return store_.totals().last; }
  void set_time(int64_t unix_ns) { time_ = unix_ns; }

  /// Begins the next record; `append` or `replace` ends it.
  template <class T>
  field_writer& encode(const T& record) {
    writer_.clear();
    writer_(version_of_record<T>, record);
    return writer_;
  }
  std::string_view encoded() const { return writer_.view(); }

  stream_seq append(record_kind kind) {
    const char letter = static_cast<char>(kind);
    const stream_seq seq = store_.append({&letter, 1}, {}, writer_.view(), time_);
    if (writer_.view().size() > kept_buffer_bytes) writer_.release();
    has_appended_ = has_changed_ = true;
    return seq;
  }
  void replace(stream_seq& current, record_kind kind) {
    remove(std::exchange(current, append(kind)), kind);
  }
  /// Does nothing if there is no such record.
  void remove(stream_seq seq, record_kind kind) {
    const char letter = static_cast<char>(kind);
    if (seq != stream_seq{} && store_.remove(seq, {&letter, 1})) has_changed_ = true;
  }

  // Each is true once.
  bool take_appended() { return std::exchange(has_appended_, false); }
  bool take_changed() { return std::exchange(has_changed_, false); }

private:
  static constexpr size_t kept_buffer_bytes = size_t{256} * 1024;

  storage::stream_store& store_;
  field_writer writer_;
  int64_t time_ = 0;
  bool has_appended_ = false, has_changed_ = false;
};

/// False: `bytes` are no such record. `in` goes on behind it.
template <class T>
bool read_record(field_reader& in, T& out) {
  uint8_t version = 0;
  in(version, out);
  return in.is_ok() && version == version_of_record<T>;
}

} // namespace troupe::mqtt

#include "storage/segment/segment_walk.hpp"

#include "storage/bytes.hpp"

namespace troupe::storage {
namespace {

/// The bytes of the damaged records at the front, if their sizes lead to an intact one.
std::optional<size_t> damaged_run_in(std::string_view records) {
  for (size_t at = 0; const auto claim = format::claim_of(records.substr(at));) {
    at += claim->size;
    if (format::decode_record(records.substr(at))) return at;
  }
  return std::nullopt;
}

} // namespace

bool segment_walk::take(item kind, size_t size) {
  what = kind;
  offset = at_;
  bytes = all_.substr(at_, size);
  at_ += bytes.size();
  return true;
}

bool segment_walk::next() {
  claimed.reset();
  if (!frame || what == item::frame_end) {
    if (at_ >= all_.size()) return false;
    frame = format::decode_frame(all_.substr(at_), salt_);
    if (!frame)
      return !format::all_zero(all_.substr(at_))
             && take(item::damage, format::find_frame(all_, at_ + 1, salt_) - at_);
    at_ += format::frame_bytes;
    frame_end_ = at_ + frame->body_bytes;
  }
  if (at_ == frame_end_) return take(item::frame_end, 0);
  const std::string_view rest = all_.substr(at_, frame_end_ - at_);
  if (const auto found = format::decode_record(rest)) {
    record = *found;
    return take(item::record, record.size);
  }
  const auto claim = format::claim_of(rest);
  if (claim && (claim->size == rest.size() || format::decode_record(rest.substr(claim->size)))) {
    claimed = claim->sequence;
    return take(item::damage, claim->size);
  }
  if (const auto run = damaged_run_in(rest)) return take(item::damage, *run);
  frame_end_ = at_ + rest.size(); // the file may end within the frame
  return take(item::damage, rest.size());
}

} // namespace troupe::storage

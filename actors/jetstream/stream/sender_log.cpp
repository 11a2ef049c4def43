#include "actors/jetstream/stream/sender_log.hpp"

#include <algorithm>
#include <string>
#include <utility>

#include "protocol/codec/field_codec.hpp"

namespace troupe::jetstream {
namespace {

/// A free slot keeps a smaller record, which the sender's later ones outdate.
constexpr std::size_t cleared_slot_bytes = 256;

} // namespace

bool sender_log::load(const storage::stream_metadata& stored, sender_table& into, nanos now) {
  std::multimap<std::uint64_t, std::pair<slot, sender_record>> by_taken;
  for (const storage::metadata_text& one : stored.texts(storage::metadata_kind::sender)) {
    ++slots_;
    auto record = decode_fields<sender_record>(one.text);
    const slot place{one.entry, record ? record->taken : 0, one.text.size()};
    if (record && record->at >= nanos{})
      by_taken.insert({place.taken, {place, std::move(*record)}});
    else free_.push_back(place);
  }
  for (auto& [taken, found] : by_taken) {
    auto& [place, record] = found;
    sender_slots& of = senders_[record.sender];
    of.floor = std::max(of.floor, record.floor);
    while (!of.used.empty() && of.used.front().taken < of.floor)
      free_.splice(free_.end(), of.used, of.used.begin());
    of.used.push_back(place);
    into.load(std::move(record), now);
  }
  return !by_taken.empty();
}

void sender_log::free_oldest(sender_slots& of) {
  slot& oldest = of.used.front();
  if (oldest.bytes >= cleared_slot_bytes) oldest.entry.set_text(log_, {});
  of.floor = std::max(of.floor, oldest.taken + 1);
  free_.splice(free_.begin(), of.used, of.used.begin());
}

void sender_log::save(const sender_table& table, std::uint64_t sender, nanos now) {
  sender_slots& of = senders_[sender];
  sender_record record = table.record(sender, of.used.empty() ? 0 : of.used.back().taken, now);
  while (!of.used.empty()
         && (of.used.front().taken < record.floor || (free_.empty() && slots_ >= most_slots)))
    free_oldest(of);
  record.floor = std::max(record.floor, of.floor);
  const std::string bytes = encode_fields(record, receipt_level);
  if (free_.empty())
    free_.push_back(
        {storage::metadata_writer(storage::metadata_kind::sender, std::to_string(++slots_))});
  free_.front().entry.set_text(log_, bytes);
  of.used.splice(of.used.end(), free_, free_.begin());
  of.used.back().taken = record.taken;
  of.used.back().bytes = bytes.size();
}

void sender_log::forget(std::uint64_t sender) {
  const auto gone = senders_.extract(sender);
  while (gone && !gone.mapped().used.empty())
    free_oldest(gone.mapped());
  // Any free slot may have an old record of that sender, which none outdates now.
  for (slot& one : free_)
    if (std::exchange(one.bytes, 0) != 0) one.entry.set_text(log_, {});
}

} // namespace troupe::jetstream

#include "actors/jetstream/consumer/redrive_receipts.hpp"

#include "protocol/jetstream/value_text.hpp"
#include "protocol/nuid.hpp"

namespace troupe::jetstream {

void redrive_receipts::load(const storage::stream_metadata& stored) {
  for (storage::metadata_marks& one : stored.marks(storage::metadata_kind::redriven)) {
    const std::size_t n = parse_sequence_text(one.entry.key());
    if (!one.marks.empty() && entries_.emplace(n, entry{one.entry}).second) {
      for (const storage::metadata_mark& m : one.marks)
        note(static_cast<letter_id>(m.value), {m.key, n});
    } else if (log_ != nullptr) {
      one.entry.remove(*log_);
    }
  }
}

const std::string& redrive_receipts::epoch() {
  if (epoch_.empty()) epoch_ = nuid().next();
  return epoch_;
}

bool redrive_receipts::note(letter_id letter, place at) {
  if (contains(letter) || !by_age_.emplace(at, letter).second) return false;
  places_.emplace(letter, at);
  const entry fresh{
      storage::metadata_writer(storage::metadata_kind::redriven, std::to_string(at.second))};
  ++entries_.try_emplace(at.second, fresh).first->second.receipts;
  return true;
}

void redrive_receipts::add(stream_seq job, std::span<const job_death> deaths) {
  for (std::size_t n = 0; n < deaths.size(); ++n) {
    if (!note(deaths[n].letter, {job, n}) || log_ == nullptr) continue;
    entries_.at(n).logged.put(*log_, {job, static_cast<std::int64_t>(deaths[n].letter)});
  }
  while (places_.size() > most)
    drop(by_age_.begin()->second);
}

void redrive_receipts::drop(letter_id letter) {
  const auto gone = places_.extract(letter);
  if (!gone) return;
  epoch_.clear();
  by_age_.erase(gone.mapped());
  const auto in = entries_.find(gone.mapped().second);
  if (log_ != nullptr) in->second.logged.erase(*log_, gone.mapped().first);
  if (--in->second.receipts > 0) return;
  if (log_ != nullptr) in->second.logged.remove(*log_);
  entries_.erase(in);
}

} // namespace troupe::jetstream

#include "actors/jetstream/consumer/redrive_receipts.hpp"

#include "protocol/jetstream/value_text.hpp"
#include "protocol/nuid.hpp"

namespace troupe::jetstream {

void redrive_receipts::load(std::span<const storage::stored_consumer> stored) {
  for (const storage::stored_consumer& one : stored) {
    if (!one.name.starts_with(entry_prefix)) continue;
    const std::size_t n = parse_sequence_text(one.name.substr(entry_prefix.size()));
    if (!one.state.pending.empty() && entries_.emplace(n, entry{one.number}).second) {
      for (const storage::pending_message& m : one.state.pending)
        note(static_cast<letter_id>(m.time), {m.stream, n});
    } else if (log_ != nullptr) {
      log_->remove(one.number);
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
  ++entries_[at.second].receipts;
  return true;
}

void redrive_receipts::add(stream_seq job, std::span<const job_death> deaths) {
  for (std::size_t n = 0; n < deaths.size(); ++n) {
    if (!note(deaths[n].letter, {job, n}) || log_ == nullptr) continue;
    storage::consumer_number& number = entries_[n].number;
    if (number == storage::consumer_number{})
      number = log_->create(std::string(entry_prefix) + std::to_string(n), "", 0);
    log_->delivered(number, job, storage::consumer_seq{1},
                    static_cast<std::int64_t>(deaths[n].letter), 1);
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
  if (log_ != nullptr) log_->acked(in->second.number, gone.mapped().first);
  if (--in->second.receipts > 0) return;
  if (log_ != nullptr) log_->remove(in->second.number);
  entries_.erase(in);
}

} // namespace troupe::jetstream

// The dead letters whose jobs a stream has stored again, until `troupe redrive` has removed those
// letters. A repeated request then stores nothing, however late it comes.
//
// A receipt is a mark in `stream_metadata`, at the sequence of its job. So the log
// forgets it if a power cut has cost the job. Pure. Owned by the stream's reactor.
#pragma once

#include <cstddef>
#include <map>
#include <span>
#include <string>
#include <unordered_map>
#include <utility>

#include "protocol/jetstream/redrive_requests.hpp"
#include "storage/consumer_log.hpp"

namespace troupe::jetstream {

class redrive_receipts {
public:
  /// A command that is killed may leave a batch of them for good. Beyond this, the oldest go.
  static constexpr std::size_t most = 64 * letters_per_batch;

  /// `log` may be nullptr.
  explicit redrive_receipts(storage::consumer_log* log) : log_(log) {}
  void load(const storage::stream_metadata& stored);

  /// Changes whenever receipts are dropped, and differs for each owner of the stream.
  const std::string& epoch();
  bool contains(letter_id letter) const { return places_.contains(letter); }
  void add(stream_seq job, std::span<const job_death> deaths);
  void drop(letter_id letter);

private:
  using place = std::pair<stream_seq, std::size_t>; // the job, and n
  struct entry {
    storage::metadata_writer logged;
    std::size_t receipts = 0;
  };

  /// False if it is known.
  bool note(letter_id letter, place at);

  storage::consumer_log* log_;
  std::unordered_map<letter_id, place> places_;
  std::map<place, letter_id> by_age_;
  std::map<std::size_t, entry> entries_;
  std::string epoch_; // empty: nobody has been told
};

} // namespace troupe::jetstream

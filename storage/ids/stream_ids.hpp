// Keeps the message ids of a store durable until their window has passed.
//
// An id first lies in a segment: in its message, or else in a record of ids. So it shares the sync
// of its publish. The job that deletes or replaces a segment first saves its ids in `id_files`.
//
// Owned by its store. Only open() waits for the disk; without it nothing is written.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "storage/ids/id_files.hpp"
#include "storage/ids/id_ledger.hpp"
#include "storage/segment/stream_recovery.hpp"

namespace troupe::storage {

class stream_ids {
public:
  /// Takes the ids from `since` on out of the files and the report, and notes damage there. The
  /// ids of the messages in the segments have to follow, by note().
  result<void> open(const stream_files& files, int64_t since, stream_seq last,
                    recovery_report& report);
  /// The files have lost ids. True until a job replaces them.
  bool has_losses() const { return has_losses_; }
  /// Goes on with the ids that the stream had before its files were opened again.
  void inherit(stream_ids& earlier, stream_seq last);

  /// Of a message that was appended. False: it is known.
  bool note(const stored_id& id);
  bool note(std::string_view id, stream_seq sequence, int64_t time) {
    return note({sequence, time, hash_of_id(id)});
  }
  /// The same for an id that no message of this store carries.
  bool keep(const stored_id& id);
  bool keep(std::string_view id, stream_seq sequence, int64_t time) {
    return keep({sequence, time, hash_of_id(id)});
  }
  /// Only this call lets ids leave the disk, so an opening by a wrong clock deletes none.
  void forget_through(stream_seq last) { ledger_.forget_through(last); }
  void free_forgotten(size_t max_pages) { ledger_.free_forgotten(max_pages); }
  stream_seq last_saved() const { return last_saved_; }
  const id_ledger& ledger() const { return ledger_; }
  /// Gives up the ids of a store that takes no further job, so that another thread can free them.
  id_ledger take_ledger() { return std::exchange(ledger_, {}); }

  // For the writer.

  void on_erase(stream_seq sequence);
  /// The ids for the records of the next job.
  std::vector<stored_id> take_unrecorded() { return std::exchange(unrecorded_, {}); }
  /// For a job after which the segments may lack the ids before `end`.
  std::optional<id_save> plan_save(stream_seq end);
  /// Once a save is planned, for good.
  bool has_files() const { return has_files_; }
  const std::shared_ptr<id_files>& files() const { return files_; }

private:
  id_ledger ledger_;
  std::shared_ptr<id_files> files_;
  std::vector<stored_id> unrecorded_;
  stream_seq unsaved_ = format::max_sequence; // the files have all ids before it
  stream_seq last_saved_{};                   // 0: the files are empty
  bool has_files_ = false, has_losses_ = false, replaces_all_ = false;
};

} // namespace troupe::storage

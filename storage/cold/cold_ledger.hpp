// The cold state of a store that its index lacks: the objects without a row, and what the next job
// has to write. It rewrites the log once that has four times the size of its first record.
//
// No I/O. Owned by its store.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "storage/cold/cold_log.hpp"
#include "storage/index/message_index.hpp"

namespace troupe::storage {

class cold_ledger {
public:
  explicit cold_ledger(std::shared_ptr<const stream_files> files) : files_(std::move(files)) {}

  /// Takes over what a start has found, but for the rows.
  void open(cold_content& content);

  /// Returns the number of the last record, counting one that is staged; 0 without any.
  uint64_t record_number() const { return number_ + (staged_.empty() ? 0 : 1); }
  uint64_t last_row() const { return last_row_; }
  const std::map<std::string, cold_order>& orders() const { return orders_; }

  const cold_progress& progress() const { return progress_; }
  /// Returns the number of a record that the file is known to have.
  uint64_t durable_number() const { return durable_number_; }
  /// Returns all that is staged as one record; see cold_state.hpp. O(rows + orders).
  cold_record state(const message_index& index) const;

  /// Notes the entry that has the changes since the last call.
  void on_mark(raft::log_index entry) {
    if (std::exchange(has_unmarked_changes_, false)) progress_.mark = entry;
  }
  /// Notes a change that the index has got.
  void stage(cold_change change);
  /// Notes an object whose row has gone, unless it has an order already. A start comes to the same
  /// result from the stream's first sequence and the replacing rows, so this needs no record.
  void note_unused(const std::string& name) { orders_.try_emplace(name, name, cold_stage::unused); }

  /// Has the log rewritten after the next job, since it has bytes of an erased message.
  void rewrite_soon() { rewrite_at_ = 0; }

  /// Returns the work for a job, which then has to sync; nothing if there is none.
  std::optional<cold_writes> take_writes(uint64_t job, const message_index& index);
  /// The job has removed cold segments from the front.
  void note_removing(uint64_t job) { last_job_ = job; }
  /// Gives the segments of all jobs up to this one their list files, and plans a due rewrite.
  void committed(uint64_t job, const message_index& index);

private:
  struct unwritten_list {
    uint64_t job = 0, row = 0, salt = 0;
  };

  std::shared_ptr<const stream_files> files_;
  std::map<std::string, cold_order> orders_;
  uint64_t number_ = 0, durable_number_ = 0, last_row_ = 0;
  cold_progress progress_;
  bool has_unmarked_changes_ = false;
  std::vector<cold_change> staged_;
  cold_writes next_;
  std::vector<unwritten_list> unwritten_;
  uint64_t file_bytes_ = 0, rewrite_at_ = 0;
  uint64_t last_job_ = 0; // that changes what the log has to say
};

} // namespace troupe::storage

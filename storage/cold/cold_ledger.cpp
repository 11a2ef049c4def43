#include "storage/cold/cold_ledger.hpp"

#include <algorithm>

#include "storage/cold/cold_object.hpp"
#include "storage/cold/cold_segments.hpp"

namespace troupe::storage {
namespace {

uint64_t rewrite_size_for(uint64_t snapshot_bytes) {
  constexpr uint64_t least_bytes = 16 * 1024;
  return std::max(least_bytes, 4 * snapshot_bytes);
}

} // namespace

void cold_ledger::open(cold_content& content) {
  orders_ = std::move(content.orders);
  number_ = durable_number_ = content.number;
  progress_ = content.progress;
  last_row_ = content.last_row;
  file_bytes_ = content.file_bytes;
  rewrite_at_ =
      content.has_plain_records && files_->key ? 0 : rewrite_size_for(content.first_record_bytes);
}

void cold_ledger::stage(cold_change change) {
  if (auto* const stored = std::get_if<cold_stored>(&change)) {
    const cold_row& row = stored->row;
    orders_.erase(row.name);
    if (row.number > last_row_) progress_.row_sum += row.salt;
    last_row_ = std::max(last_row_, row.number);
    next_.lists.emplace_back(files_->list_path(row.salt), std::exchange(stored->list, {}));
    unwritten_.push_back({UINT64_MAX, row.number, row.salt});
  } else if (auto* const removal = std::get_if<cold_removed>(&change)) {
    removal->subjects.clear();
  } else if (const cold_order& order = std::get<cold_order>(change);
             order.stage == cold_stage::deleted) {
    orders_.erase(order.name);
  } else {
    orders_[order.name] = order;
  }
  has_unmarked_changes_ = true;
  staged_.push_back(std::move(change));
}

std::optional<cold_writes> cold_ledger::take_writes(uint64_t job, const message_index& index) {
  if (staged_.empty() && !next_.new_log) return std::nullopt;
  next_.offset = file_bytes_;
  if (!staged_.empty())
    next_.record = (file_bytes_ == 0 ? cold_log_header() : "")
                   + encode_cold_record({++number_, index.cold_end(), last_row_,
                                         std::exchange(staged_, {}), progress_},
                                        files_->key.get());
  file_bytes_ += next_.record.size();
  last_job_ = job;
  for (unwritten_list& list : unwritten_)
    list.job = std::min(list.job, job);
  return std::exchange(next_, {});
}

void cold_ledger::committed(uint64_t job, const message_index& index) {
  std::erase_if(unwritten_, [&](const unwritten_list& list) {
    if (list.job > job) return false;
    if (segment* const in = index.cold_segment(list.row); in != nullptr && in->salt == list.salt) {
      in->pages = in->pages->on_disk(*files_);
      in->has_summary = true;
    }
    return true;
  });
  if (job >= last_job_) durable_number_ = number_;
  // A start cannot drop a part of the first record, so all that it says has to be durable.
  if (number_ == 0 || file_bytes_ < rewrite_at_ || job < last_job_ || !staged_.empty()) return;
  if (const segment& in = *index.segments.front();
      in.cold && in.file && in.cold->object->row().end <= index.marks.live)
    return;
  next_.new_log = cold_log_header() + encode_cold_record(state(index), files_->key.get());
  file_bytes_ = next_.new_log->size();
  rewrite_at_ = rewrite_size_for(file_bytes_);
}

cold_record cold_ledger::state(const message_index& index) const {
  cold_record all{number_, index.cold_end(), last_row_, {}, progress_};
  for (auto at = index.segments.begin(); (*at)->cold; ++at) {
    const cold_row& row = (*at)->cold->object->row();
    if (!(*at)->file) continue;
    if (row.end > index.marks.live)
      all.changes.emplace_back(cold_stored{row, removals_so_far(**at), {}});
    else if (!orders_.contains(row.name))
      all.changes.emplace_back(cold_order{row.name, cold_stage::unused});
  }
  for (const auto& [name, order] : orders_)
    all.changes.emplace_back(order);
  return all;
}

} // namespace troupe::storage

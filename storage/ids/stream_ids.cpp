#include "storage/ids/stream_ids.hpp"

#include <algorithm>

namespace troupe::storage {

result<void> stream_ids::open(const stream_files& files, int64_t since, stream_seq last,
                              recovery_report& report) {
  files_ = std::make_shared<id_files>(files);
  const auto loaded = files_->load(report.has_id_files);
  if (!loaded) return loaded.error();
  for (const std::string& path : loaded->damaged)
    report.notes.push_back(path
                           + ": damaged or missing; unless a peer has its ids, a message that was "
                             "removed within the duplicate window can be stored again");
  has_files_ = loaded->has_files;
  has_losses_ = !loaded->damaged.empty();
  replaces_all_ = has_losses_ || loaded->lacks_encryption;
  for (const stored_id& id : loaded->ids) {
    if (id.sequence > last) replaces_all_ = true; // damage has cut the stream short
    else last_saved_ = std::max(last_saved_, id.sequence);
    if (id.time >= since && id.sequence <= last) ledger_.add(id);
  }
  for (const stored_id& id : std::exchange(report.ids, {}))
    if (id.time >= since && id.sequence <= last) note(id);
  return {};
}

void stream_ids::inherit(stream_ids& earlier, stream_seq last) {
  if (earlier.has_losses_ || (files_ && !has_losses_)) return;
  std::swap(ledger_, earlier.ledger_);
  ledger_.forget_after(last);
  has_losses_ = false;
}

bool stream_ids::note(const stored_id& id) {
  if (!ledger_.add(id)) return false;
  unsaved_ = std::min(unsaved_, id.sequence);
  return true;
}

bool stream_ids::keep(const stored_id& id) {
  if (!note(id)) return false;
  if (files_) unrecorded_.push_back(id);
  return true;
}

void stream_ids::on_erase(stream_seq sequence) {
  if (!files_) return;
  for (const stored_id& id : ledger_.between(sequence, sequence + 1))
    unrecorded_.push_back(id);
}

std::optional<id_save> stream_ids::plan_save(stream_seq end) {
  if (!files_) return std::nullopt;
  id_save save{{}, ledger_.forgotten(), !has_files_, std::exchange(replaces_all_, false)};
  if (save.replaces_all) {
    unsaved_ = {};
    end = format::max_sequence;
    has_losses_ = false;
  }
  if (unsaved_ < end) save.ids = ledger_.share(std::exchange(unsaved_, end), end);
  const bool has_expired = last_saved_ != stream_seq{} && last_saved_ <= save.forgotten;
  if (save.ids.empty() && !has_expired && !save.replaces_all) return std::nullopt;
  if (has_expired) last_saved_ = {};
  if (!save.ids.empty()) last_saved_ = std::max(last_saved_, save.ids.back()->back().sequence);
  has_files_ = true;
  return save;
}

} // namespace troupe::storage

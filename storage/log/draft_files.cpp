#include "storage/log/draft_files.hpp"

#include <algorithm>
#include <utility>

namespace troupe::storage {
namespace {

/// Bounds their descriptors. A full log has a third as many.
constexpr size_t max_kept_drafts = 48;

} // namespace

result<std::string> read_thin_entry(const log_directory& directory, file* from,
                                    const thin_entry& thin) {
  const std::string path = directory.path_of(log_directory::draft_name(thin.salt));
  if (from == nullptr) return error{errc::malformed, path + " is missing"};
  auto frames = read_part(*from, thin.offset, thin.size);
  if (!frames) return frames.error();
  if (auto entry = join_entry(thin, std::move(*frames))) return std::move(*entry);
  return error{errc::malformed, path + " is damaged behind byte " + std::to_string(thin.offset)};
}

void draft_files::name(uint64_t salt, uint64_t part) {
  const std::lock_guard lock{mutex_};
  uint64_t& last = kept_[salt].last_part;
  last = std::max(last, part);
}

std::shared_ptr<file> draft_files::handle_of(uint64_t salt) const {
  const std::lock_guard lock{mutex_};
  const auto found = kept_.find(salt);
  return found == kept_.end() ? nullptr : found->second.handle;
}

void draft_files::close(const std::shared_ptr<open_draft>& one) {
  std::erase_if(open_, [&](const auto& open) { return open.second == one; });
}

void draft_files::give_up(growth& more) {
  more.is_written = false;
  more.thin.clear();
  close(more.of);
}

std::shared_ptr<draft_files::open_draft> draft_files::continued(const log_write& write,
                                                                const raft::log_entry& entry,
                                                                raft::term_number term_before,
                                                                bool is_sealed) {
  const raft::log_index index = entry.at.index;
  const auto range = std::ranges::find_if(write.drafts, [&](const drafted_entries& one) {
    return one.first <= index && index <= one.last;
  });
  std::shared_ptr<open_draft> open;
  if (auto node = open_.extract(write.group)) open = std::move(node.mapped());
  // A thin entry has the secret of its records, and plain records must not outlast a new key.
  if (range == write.drafts.end() || write.is_lazy || is_sealed != (range->file->key != nullptr))
    return nullptr;
  if (open && open->shared == range->file) {
    if (open->last != raft::log_position{index - 1, term_before}) return nullptr;
  } else if (index == range->first && !kept_.contains(range->file->salt)
             && kept_.size() < max_kept_drafts) {
    open = std::make_shared<open_draft>();
    open->shared = range->file;
    name(range->file->salt, 0);
  } else {
    return nullptr;
  }
  open->last = entry.at;
  return open_[write.group] = open;
}

void draft_files::split(const log_write& write, bool is_sealed, std::vector<growth>& grown) {
  if (write.drops_entries) open_.erase(write.group);
  raft::term_number before = write.term_before;
  for (const raft::log_entry& entry : write.entries) {
    const auto open = continued(write, entry, std::exchange(before, entry.at.term), is_sealed);
    if (!open) continue;
    auto more = std::ranges::find(grown, open, &growth::of);
    if (more == grown.end() && open->shared->reopen()) {
      grown.push_back({open, entry_splitter{*open->shared, open->outline}});
      more = std::prev(grown.end());
    }
    auto thin = more == grown.end() ? std::nullopt : more->splitter.add(entry);
    if (!thin) close(open);
    else if (!thin->empty())
      more->thin[&entry] = std::make_shared<const std::string>(std::move(*thin));
  }
  // A later part must not keep the file of an erased message.
  if (write.forgets_entries || write.drops_group) open_.erase(write.group);
}

result<void> draft_files::append(growth& more, uint64_t part) {
  open_draft& open = *more.of;
  name(open.shared->salt, part);
  if (more.splitter.bytes() == 0) return {};
  if (!open.handle) {
    auto created =
        directory_.files().create(directory_.path_of(log_directory::draft_name(open.shared->salt)));
    if (!created) return created.error();
    const std::lock_guard lock{mutex_};
    kept_.at(open.shared->salt).handle = open.handle = std::move(*created);
  }
  if (auto done = open.handle->write_at(more.splitter.pieces(), more.splitter.offset()); !done) {
    if (is_no_space(done)) (void)open.handle->truncate(open.outline.end); // the frame needs room
    return done;
  }
  open.outline = more.splitter.outline();
  return {};
}

result<void> draft_files::sync(std::vector<growth>& grown) {
  std::vector<growth*> due;
  std::vector<file*> handles;
  for (growth& more : grown) {
    if (!more.is_written || more.thin.empty()
        || more.splitter.bytes() < directory_.options().min_thin_bytes) {
      more.thin.clear();
      continue;
    }
    due.push_back(&more);
    if (draft_rules_in_force.syncs_before_log) handles.push_back(more.of->handle.get());
  }
  const std::vector<result<void>> results = directory_.files().sync_all(handles);
  for (size_t i = 0; i < results.size(); ++i) {
    if (is_no_space(results[i])) give_up(*due[i]);
    // Another failure may have spoiled a page that has confirmed messages.
    else if (!results[i]) return error{errc::io_failed, results[i].error().context};
  }
  std::erase_if(due, [](growth* more) { return !more->is_written || more->of->has_durable_name; });
  auto named = due.empty() ? result<void>{} : directory_.sync();
  if (!named && named.error().code == errc::io_failed) return named;
  for (growth* more : due) {
    more->of->has_durable_name = static_cast<bool>(named);
    if (!named) give_up(*more);
  }
  return {};
}

result<draft_files::written> draft_files::write(std::span<const log_write> writes, uint64_t part,
                                                bool is_sealed) {
  std::vector<growth> grown;
  for (const log_write& one : writes)
    if (!one.drafts.empty() || open_.contains(one.group)) split(one, is_sealed, grown);
  written out;
  if (grown.empty()) return out;
  for (growth& more : grown) {
    const auto done = append(more, part);
    if (!done && done.error().code == errc::io_failed) return done.error();
    more.is_written = true;
    if (done) out.bytes += more.splitter.bytes();
    else give_up(more); // also descriptors may be short
  }
  if (auto done = sync(grown); !done) return done.error();
  for (growth& more : grown) {
    const open_draft& open = *more.of;
    if (more.is_written && open.handle)
      open.shared->offer({directory_.path_of(log_directory::draft_name(open.shared->salt)),
                          open.handle, open.outline});
    out.thin.merge(more.thin);
  }
  return out;
}

result<void> draft_files::discard_below(uint64_t part) {
  std::vector<uint64_t> due;
  for (const auto& [salt, kept] : kept_)
    if (kept.last_part < part) due.push_back(salt);
  std::erase_if(open_, [&](const auto& open) {
    const std::shared_ptr<draft>& shared = open.second->shared;
    return shared.use_count() == 1 || kept_.at(shared->salt).last_part < part;
  });
  for (const uint64_t salt : due) {
    if (auto done = directory_.discard(log_directory::draft_name(salt)); !done) return done;
    // Closing a removed file frees its blocks, which must not happen under the lock.
    const std::shared_ptr<file> gone = handle_of(salt);
    const std::lock_guard lock{mutex_};
    kept_.erase(salt);
  }
  return {}; // a start removes what a crash has brought back
}

} // namespace troupe::storage

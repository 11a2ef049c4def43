#include "actors/jetstream/manager/store_watch.hpp"

#include <algorithm>
#include <chrono>
#include <exception>
#include <utility>

#include "actors/observe/logger.hpp"
#include "actors/observe/units.hpp"
#include "protocol/client/go_quote.hpp"
#include "storage/log/log_directory.hpp"
#include "storage/loss_report.hpp"

namespace troupe::jetstream {
namespace {

constexpr std::chrono::milliseconds refresh_patience{500};
constexpr const char* empty_start_file = "/started_empty";

std::string first_ranges_text(const std::vector<storage::sequence_range>& ranges) {
  constexpr std::size_t most = 5;
  std::string text;
  for (std::size_t i = 0; i < std::min(ranges.size(), most); ++i)
    text += (i == 0 ? "" : ", ") + storage::range_text(ranges[i]);
  return ranges.size() > most ? text + ", ..." : text;
}

void add_lost_ranges(std::vector<storage::sequence_range>& to,
                     const std::vector<storage::sequence_range>& more) {
  to.insert(to.end(), more.begin(), more.end());
  storage::join_ranges(to);
  to.resize(std::min(to.size(), storage::most_lost_ranges));
}

/// A stream's folder, or a link to one. Stray files hold no messages.
bool is_quarantined_stream(const storage::directory_entry& entry) {
  constexpr std::size_t id_digits = 16;
  const std::string id = entry.name.substr(0, entry.name.find('.'));
  return entry.is_directory
         || (id.size() == id_digits && id.find_first_not_of("0123456789abcdef") == id.npos);
}

} // namespace

store_watch::store_watch(std::shared_ptr<storage::file_system> disk,
                         const storage::store_directory& store)
    : disk_(std::move(disk)), quarantine_(store.path() + "/quarantine") {
  for (const storage::stream_meta& meta : store.streams())
    watched_[store.directory_of(meta.id)] = {meta.account, meta.name, {}};
  refresh();
}

std::function<void(storage::sequence_range)> store_watch::listener(const storage::stream_meta& meta,
                                                                   const std::string& directory) {
  return [self = shared_from_this(), directory,
          stream = watched_stream{meta.account, meta.name, {}}](storage::sequence_range range) {
    self->add_loss(directory, stream, range);
  };
}

void store_watch::add_loss(const std::string& directory, const watched_stream& stream,
                           storage::sequence_range range) {
  const std::lock_guard lock(mutex_);
  auto& ranges = found_.try_emplace(directory, stream).first->second.unreported;
  if (range.count > 0 && ranges.size() < storage::most_lost_ranges) ranges.push_back(range);
  schedule_refresh();
}

void store_watch::add_stored_twice(const storage::stream_meta& unserved,
                                   const std::string& directory) {
  const std::lock_guard lock(mutex_);
  found_twice_.push_back({unserved.account, unserved.name, directory});
  schedule_refresh();
}

result<void> store_watch::add_empty_start(const storage::stream_meta& meta,
                                          const std::string& directory) {
  const std::string path = directory + empty_start_file;
  if (auto ok = storage::replace_file(*disk_, path, {}); !ok) return ok;
  log::error("Stream '{} > {}' starts empty: its only replica was on this server, whose store has "
             "lost it. This is a problem in /statusz until you delete {}",
             meta.account, meta.name, go_quote(path));
  add_loss(directory, {meta.account, meta.name, {}}, {});
  return {};
}

void store_watch::on_quarantined() {
  const std::lock_guard lock(mutex_);
  schedule_refresh();
}

void store_watch::set_unimported(observe::unimported_streams streams) {
  const std::lock_guard lock(mutex_);
  unimported_ = std::move(streams);
  schedule_refresh();
}

std::shared_ptr<const observe::store_snapshot> store_watch::latest() const {
  const std::lock_guard lock(mutex_);
  return latest_;
}

std::shared_ptr<const observe::store_snapshot> store_watch::refreshed() {
  std::unique_lock lock(mutex_);
  if (!is_sound_) schedule_refresh();
  const auto is_done = [this, wanted = scheduled_] { return done_ >= wanted; };
  lock.unlock();
  yield_until(is_done);
  lock.lock();
  refresh_done_.wait_for(lock, refresh_patience, is_done);
  return latest_;
}

void store_watch::close() {
  lane_.stop();
  refresh();
}

/// Under the lock. Without a thread the next survey tries again.
void store_watch::schedule_refresh() {
  is_sound_ = false;
  if (scheduled_ > begun_) return;
  const auto on_failure = [this, number = scheduled_ + 1](const error&) {
    const std::lock_guard lock(mutex_);
    begun_ = done_ = number; // the next survey tries again
    refresh_done_.notify_all();
  };
  if (lane_.try_run({{}, [this] { refresh(); }, on_failure})) ++scheduled_;
}

void store_watch::refresh() {
  std::unique_lock lock(mutex_);
  const std::uint64_t number = begun_ = scheduled_;
  by_directory found = std::exchange(found_, {});
  stored_twice_.insert(stored_twice_.end(), found_twice_.begin(), found_twice_.end());
  found_twice_.clear();
  auto next = std::make_shared<observe::store_snapshot>();
  next->unimported = unimported_;
  lock.unlock();

  for (auto& [directory, stream] : found)
    add_lost_ranges(watched_.try_emplace(directory, stream).first->second.unreported,
                    stream.unreported);
  for (auto at = watched_.begin(); at != watched_.end();) {
    auto& [directory, stream] = *at;
    const bool has_losses = refresh_losses(directory, stream, next->losses);
    const bool has_damage =
        refresh_file({stream.account, stream.name, directory + "/consumers.log.damaged"},
                     stream.has_damaged_consumers, next->damaged_consumers);
    const bool was_empty = refresh_file({stream.account, stream.name, directory + empty_start_file},
                                        stream.has_started_empty, next->empty_starts);
    at = has_losses || has_damage || was_empty ? std::next(at) : watched_.erase(at);
  }
  refresh_quarantine();
  next->quarantined = quarantined_;
  next->damaged_log = damaged_log_;
  const auto is_missing = [this](const std::string& folder) {
    const auto entries = disk_->list(folder);
    return !entries && entries.error().code == errc::not_found;
  };
  const bool theirs_is_gone = next->unimported.any() && is_missing(next->unimported.folder);
  std::erase_if(stored_twice_, [&](const auto& one) { return is_missing(one.path); });
  next->stored_twice = stored_twice_;

  lock.lock();
  if (theirs_is_gone) next->unimported = unimported_ = {};
  is_sound_ = watched_.empty() && found_.empty() && quarantined_.empty() && !unimported_.any()
              && stored_twice_.empty() && found_twice_.empty() && damaged_log_.empty();
  latest_ = std::move(next);
  done_ = number;
  refresh_done_.notify_all();
}

bool store_watch::refresh_losses(const std::string& directory, watched_stream& stream,
                                 std::vector<observe::stream_loss>& losses) {
  observe::stream_loss loss;
  loss.report = storage::loss_report_path(directory);
  if (!stream.unreported.empty()) {
    const auto added = storage::report_losses(*disk_, directory, stream.unreported);
    if (added && !added->empty())
      log::error("Stream {} of account {} has lost {} to damage on the disk: {}. This is a problem "
                 "in /statusz until you delete {}",
                 go_quote(stream.name), go_quote(stream.account),
                 observe::format_count(storage::count_sequences(*added), "message"),
                 first_ranges_text(*added), go_quote(loss.report));
    // Without its folder the stream has been deleted.
    if (added || added.error().code == errc::not_found) stream.unreported.clear();
    else loss.write_error = added.error().context;
  }
  // An error other than a missing file clears nothing.
  auto report = storage::read_loss_report(*disk_, directory);
  const bool is_cleared = !report && report.error().code == errc::not_found;
  if (report) reported_[directory] = std::move(*report);
  if (is_cleared) reported_.erase(directory);
  const auto reported = reported_.find(directory);
  if (reported == reported_.end() && stream.unreported.empty()) return !is_cleared;

  std::vector<storage::sequence_range> all = stream.unreported;
  if (reported != reported_.end()) add_lost_ranges(all, reported->second);
  loss.account = stream.account;
  loss.stream = stream.name;
  loss.messages = storage::count_sequences(all);
  loss.sequences = first_ranges_text(all);
  losses.push_back(std::move(loss));
  return true;
}

bool store_watch::refresh_file(observe::stream_path file, bool& exists,
                               std::vector<observe::stream_path>& existing) {
  const auto opened = disk_->open(file.path);
  // An error other than a missing file changes nothing.
  const bool is_missing = !opened && opened.error().code == errc::not_found;
  if (opened || is_missing) exists = !is_missing;
  if (exists) existing.push_back(std::move(file));
  return !is_missing;
}

void store_watch::refresh_quarantine() {
  const auto entries = disk_->list(quarantine_);
  if (!entries && entries.error().code != errc::not_found) return;
  quarantined_.clear();
  damaged_log_.clear();
  if (!entries) return;
  for (const storage::directory_entry& entry : *entries)
    if (is_quarantined_stream(entry)) quarantined_.push_back(quarantine_ + '/' + entry.name);
    else if (entry.name.starts_with(storage::log_directory::quarantine_prefix))
      damaged_log_.push_back(quarantine_ + '/' + entry.name);
}

} // namespace troupe::jetstream

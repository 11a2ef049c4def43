#include "actors/raft/store_lineage.hpp"

#include <utility>

#include "actors/observe/incidents.hpp"
#include "actors/observe/logger.hpp"
#include "protocol/client/go_quote.hpp"
#include "protocol/codec/field_codec.hpp"
#include "storage/sealed_file.hpp"

namespace troupe::raft {
namespace {

constexpr std::string_view lineage_magic = "TRPper\r\n";
constexpr std::chrono::seconds lineage_save_interval{5};

lineage_record read_lineage(storage::file_system& disk, const std::string& path, bool is_member) {
  lineage_record empty;
  const auto bytes = storage::read_file(disk, path);
  if (!bytes && bytes.error().code == errc::not_found) {
    // A member's store without this file has told no mark, so it is older than any.
    if (is_member) empty.runs.emplace_back();
    return empty;
  }
  const auto content = bytes ? storage::decode_sealed_file(lineage_magic, *bytes, {}) : bytes;
  auto stored = content ? decode_fields<lineage_record>(*content) : std::nullopt;
  if (stored && stored->peers.size() <= most_peers) return std::move(*stored);
  log::warn("JetStream: \"{}\" cannot be read, and is written anew. Check the disk", path);
  return empty;
}

/// A replica that has lost its folder goes on with its votes and entries in the log.
std::set<group_id> groups_in_store(const storage::store_directory& store,
                                   const std::vector<group_id>& logged) {
  std::set<group_id> all{meta_group, store_lineage::stream_folders};
  all.insert(logged.begin(), logged.end());
  for (const storage::stream_meta& stream : store.streams())
    if (stream.group != 0) all.insert(group_id{stream.group});
  return all;
}

void record_old_store(std::string title, const std::string& detail) {
  observe::incident event;
  event.kind = observe::incident_kind::old_store;
  event.reason = std::move(title);
  event.detail = detail;
  observe::record_incident(std::move(event));
}

} // namespace

// A damaged log may have lost frames, and has put its groups in doubt already.
store_lineage::store_lineage(std::shared_ptr<storage::file_system> disk,
                             const storage::store_directory& store,
                             std::shared_ptr<const log_writer> log,
                             const std::vector<group_id>& logged, bool was_log_damaged)
    : disk_(std::move(disk)), path_(store.path() + "/peers"), log_(std::move(log)),
      core_(read_lineage(*disk_, path_, store.identity().domain != 0),
            {static_cast<std::uint64_t>(observe::wall_nanoseconds() / 1000),
             was_log_damaged ? UINT64_MAX : log_->frames()},
            groups_in_store(store, logged)) {
  if (was_log_damaged) passed_versions_.emplace(0, 0); // the catalog may have lost entries
  save();
}

void store_lineage::on_beat(const beat& from, const beat& own) {
  std::unique_lock lock(mutex_);
  const bool was_old = core_.is_old(), is_proven = core_.on_beat(from, own, log_->frames());
  if (!is_proven && core_.is_old() && !was_old)
    log::warn("JetStream: {} has seen this server with another disk, so its replicas are in doubt "
              "until they have caught up. If the present disk is the earlier one, streams with one "
              "replica lack all later changes",
              go_quote(from.facts.name.substr(0, 256)));
  if (!is_proven) return;
  lock.unlock();
  const std::string evidence =
      go_quote(from.facts.name.substr(0, 256)) + " has seen a later state of it";
  log::error("JetStream: this server was started on an old copy of its store: {}. Its replicas are "
             "in doubt until they have caught up. Streams with one replica lack all later changes",
             evidence);
  record_old_store("This server was started on an old copy of its store", evidence);
}

beat store_lineage::complete(beat own, std::chrono::nanoseconds now) {
  const std::lock_guard lock(mutex_);
  core_.fill(own, log_->frames());
  if (!is_saving_ && (core_.take_urgency() || now >= save_at_) && core_.has_changes()) {
    save_at_ = now + lineage_save_interval;
    const auto try_later = [this](const error&) {
      const std::lock_guard again(mutex_);
      is_saving_ = false;
    };
    is_saving_ = static_cast<bool>(lane_.try_run({{}, [this] { save(); }, try_later}));
  }
  return own;
}

void store_lineage::save() {
  std::unique_lock lock(mutex_);
  lineage_record record = core_.record();
  lock.unlock();
  const auto how = storage::replace_file(
      *disk_, path_, storage::encode_sealed_file(lineage_magic, encode_fields(record), {}));
  lock.lock();
  is_saving_ = false;
  if (how) core_.on_saved(std::move(record));
  else if (!has_failed_)
    log::warn("JetStream cannot store how far its peers are, and tries again: {}",
              how.error().context);
  has_failed_ = !how;
}

void store_lineage::close() {
  lane_.stop();
  {
    const std::lock_guard lock(mutex_);
    if (!core_.has_changes()) return;
  }
  save();
}

std::uint64_t store_lineage::run() const {
  const std::lock_guard lock(mutex_);
  return core_.run();
}

bool store_lineage::is_latest_run(std::uint64_t number) const {
  const std::lock_guard lock(mutex_);
  return core_.is_latest_run(number);
}

bool store_lineage::must_doubt(group_id group) const {
  const std::lock_guard lock(mutex_);
  return core_.must_doubt(group);
}

void store_lineage::settle(group_id group) {
  const std::lock_guard lock(mutex_);
  core_.settle(group);
}

void store_lineage::on_sole_voter(group_id group) {
  const std::lock_guard lock(mutex_);
  if (core_.is_unsettled(group)) sole_voters_.insert(group);
}

bool store_lineage::is_old_sole_voter(group_id group) const {
  const std::lock_guard lock(mutex_);
  return core_.is_old() && sole_voters_.contains(group);
}

void store_lineage::on_stored_catalog(std::uint64_t version, std::set<std::uint64_t> streams) {
  const std::lock_guard lock(mutex_);
  if (stored_version_) return;
  stored_version_ = version;
  stored_streams_ = std::move(streams);
}

void store_lineage::on_current_catalog(std::uint64_t first, std::uint64_t end) {
  const std::lock_guard lock(mutex_);
  if (!passed_versions_) passed_versions_.emplace(first, end);
}

bool store_lineage::has_catalog_passed(std::uint64_t stream, std::uint64_t version) const {
  const std::lock_guard lock(mutex_);
  if (!stored_version_ || (version <= *stored_version_ && !stored_streams_.contains(stream)))
    return false;
  return passed_versions_ && version >= passed_versions_->first
         && version < passed_versions_->second;
}

void store_lineage::on_fork(group_id group, const std::string& text) {
  record_old_store("A replica had another history than its group", text);
  const std::lock_guard lock(mutex_);
  forked_.insert(group);
  if (group == meta_group) passed_versions_.emplace(0, 0); // the versions are of another history
  sole_voters_.erase(group);
}

bool store_lineage::has_forked(group_id group) const {
  const std::lock_guard lock(mutex_);
  return forked_.contains(group);
}

void store_lineage::end_fork(group_id group) {
  const std::lock_guard lock(mutex_);
  forked_.erase(group);
}

} // namespace troupe::raft

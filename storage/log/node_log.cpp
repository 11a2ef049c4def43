#include "storage/log/node_log.hpp"

#include <algorithm>
#include <utility>

#include "protocol/raft/raft_message.hpp"
#include "storage/log/log_recovery.hpp"

namespace troupe::storage {
namespace {

constexpr std::chrono::seconds log_confirm_delay{1};
/// Bounds the time for which a step of retirement, or a read, holds up commits.
constexpr uint64_t most_copied_at_once = 8 << 20;
constexpr size_t most_entries_read = 4096;

result<void> unless_no_space(const result<void>& how) {
  return is_no_space(how) ? result<void>{} : how;
}

error bad_log_write(const log_write& write, const std::string& fault) {
  return {errc::malformed, "a write of the Raft group " + std::to_string(value(write.group)) + " "
                               + fault + "; please report this fault"};
}

result<void> check_log_writes(std::span<const log_write> writes) {
  uint64_t bytes = 0;
  for (const log_write& write : writes) {
    bytes += log_format::estimated_bytes(write);
    if (bytes > log_format::most_write_bytes) return bad_log_write(write, "exceeds 1 GiB");
    for (size_t i = 0; i < write.entries.size(); ++i)
      if (const auto index = write.entries[i].at.index;
          value(index) == 0 || index != write.entries[0].at.index + i)
        return bad_log_write(write, "has entries that are not consecutive");
  }
  return {};
}

/// Only for undamaged parts. A member in doubt is left out, since it may be replaying old changes.
/// So is a sole voter, which would elect itself: zeros may hide the frames in which its group grew.
log_format::members_by_group members_in_parts(const group_table& table) {
  log_format::members_by_group all;
  for (const auto& [group, logged] : table.groups()) {
    if (!logged.checkpoint || logged.checkpoint->is_in_doubt) continue;
    std::optional<raft::membership> newest = logged.checkpoint->members;
    const stored_group stored = table.load(group);
    for (const raft::log_entry& change : stored.member_changes)
      newest = change.body ? raft::decode_members(*change.body) : std::nullopt;
    if (newest && newest->voters.size() > 1) all[group] = *newest;
  }
  return all;
}

} // namespace

node_log::node_log(file_system& files, log_options options)
    : directory_(files, std::move(options)), chain_(directory_),
      retirement_(directory_.options().part_bytes, directory_.options().parts_kept) {}

result<std::unique_ptr<node_log>> node_log::open(file_system& files, log_options options) {
  std::unique_ptr<node_log> log{new node_log{files, std::move(options)}};
  auto found = recover_log(log->directory_);
  if (!found) return found.error();
  log->table_ = std::move(found->table);
  log->members_ = std::move(found->members);
  log->key_ = std::move(found->key);
  log->drafts_.resume(std::move(found->drafts));
  log->was_damaged_ = !found->damaged.empty() || log->directory_.has_marks();
  const auto done =
      log->was_damaged_ ? log->start_damaged(std::move(*found)) : log->start(std::move(*found));
  if (!done) return done.error();
  return log;
}

result<void> node_log::start(recovered_log found) {
  const bool is_new = found.unsynced_from == 0;
  if (is_new)
    if (auto done = directory_.write_members(members_); !done) return done;
  if (auto done = chain_.resume(std::move(found.parts), found.next_frame, found.unsynced_from);
      !done)
    return done;
  for (const uint64_t number : found.retired)
    if (auto done = directory_.discard(log_directory::part_name(number)); !done) return done;
  if (auto done = drafts_.discard_below(chain_.parts().front().number); !done) return done;
  if (auto done = directory_.update_key(key_); !done) return done;
  retirement_.on_forget(std::max(found.last_forget, key_.key ? found.last_plain : 0));
  retirement_.on_drop(found.last_drop);
  if (auto done = confirm(); !done) return done;
  if (is_new && !is_confirmed_)
    return error{errc::limit_exceeded, "no space left for " + directory_.options().directory};
  return {};
}

/// Retires all parts that it has found, which writes each checkpoint again.
result<void> node_log::start_damaged(recovered_log found) {
  directory_.notes.push_back("the log in " + directory_.options().directory
                             + " was damaged: all replicas of this node are in doubt until they "
                               "have caught up with their leaders");
  if (found.damaged.contains(log_directory::members_name)) {
    if (found.damaged.size() == 1) members_ = members_in_parts(table_);
    if (!members_.contains(raft::meta_group))
      directory_.notes.emplace_back(
          "this node has lost its list of members, and waits for a leader. If no other server can "
          "lead, see `troupe cluster rescue`");
  }
  if (auto done = directory_.mark(found.damaged); !done) return done;
  for (const char* name : {log_directory::members_name, log_directory::key_name})
    if (found.damaged.contains(name))
      if (auto done = directory_.discard(name); !done) return done;
  if (auto done = directory_.write_members(members_); !done) return done;
  if (auto done = directory_.update_key(key_); !done) return done;
  for (const raft::group_id group : groups())
    table_.doubt(group);
  table_.doubt(raft::meta_group);

  if (auto done = chain_.resume_behind(std::move(found.parts), found.next_frame); !done)
    return done;
  const uint64_t first_new = chain_.parts().back().number;
  // Also if no old part is left, a step has to write the checkpoints.
  retirement_.demand(first_new - 1);
  do {
    if (auto done = retire(); !done) return done;
  } while (chain_.parts().front().number < first_new);
  for (const uint64_t number : found.retired)
    if (auto done = directory_.discard(log_directory::part_name(number)); !done) return done;
  if (auto done = confirm(); !done) return done;
  return directory_.clear_marks();
}

std::vector<raft::group_id> node_log::groups() const {
  std::vector<raft::group_id> all;
  for (const auto& [group, logged] : table_.groups())
    if (!members_.contains(group)) all.push_back(group);
  for (const auto& [group, members] : members_)
    all.push_back(group);
  std::ranges::sort(all);
  return all;
}

stored_group node_log::load(raft::group_id group) const {
  stored_group stored = table_.load(group);
  if (const auto found = members_.find(group); found != members_.end())
    stored.newest_members = found->second;
  return stored;
}

node_log::entry_source node_log::source_of(const logged_entry& entry) const {
  return {entry.place, chain_.handle_of(entry.place.part),
          entry.draft != 0 ? drafts_.handle_of(entry.draft) : nullptr};
}

result<log_format::record> node_log::read_record(const entry_source& from) const {
  const record_place& place = from.place;
  const auto read_whole = [&]() -> result<log_format::record> {
    const auto bytes = read_part(*from.part, place.offset, place.bytes);
    if (!bytes) return bytes.error();
    auto one = log_format::decode_record(*bytes, key_.key.get());
    if (!one)
      return error{errc::malformed, directory_.path_of(log_directory::part_name(place.part))
                                        + " is damaged at byte " + std::to_string(place.offset)};
    if (one->kind != log_format::record_kind::thin_entry) return std::move(*one);
    auto entry = read_thin_entry(directory_, from.draft.get(),
                                 decode_thin_entry(*one->body).value_or(thin_entry{}));
    if (!entry) return entry.error();
    one->kind = log_format::record_kind::entry;
    one->body = std::make_shared<const std::string>(std::move(*entry));
    return std::move(*one);
  };
  auto one = read_whole();
  if (one) return one;
  const std::string& finding = one.error().context;
  directory_.report_damage(place.part, finding);
  return error{errc::io_failed, finding + ": check the disk, and restart the server to repair it"};
}

result<std::vector<raft::log_entry>> node_log::read(raft::group_id group, raft::log_index from,
                                                    size_t most_bytes) const {
  std::vector<entry_source> places;
  bool is_applied = false;
  {
    const std::lock_guard lock{mutex_};
    if (const auto found = table_.groups().find(group); found != table_.groups().end()) {
      const auto& entries = found->second.entries;
      is_applied = from <= found->second.applied().index;
      size_t bytes = 0;
      for (auto at = entries.find(from); at != entries.end(); ++at) {
        places.push_back(source_of(at->second));
        bytes += at->second.head.bytes;
        if (bytes >= most_bytes || places.size() == most_entries_read) break;
      }
    }
  }
  if (places.empty())
    return error{errc::not_found, "the log has no entry " + std::to_string(value(from))};
  std::vector<raft::log_entry> entries;
  for (const entry_source& source : places) {
    const auto one = read_record(source);
    if (one) entries.push_back(log_format::entry_of(*one));
    else if (!entries.empty()) break;
    // The group's own files have what an applied entry did, so a transfer can stand in for it.
    else return error{is_applied ? errc::not_found : errc::io_failed, one.error().context};
  }
  return entries;
}

result<void> node_log::noted(result<void> how) {
  if (!how && !is_no_space(how)) failure_ = how.error();
  return how;
}

result<void> node_log::commit(std::span<const log_write> writes) {
  if (failure_) return *failure_;
  auto done = noted(write(writes));
  if (!done) drafts_.close_all();
  if (const auto& volume = directory_.options().volume) volume->after_write();
  return done;
}

bool node_log::is_volume_short() const {
  const auto& volume = directory_.options().volume;
  return volume && volume->is_short();
}

result<uint64_t> node_log::append(log_format::frame_builder& frame, uint64_t oldest,
                                  bool may_be_lazy) {
  auto offset = chain_.append(frame, key_.id, oldest, may_be_lazy);
  if (offset) is_confirmed_ = frame.records().empty();
  return offset;
}

result<void> node_log::write(std::span<const log_write> writes) {
  if (auto done = check_log_writes(writes); !done) return done;
  if (newest_at_retirement_ != chain_.parts().back().number && !is_full())
    if (auto done = unless_no_space(retire()); !done) return done;
  const auto drafted = write_drafts(writes);
  if (!drafted) return drafted.error();
  chain_.add_drafted(drafted->bytes);
  log_format::frame_builder frame{key_.key.get()};
  std::vector<size_t> ends;
  for (const log_write& one : writes) {
    frame.add(one, drafted->thin);
    if (allows_drafts_ && !one.drafts.empty() && !one.drops_group)
      frame.add({log_format::record_kind::committed, one.group, value(one.committed.index),
                 value(one.committed.term)});
    ends.push_back(frame.records().size());
  }
  if (auto done = chain_.make_room(frame.frame_bytes(), frame_purpose::writes); !done) return done;
  if (auto done = write_members(writes); !done) return done;
  const auto offset = append(frame, chain_.parts().front().number,
                             std::ranges::all_of(writes, &log_write::is_lazy));
  if (!offset) return offset.error();
  quiet_since_.reset();
  is_idle_ = false;

  const uint64_t part = chain_.parts().back().number;
  for (const auto& [entry, thin] : drafted->thin)
    drafts_.name(decode_thin_entry(*thin).value_or(thin_entry{}).salt, part);
  const std::lock_guard lock{mutex_};
  for (size_t i = 0, next = 0; i < writes.size(); ++i) {
    for (; next < ends[i]; ++next)
      table_.apply(frame.records()[next], part, *offset);
    if (!table_.link(writes[i]))
      return bad_log_write(writes[i], "leaves entries that do not follow its checkpoint");
    if (writes[i].forgets_entries) retirement_.on_forget(part);
    if (writes[i].drops_group) retirement_.on_drop(part);
  }
  return {};
}

result<draft_files::written> node_log::write_drafts(std::span<const log_write> writes) {
  if (!allows_drafts_ && !is_full()
      && std::ranges::any_of(writes, [](const log_write& one) { return !one.drafts.empty(); })) {
    directory_.has_drafts = true;
    const auto done = directory_.write_members(members_);
    if (!done && done.error().code == errc::io_failed) return done.error();
    allows_drafts_ = static_cast<bool>(done);
  }
  if (allows_drafts_ && !is_full())
    return drafts_.write(writes, chain_.parts().back().number, key_.key != nullptr);
  drafts_.close_all();
  return draft_files::written{};
}

result<void> node_log::write_members(std::span<const log_write> writes) {
  std::optional<log_format::members_by_group> changed;
  bool only_drops = true;
  for (const log_write& one : writes) {
    if (!one.newest_members && !one.drops_group) continue;
    const auto& current = changed ? *changed : members_;
    const auto found = current.find(one.group);
    const bool is_known = found != current.end();
    if (one.drops_group ? !is_known
                        : is_known && found->second == one.newest_members && !has_stale_members_)
      continue;
    if (!changed) changed = members_;
    if (one.drops_group) changed->erase(one.group);
    else if (one.newest_members) (*changed)[one.group] = *one.newest_members;
    only_drops = only_drops && one.drops_group;
  }
  if (!changed) return {};
  auto done = directory_.write_members(*changed);
  has_stale_members_ = !done;
  // A drop must not wait for the space that it is about to free.
  if (only_drops) done = unless_no_space(done);
  if (done) members_ = std::move(*changed);
  return done;
}

result<void> node_log::sync() { return failure_ ? *failure_ : noted(chain_.sync()); }

result<void> node_log::confirm() {
  if (auto done = sync(); !done) return done;
  if (is_confirmed_) return {};
  log_format::frame_builder empty{nullptr};
  auto done = chain_.make_room(empty.frame_bytes(), frame_purpose::writes);
  if (done)
    if (const auto offset = append(empty, chain_.parts().front().number); !offset)
      done = offset.error();
  return noted(unless_no_space(done));
}

result<void> node_log::tick(std::chrono::nanoseconds now) {
  if (auto done = sync(); !done) return done;
  const log_options& options = directory_.options();
  auto done = noted(unless_no_space(upkeep(now)));
  if (is_full() && options.on_full) options.on_full();
  if (options.volume) options.volume->measure();
  return done;
}

result<void> node_log::upkeep(std::chrono::nanoseconds now) {
  if (!quiet_since_) quiet_since_ = now;
  const std::chrono::nanoseconds quiet_for = now - *quiet_since_;
  retirement_.on_tick(now);
  const bool turns_idle = quiet_for >= log_retirement::idle_delay && !std::exchange(is_idle_, true);
  if ((turns_idle || is_full() || is_volume_short()) && retirement_.is_wasteful(usage()))
    retirement_.demand(chain_.parts().back().number);
  if (retirement_.demanded() >= chain_.parts().front().number
      || newest_at_retirement_ != chain_.parts().back().number)
    if (auto done = unless_no_space(retire()); !done) return done;
  if (auto done = drafts_.discard_below(chain_.parts().front().number); !done) return done;
  if (is_full())
    if (auto done = unless_no_space(chain_.make_room(0, frame_purpose::writes)); !done) return done;
  if (quiet_for >= log_confirm_delay)
    if (auto done = confirm(); !done) return done;
  if (!has_stale_members_) return {};
  auto done = directory_.write_members(members_);
  has_stale_members_ = !done;
  return done;
}

std::vector<part_usage> node_log::usage() const {
  auto needed = table_.needed_bytes();
  std::vector<part_usage> parts;
  for (const log_part& part : chain_.parts())
    parts.push_back({part.number, part.weight(), needed[part.number]});
  return parts;
}

/// One step. The frame with the copies also states the new beginning of the log, so a crash leaves
/// either both or neither.
result<void> node_log::retire() {
  if (retirement_.demanded() >= chain_.parts().back().number)
    if (auto done = chain_.begin_part(); !done) return done;
  const std::vector<part_usage> parts = usage();
  const uint64_t oldest = retirement_.oldest_to_keep(
      parts, is_full() ? chain_.spare_bytes() / 8 : most_copied_at_once, is_volume_short());
  const bool has_unwritten_doubt = directory_.has_marks();
  if (oldest == parts.front().number && !has_unwritten_doubt) {
    newest_at_retirement_ = parts.back().number;
    return {};
  }
  if (is_full()) { // read nothing that cannot be written
    uint64_t bytes = 0;
    for (const part_usage& part : parts)
      bytes += part.number < oldest ? part.needed : 0;
    if (auto done = chain_.make_room(bytes, frame_purpose::retirement); !done) return done;
  }
  log_format::frame_builder frame{key_.key.get()};
  if (auto done = copy_needed(frame, oldest); !done) return done;
  if (auto done = chain_.make_room(frame.frame_bytes(), frame_purpose::retirement); !done)
    return done;
  const auto offset = append(frame, oldest);
  if (!offset) return offset.error();
  {
    const std::lock_guard lock{mutex_};
    for (const log_format::record& one : frame.records())
      table_.apply(one, chain_.parts().back().number, *offset);
    table_.drop_parts_below(oldest);
  }
  if (auto done = chain_.discard_below(oldest); !done) return done;
  return drafts_.discard_below(oldest);
}

result<void> node_log::copy_needed(log_format::frame_builder& frame, uint64_t below) const {
  for (const auto& [id, group] : table_.groups()) {
    if (group.vote && group.vote_place.part < below)
      frame.add(log_format::record_of(id, *group.vote));
    if (group.checkpoint && group.checkpoint_place.part < below)
      frame.add(log_format::record_of(id, *group.checkpoint));
    for (auto at = group.entries.upper_bound(group.applied().index); at != group.entries.end();
         ++at) {
      if (at->second.place.part >= below) continue;
      auto one = read_record(source_of(at->second));
      if (!one) return one.error();
      one->kind = log_format::record_kind::moved_entry;
      frame.add(std::move(*one));
    }
  }
  return {};
}

} // namespace troupe::storage

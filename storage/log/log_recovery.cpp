#include "storage/log/log_recovery.hpp"

#include <algorithm>
#include <optional>
#include <string_view>
#include <utility>

#include "storage/bytes.hpp"

namespace troupe::storage {
namespace {

/// The finding at an offset where a frame may begin.
enum class slot_state : uint8_t { frame, zeros, torn, flawed, cut_short };

/// The recovery table, for the slots behind the last valid head of the log. An earlier slot needs
/// no judgement: if it had a frame that was synced, the numbers of the frames have a gap.
struct recovery_case {
  slot_state state;
  bool is_damage;
  const char* finding;
};
constexpr recovery_case recovery_cases[] = {
    {slot_state::zeros, false, nullptr},
    {slot_state::torn, false, "cut off a write that was never finished or synced"},
    {slot_state::flawed, true, "the last frame is damaged"},
    {slot_state::cut_short, true, "the file was cut short"},
};

struct log_slot {
  slot_state state = slot_state::zeros;
  std::optional<log_format::frame_head> head{};
  std::vector<log_format::record> records{};
};

/// Walks through the slots of one part.
class part_scan {
public:
  part_scan(std::string bytes, std::optional<uint64_t> salt, const log_key& key)
      : bytes_(std::move(bytes)), salt_(salt), key_(key) {}

  uint64_t offset() const { return at_; }

  log_slot slot() const {
    const std::string_view rest = rest_at(at_);
    if (rest.size() < log_format::sector_bytes) return {slot_state::cut_short};
    const auto head = head_at(at_);
    if (!head) return {state_without_head(rest)};
    if (head->frame_bytes() > rest.size()) return {slot_state::cut_short, head};
    const std::string_view frame = rest.substr(0, head->frame_bytes());
    auto records =
        log_format::decode_frame(frame, *head, head->key_id == key_.id ? key_.key.get() : nullptr);
    if (records) return {slot_state::frame, head, std::move(*records)};
    return {log_format::is_unfinished(frame, *head) ? slot_state::torn : slot_state::flawed, head};
  }

  /// To the slot behind a frame, or else to the next valid head. False if there is none, or if the
  /// slot is torn and no later frame has seen it synced.
  bool advance(const log_slot& past) {
    const uint64_t past_at = at_;
    at_ += past.head ? past.head->frame_bytes() : log_format::sector_bytes;
    if (past.state == slot_state::frame) return true;
    while (at_ < bytes_.size() && !head_at(at_))
      at_ += log_format::sector_bytes;
    return at_ < bytes_.size() && (past.state != slot_state::torn || is_vouched_for(past_at));
  }

private:
  bool is_vouched_for(uint64_t offset) {
    for (uint64_t at = std::max(at_, voucher_at_); at < bytes_.size();
         at += log_format::sector_bytes)
      if (const auto head = head_at(at); head && at > offset + head->unsynced_bytes) {
        voucher_at_ = at;
        return true;
      }
    return false;
  }

  static slot_state state_without_head(std::string_view rest) {
    if (format::all_zero(rest)) return slot_state::zeros;
    const bool is_torn = format::all_zero(rest.substr(0, log_format::frame_head_bytes))
                         || format::all_zero(rest.substr(log_format::frame_head_bytes - 1));
    return is_torn ? slot_state::torn : slot_state::flawed;
  }

  std::string_view rest_at(uint64_t at) const {
    return std::string_view{bytes_}.substr(std::min<uint64_t>(at, bytes_.size()));
  }

  /// The salt keeps a message from posing as a frame.
  std::optional<log_format::frame_head> head_at(uint64_t at) const {
    const auto head = log_format::decode_frame_head(rest_at(at));
    return head && head->salt == salt_ ? head : std::nullopt;
  }

  std::string bytes_;
  std::optional<uint64_t> salt_;
  const log_key& key_;
  uint64_t at_ = log_format::sector_bytes;
  uint64_t voucher_at_ = 0; // of the last torn slot; no earlier head vouches for a later one
};

class log_recovery {
public:
  explicit log_recovery(log_directory& directory) : directory_(directory) {}

  result<recovered_log> run() {
    const auto numbers = directory_.open();
    if (!numbers) return numbers.error();
    if (auto done = read_small_files(!numbers->empty()); !done) return done.error();
    if (auto done = find_oldest(*numbers); !done) return done.error();
    uint64_t expected = oldest_part_;
    for (const uint64_t number : *numbers) {
      if (number < oldest_part_) {
        log_.retired.push_back(number);
        continue;
      }
      if (number != expected) {
        damage(expected, "the file is missing");
        is_gap_explained_ = true;
      }
      expected = number + 1;
      if (auto done = replay(number); !done) return done.error();
    }
    judge_end(expected);
    log_.table.link_all();
    if (auto done = check_drafts(); !done) return done.error();
    return std::move(log_);
  }

private:
  struct open_slot {
    uint64_t part;
    slot_state state;
  };

  void damage(const std::string& name, const std::string& finding) {
    if (log_.damaged.insert(name).second)
      directory_.notes.push_back(directory_.path_of(name) + ": " + finding);
  }
  void damage(uint64_t part, const std::string& finding) {
    damage(log_directory::part_name(part), finding);
  }

  result<void> read_small_files(bool has_parts) {
    if (auto members = directory_.read_members()) log_.members = std::move(*members);
    else if (const errc code = members.error().code; code == errc::malformed)
      damage(log_directory::members_name, "the file is damaged");
    else if (code != errc::not_found) return members.error();
    else if (has_parts) damage(log_directory::members_name, "the file is missing");

    if (auto key = directory_.read_key()) log_.key = std::move(*key);
    else if (key.error().code == errc::malformed)
      damage(log_directory::key_name, "the file is damaged");
    else if (key.error().code != errc::not_found) return key.error();
    return {};
  }

  /// Sets the part's salt; it stays 0 if the header is damaged.
  result<part_scan> scan(log_part& part) const {
    auto bytes = read_part(*part.handle, 0, std::min(part.allocated, log_format::most_part_bytes));
    if (!bytes) return bytes.error();
    std::optional<uint64_t> salt;
    if (const auto stated = log_format::decode_part_header(*bytes, part.number)) {
      salt = part.salt = *stated;
    } else if (stated.error().code != errc::malformed) {
      return error{stated.error().code, part.path + ": " + stated.error().context};
    } else if (bytes->size() > log_format::sector_bytes) {
      const auto first =
          log_format::decode_frame_head(std::string_view{*bytes}.substr(log_format::sector_bytes));
      if (first) salt = first->salt;
    }
    return part_scan{std::move(*bytes), salt, log_.key};
  }

  /// The last whole frame says where the log begins.
  result<void> find_oldest(const std::vector<uint64_t>& numbers) {
    for (auto number = numbers.rbegin(); number != numbers.rend() && !has_frames_; ++number) {
      auto part = directory_.open_part(*number);
      if (!part) return part.error();
      auto slots = scan(*part);
      if (!slots) return slots.error();
      for (bool goes_on = true; goes_on;) {
        const log_slot slot = slots->slot();
        if (slot.state == slot_state::frame && slot.head) {
          has_frames_ = true;
          oldest_part_ = std::min(slot.head->oldest_part, *number);
          log_.next_frame = slot.head->oldest_frame;
        }
        goes_on = slots->advance(slot);
      }
    }
    return {};
  }

  result<void> replay(uint64_t number) {
    auto part = directory_.open_part(number);
    if (!part) return part.error();
    auto slots = scan(*part);
    if (!slots) return slots.error();
    if (part->salt == 0) damage(number, "the header is damaged");
    part->first_frame = log_.next_frame;
    for (bool goes_on = true; goes_on;) {
      const log_slot slot = slots->slot();
      if (slot.head) on_head(number, *slot.head);
      if (slot.head && slot.state == slot_state::frame)
        on_frame(*part, slots->offset(), *slot.head, slot.records);
      else open_slots_.push_back({number, slot.state});
      goes_on = slots->advance(slot);
    }
    log_.parts.push_back(std::move(*part));
    return {};
  }

  /// The scan passes only heads before which all frames with lower numbers have to be whole.
  void on_head(uint64_t part, const log_format::frame_head& head) {
    last_written_ = part;
    if (!open_slots_.empty() && open_slots_.back().part == part) {
      damage(part, "a frame is damaged");
    } else if (head.number != log_.next_frame && !is_gap_explained_) {
      if (open_slots_.empty()) damage(part, "a frame is out of order");
      for (const open_slot& slot : open_slots_)
        damage(slot.part, "frames at its end are damaged or missing");
    }
    open_slots_.clear();
    is_gap_explained_ = false;
    log_.next_frame = head.number;
  }

  void on_frame(log_part& part, uint64_t offset, const log_format::frame_head& head,
                const std::vector<log_format::record>& records) {
    log_.next_frame = head.number + 1;
    log_.unsynced_from =
        offset - std::min<uint64_t>(head.unsynced_bytes, offset - log_format::sector_bytes);
    part.end = offset + head.frame_bytes();
    if (head.key_id != 0 && head.key_id != log_.key.id)
      return damage(part.number, "its key is lost");
    if (head.key_id == 0 && !records.empty()) log_.last_plain = part.number;
    for (const log_format::record& one : records) {
      log_.table.apply(one, part.number, offset);
      if (one.kind == log_format::record_kind::forget_entries) log_.last_forget = part.number;
      if (one.kind == log_format::record_kind::drop_group) log_.last_drop = part.number;
      if (one.kind >= log_format::record_kind::thin_entry) directory_.has_drafts = true;
      if (one.kind != log_format::record_kind::thin_entry) continue;
      const thin_entry thin = decode_thin_entry(*one.body).value_or(thin_entry{});
      log_.drafts[thin.salt].last_part = part.number;
      part.drafted += thin.size;
    }
  }

  result<std::string> read_whole(const logged_entry& entry) const {
    const record_place& place = entry.place;
    const auto part = std::ranges::find(log_.parts, place.part, &log_part::number);
    const auto bytes = read_part(*part->handle, place.offset, place.bytes);
    if (!bytes) return bytes.error();
    const auto one = log_format::decode_record(*bytes, log_.key.key.get());
    if (!one) return error{errc::io_failed, part->path + " has changed during the start"};
    return read_thin_entry(directory_, log_.drafts.at(entry.draft).handle.get(),
                           decode_thin_entry(*one->body).value_or(thin_entry{}));
  }

  /// A draft is synced before the log names it, so a flaw is never a torn write.
  result<void> check_drafts() {
    for (const uint64_t salt : directory_.found_drafts()) {
      kept_draft& kept = log_.drafts[salt];
      if (kept.last_part == 0) continue;
      auto opened = directory_.files().open(directory_.path_of(log_directory::draft_name(salt)));
      if (!opened) return opened.error();
      kept.handle = std::move(*opened);
    }
    std::vector<std::pair<raft::group_id, raft::log_index>> lost;
    for (const auto& [id, group] : log_.table.groups())
      for (auto at = group.entries.upper_bound(group.applied().index); at != group.entries.end();
           ++at) {
        if (at->second.draft == 0) continue;
        const auto entry = read_whole(at->second);
        if (entry) continue;
        if (entry.error().code != errc::malformed) return entry.error();
        damage(log_directory::draft_name(at->second.draft), "messages are damaged or missing");
        lost.emplace_back(id, at->first);
        break;
      }
    for (const auto& [id, first] : lost)
      log_.table.cut(id, first);
    return {};
  }

  void judge_end(uint64_t next_part) {
    for (const open_slot& slot : open_slots_) {
      const recovery_case& row =
          *std::ranges::find(recovery_cases, slot.state, &recovery_case::state);
      if (row.is_damage) damage(slot.part, row.finding);
      else if (row.finding != nullptr)
        directory_.notes.push_back(directory_.path_of(log_directory::part_name(slot.part)) + ": "
                                   + row.finding);
    }
    // The next part exists before a part is written to.
    if (last_written_ != 0 && last_written_ + 1 == next_part)
      damage(next_part, "the file is missing");
    if (!has_frames_ && (directory_.options().must_exist || !log_.members.empty()))
      damage(oldest_part_, "the log is missing or empty");
  }

  log_directory& directory_;
  recovered_log log_;
  uint64_t oldest_part_ = 1, last_written_ = 0;
  bool has_frames_ = false, is_gap_explained_ = false;
  std::vector<open_slot> open_slots_; // without a frame, since the last valid head
};

} // namespace

result<recovered_log> recover_log(log_directory& directory) {
  return log_recovery{directory}.run();
}

} // namespace troupe::storage

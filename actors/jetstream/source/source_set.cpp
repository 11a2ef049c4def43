#include "actors/jetstream/source/source_set.hpp"

#include <algorithm>
#include <sstream>
#include <utility>

#include "protocol/client/go_quote.hpp"
#include "protocol/headers.hpp"
#include "protocol/jetstream/value_text.hpp"

namespace troupe::jetstream {
namespace {

constexpr std::size_t scanned_at_once = 4096;
/// A source notices the gap that a dropped message leaves, and asks again.
constexpr std::size_t max_waiting_copy_bytes = 32 << 20;
/// A pass visits all sources and renews their subscriptions. With more sources than this, only so
/// many act in one pass, and a rest follows it.
constexpr std::size_t sources_per_pass = 128;
constexpr std::chrono::microseconds rest_per_source{4};
constexpr std::chrono::milliseconds checkpoint_delay{100};
/// Lines of a checkpoint that are no positions.
constexpr char start_time_mark = '@', identity_mark = '=', search_mark = '*';

} // namespace

void source_set::configure() {
  const stream_config& config = host_.stream.config();
  std::map<std::string, const stream_source*> wanted;
  if (config.mirror) wanted[""] = &*config.mirror;
  host_.sources_by_origin.clear();
  for (const stream_source& one : config.sources) {
    wanted[source_key(one)] = &one;
    ++host_.sources_by_origin[one.name];
  }
  const bool opens = !std::exchange(is_open_, true);
  if (wanted.empty() && sources_.empty()) return;
  std::set<const source_core*> ending;
  for (const auto& [key, source] : sources_)
    if (!wanted.contains(key)) ending.insert(&source);
  std::erase_if(by_inbox_, [&](const auto& one) { return ending.contains(one.second); });
  std::erase_if(unsaved_, [&](const source_core* one) { return ending.contains(one); });
  for (auto it = sources_.begin(); it != sources_.end();) {
    if (wanted.contains(it->first)) {
      (it++)->second.on_siblings_changed();
      continue;
    }
    it->second.end();
    unplaced_.erase(it->first);
    unknown_.erase(it->first);
    checkpointed_.erase(it->first);
    it = sources_.erase(it);
  }
  for (const auto& [key, one] : wanted) {
    const std::size_t before = sources_.size();
    sources_.try_emplace(sources_.end(), key, host_, *one, key.empty());
    if (sources_.size() == before || key.empty()) continue;
    unplaced_.insert(unplaced_.end(), key);
    if (is_recovering_) added_lines_ += std::string("\n") + search_mark + key;
    scan_from_ = {};
    scan_end_ = host_.stream.store().totals().last + 1;
  }
  if (const storage::store_state all = host_.stream.store().totals(); opens) {
    unknown_ = unplaced_;
    is_recovering_ = !unplaced_.empty();
    if (all.first > stream_seq{1}) start_time_ = all.last_time;
  } else if (!unplaced_.empty()) {
    checkpoint_at_ = 0; // without a line, a restart would start the new source by time
  }
  deadline_ = 0;
}

void source_set::load(const storage::metadata_text& checkpoint) {
  checkpoint_entry_ = checkpoint.entry;
  loaded_text_ = checkpoint.text;
  std::istringstream lines(checkpoint.text);
  std::string line;
  std::getline(lines, line);
  const stream_seq written_at{parse_sequence_text(line)};
  if (written_at >= scan_end_ && !sources_.contains("")) {
    unknown_.clear(); // a power cut has taken messages that it counts: rather copy some twice
    return;
  }
  scan_from_ = written_at + 1;
  loaded_until_ = written_at;
  while (std::getline(lines, line))
    load_line(line);
  // A restore may have given the stream a source that only its messages know.
  if (!unknown_.empty()
      && loaded_text_.find(std::string{'\n', start_time_mark}) == std::string::npos)
    scan_from_ = {};
}

void source_set::load_line(std::string_view line) {
  if (line.starts_with(search_mark)) {
    if (unknown_.erase(std::string(line.substr(1))) > 0) scan_from_ = {};
    return;
  }
  if (line.find(' ') != std::string_view::npos) return note_position(line, origin::checkpoint);
  if (line.starts_with(start_time_mark))
    start_time_ = static_cast<std::int64_t>(parse_sequence_text(line.substr(1)));
  if (const auto mirror = sources_.find("");
      mirror != sources_.end() && line.starts_with(identity_mark)) {
    saved_identity_ = line.substr(1);
    mirror->second.resume_at({{}, 0, saved_identity_});
  }
}

bool source_set::checkpoint(std::int64_t wall) {
  if (checkpoint_at_ == never) return false;
  const storage::stream_store& store = host_.stream.store();
  const auto is_kept = [&](const source_core* one) { return store.contains(one->newest_copy()); };
  if (host_.stream.clock().steady(wall) < checkpoint_at_ && std::ranges::all_of(unsaved_, is_kept))
    return false;
  checkpoint_at_ = never;
  unsaved_.clear();
  saved_until_ = store.totals().last;
  // Positions are not known yet: only the lines of added sources can join the old checkpoint.
  const bool is_partial = is_recovering_ && !unplaced_.empty();
  if (log_ == nullptr || (is_partial && added_lines_.empty())) return false;
  if (const auto mirror = sources_.find(""); mirror != sources_.end()) {
    const std::string& identity = mirror->second.position().identity;
    if (std::exchange(saved_identity_, identity) == identity) return false;
  }
  if (is_partial) loaded_text_ += std::exchange(added_lines_, {});
  const std::string text = is_partial ? loaded_text_ : checkpoint_text(saved_until_);
  checkpoint_entry_.set_text(*log_, text);
  return true;
}

void source_set::add_checkpoint_to(std::vector<storage::stored_consumer>& out) {
  if (log_ != nullptr || sources_.empty()) return;
  saved_until_ = host_.stream.store().totals().last;
  if (const auto mirror = sources_.find(""); mirror != sources_.end())
    saved_identity_ = mirror->second.position().identity;
  out.push_back(storage::make_metadata(storage::metadata_kind::sources,
                                       sources_.contains("") ? checkpoint_text(saved_until_)
                                                             : positions()));
}

std::string source_set::positions() const {
  if (sources_.empty() || sources_.contains("")) return {};
  if (is_recovering_ && !unplaced_.empty()) return loaded_text_ + added_lines_;
  return checkpoint_text(host_.stream.store().totals().last);
}

std::string source_set::checkpoint_text(stream_seq last) const {
  if (sources_.contains("")) return std::string("0\n") + identity_mark + saved_identity_;
  std::vector<source_position> known;
  for (const auto& [key, source] : sources_)
    if (!unplaced_.contains(key) && (source.start_time() == 0 || source.position().sequence > 0))
      known.push_back(source.position());
  std::string text = storage::write_source_checkpoint(last, known);
  for (const std::string& key : unplaced_)
    text += std::string("\n") + search_mark + key;
  if (known.size() + unplaced_.size() < sources_.size())
    text += std::string("\n") + start_time_mark + std::to_string(start_time_);
  return text;
}

void source_set::note_position(std::string_view header, origin from) {
  const std::optional<source_position> at = read_source_header(header);
  if (!at) return;
  for (auto key = unplaced_.lower_bound(at->key);
       key != unplaced_.end() && (*key == at->key || key->starts_with(at->key + " ")); ++key) {
    if (from == origin::older_message && checkpointed_.contains(*key)) continue;
    // An archive is a client's input: repeated lines must not each visit all sources.
    if (from == origin::checkpoint && !checkpointed_.insert(*key).second && *key != at->key) return;
    sources_.at(*key).resume_at(*at);
    unknown_.erase(*key);
  }
}

void source_set::finish_scan() {
  for (const std::string& key : std::exchange(unknown_, {})) {
    if (start_time_ <= 0) break;
    source_core& source = sources_.at(key);
    if (source.config().opt_start_seq > 0) continue;
    source.set_start_time(start_time_);
    host_.stream.warn("has no position in its source " + go_quote(source.config().name)
                      + ", and copies what that has stored since "
                      + to_text(api_time::at(start_time_)));
  }
  unplaced_.clear();
  checkpointed_.clear();
  is_recovering_ = false;
  deadline_ = checkpoint_at_ = 0;
}

request_step source_set::scan() {
  const storage::stream_store& store = host_.stream.store();
  for (std::size_t n = 0; n < scanned_at_once; ++n) {
    const storage::search_result next = store.next(any_tail, scan_from_, 1);
    if (next.what != storage::search_result::outcome::found || next.sequence >= scan_end_) {
      finish_scan();
      return {};
    }
    const auto message = store.read(next.sequence);
    if (!message && message.error().code != errc::malformed)
      return {request_step::outcome::needs_read, next.sequence};
    if (message)
      note_position(find_header(message->headers, stream_source_header).value_or(""),
                    next.sequence > loaded_until_ ? origin::newer_message : origin::older_message);
    scan_from_ = next.sequence + 1;
  }
  return {request_step::outcome::again};
}

void source_set::on_stream_deleted() {
  for (auto& [key, source] : sources_)
    source.end();
}

void source_set::on_message(std::string_view to, const published_message& m, std::int64_t wall,
                            held_answers& out) {
  if (backlog_.empty() && !dispatch(to, m, wall, out)) return;
  if (backlog_bytes_ > max_waiting_copy_bytes) return;
  backlog_.push_back({std::string(to), std::string(m.subject), std::string(m.reply),
                      std::string(m.headers), std::string(m.body)});
  backlog_bytes_ += backlog_.back().bytes();
}

request_step source_set::drain_backlog(std::int64_t wall, held_answers& out) {
  const storage::stream_store& store = host_.stream.store();
  for (step_budget budget; !backlog_.empty(); backlog_.pop_front()) {
    if (!budget) return {request_step::outcome::again};
    const waiting_copy& m = backlog_.front();
    const std::uint64_t waits = store.page_waits();
    const auto missing = dispatch(m.to, {m.subject, m.reply, m.headers, m.body}, wall, out);
    const bool is_dropped = backlog_reads_.is_hopeless(missing, host_.stream.clock().steady(wall),
                                                       store.page_waits() > waits);
    if (missing && !is_dropped) return {request_step::outcome::needs_read, *missing};
    budget.spend(1 + m.bytes() / 1024);
    backlog_bytes_ -= m.bytes();
  }
  return {};
}

std::optional<stream_seq> source_set::dispatch(std::string_view to, const published_message& m,
                                               std::int64_t wall, held_answers& out) {
  const std::int64_t now = host_.stream.clock().steady(wall);
  const auto at = by_inbox_.find(to);
  if (at == by_inbox_.end()) return std::nullopt;
  source_core& source = *at->second;
  if (source.probe_inbox() == to) {
    deadline_ = 0;
    source.on_probe_answered(now);
    return std::nullopt;
  }
  if (source.inbox() != to) return std::nullopt;
  const std::uint64_t before = source.position().sequence;
  const bool had_caught_up = source.has_caught_up();
  const bool was_saved = source.newest_copy() <= saved_until_;
  source.on_message(m, now, out);
  if (was_saved && source.newest_copy() > saved_until_) unsaved_.push_back(&source);
  if (source.inbox() != to || source.has_caught_up() != had_caught_up) deadline_ = 0;
  const bool may_know_identity = source.inbox() != to && sources_.contains("");
  if (source.position().sequence != before || may_know_identity)
    checkpoint_at_ = std::min(checkpoint_at_, later_by(now, checkpoint_delay));
  return std::exchange(host_.wanted_read, std::nullopt);
}

request_step source_set::advance(std::int64_t wall) {
  const std::int64_t now = host_.stream.clock().steady(wall);
  inbox_changes_.clear();
  // The turn that has made so many sources is long enough.
  if (rests_until_ == 0 && sources_.size() > sources_per_pass)
    rests_until_ = later_by(now, rest_per_source * std::ssize(sources_));
  const request_step step = unplaced_.empty() ? request_step{} : scan();
  if (now < std::max(deadline_, rests_until_)) return step;
  if (sources_.size() > sources_per_pass)
    rests_until_ = later_by(now, rest_per_source * std::ssize(sources_));
  std::size_t due = 0;
  deadline_ = never;
  if (!std::exchange(has_passed_, true) || sources_.contains("")) changed_ = true;
  for (auto& [key, source] : sources_) {
    if (unplaced_.contains(key)) continue;
    if (source.next_deadline() <= now && ++due <= sources_per_pass) source.on_time(now);
    deadline_ = std::min(deadline_, source.next_deadline());
    index_inbox(source, source.of_inbox, source.inbox());
    index_inbox(source, source.of_probe, source.probe_inbox());
  }
  return step;
}

void source_set::index_inbox(source_core& source, inbox_entry& entry, std::string_view inbox) {
  if (entry && (*entry)->first == inbox) return;
  if (entry) {
    const auto gone = by_inbox_.extract(*entry);
    entry.reset();
    if (!by_inbox_.contains(gone.key())) inbox_changes_.emplace_back(gone.key(), false);
  }
  if (inbox.empty()) return;
  entry = by_inbox_.emplace(inbox, &source);
  inbox_changes_.emplace_back(inbox, true);
}

std::set<std::string> source_set::inboxes() const {
  std::set<std::string> out;
  for (const auto& [inbox, source] : by_inbox_)
    out.insert(out.end(), inbox);
  return out;
}

bool source_set::serves_direct_gets() const {
  const auto mirror = sources_.find("");
  return mirror != sources_.end() && host_.stream.config().mirror_direct
         && mirror->second.has_caught_up();
}

void source_set::describe(stream_info& info, std::int64_t wall) const {
  const std::int64_t now = host_.stream.clock().steady(wall);
  info.sources.reserve(sources_.size());
  for (const auto& [key, source] : sources_) {
    if (key.empty()) info.mirror = source.info(now);
    else info.sources.push_back(source.info(now));
  }
}

} // namespace troupe::jetstream

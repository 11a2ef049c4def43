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
/// Room that no removal of this stream has made, such as that of its account, is found this late.
constexpr std::chrono::milliseconds refusal_pause{250};
/// A pass visits all sources and renews their subscriptions. With more sources than this, only so
/// many act in one pass, and a rest follows it.
constexpr std::size_t sources_per_pass = 128;
constexpr std::chrono::microseconds rest_per_source{4};
/// The header of a copy has no anchor, so a crash loses the anchors since the last checkpoint. Up
/// to this number of sources, each turn that copies from a work queue or an interest stream writes
/// one.
constexpr std::size_t max_sources_saved_at_once = 64;
constexpr std::chrono::milliseconds checkpoint_spacing{100};
/// Lines of a checkpoint that are no positions.
constexpr char start_time_mark = '@', identity_mark = '=';

/// Returns whether `added` goes on where `removed` has ended. The messages that a user's consumer
/// delivers are not known, so another one starts where its user has put it.
bool is_successor(const source_state& added, const source_state& removed) {
  const auto has_consumer = [](const std::string& key) {
    return key[origin_in_key(key).size()] == ':';
  };
  static const std::string no_start = source_start({});
  return (added.start == no_start || added.start == removed.start)
         && !(has_consumer(added.key) && has_consumer(removed.key));
}

} // namespace

void source_set::configure() {
  const stream_config& config = host_.stream.config();
  wanted_sources wanted;
  if (config.mirror) wanted[""] = &*config.mirror;
  host_.sources_by_origin.clear();
  for (const stream_source& one : config.sources) {
    wanted[source_key(one)] = &one;
    ++host_.sources_by_origin[one.name];
  }
  const bool opens = !std::exchange(is_open_, true);
  if (wanted.empty() && sources_.empty()) return;
  forget_replaced_sources();
  remove_unwanted(wanted);
  for (const auto& [key, one] : wanted) {
    const std::size_t before = sources_.size();
    sources_.try_emplace(sources_.end(), key, host_, *one, key.empty());
    if (sources_.size() == before || key.empty()) continue;
    unplaced_.insert(unplaced_.end(), key);
    if (is_recovering_) added_lines_ += std::string("\n") + unplaced_source_prefix + key;
    scan_from_ = {};
    scan_end_ = host_.stream.store().totals().last + 1;
  }
  if (const storage::store_state all = host_.stream.store().totals(); opens) {
    unknown_ = unplaced_;
    is_recovering_ = !unplaced_.empty();
    if (all.first > stream_seq{1}) start_time_ = all.last_time;
  } else {
    if (!is_recovering_) place_successors();
    else if (unplaced_.empty()) finish_scan();
    checkpoint_at_ = 0; // without a line, a restart would start a new source by time
  }
  deadline_ = drain_at_ = 0;
}

void source_set::remove_unwanted(const wanted_sources& wanted) {
  std::map<std::string, source_state, std::less<>> added; // one for each origin
  for (const auto& [key, one] : wanted)
    if (!sources_.contains(key))
      added.try_emplace(std::string(origin_in_key(key)),
                        source_state{.key = key, .start = source_start(*one)});
  std::set<const source_core*> ending;
  for (const auto& [key, source] : sources_)
    if (!wanted.contains(key)) ending.insert(&source);
  std::erase_if(by_inbox_, [&](const auto& one) { return ending.contains(one.second); });
  std::erase_if(unsaved_, [&](const source_core* one) { return ending.contains(one); });
  std::erase_if(waiting_, [&](const source_core* one) { return ending.contains(one); });
  for (auto it = sources_.begin(); it != sources_.end();) {
    auto& [key, source] = *it;
    if (const auto kept = wanted.find(key); kept != wanted.end()) {
      source.on_update(*kept->second);
      source.on_siblings_changed();
      ++it;
      continue;
    }
    const auto next = added.find(origin_in_key(key));
    source.end(next != added.end() && is_successor(next->second, source.state()));
    const bool is_placed = unplaced_.erase(key) == 0, is_unknown = unknown_.erase(key) > 0;
    const bool is_checkpointed = checkpointed_.erase(key) > 0;
    if (!key.empty() && (is_placed || is_unknown || source.state().at.sequence > 0))
      removed_[key] = {source.state(), is_checkpointed, is_unknown || source.start_time() > 0};
    it = sources_.erase(it);
  }
}

void source_set::place_successors() {
  std::map<std::string_view, std::vector<const removed_source*>> by_origin;
  for (const auto& [key, one] : removed_)
    by_origin[origin_in_key(key)].push_back(&one);
  for (auto& [name, all] : by_origin)
    std::ranges::sort(all, {}, [](const removed_source* one) { return one->state.at.sequence; });
  std::set<std::string_view> succeeded;
  std::erase_if(unplaced_, [&](const std::string& key) {
    const auto all = by_origin.find(origin_in_key(key));
    source_core& added = sources_.at(key);
    if (all == by_origin.end() || checkpointed_.contains(key)
        || std::ranges::none_of(all->second, [&](const removed_source* one) {
             return is_successor(added.state(), one->state);
           }))
      return false;
    // Copies under its own key that are newer than the checkpoint were made after the edit.
    source_state state = has_newer_copy_.contains(key) ? added.state() : all->second.front()->state;
    state.edit = has_newer_copy_.contains(key) ? source_edit::begun : source_edit::pending;
    added.resume_at(state);
    if (all->second.front()->starts_by_time) added.set_start_time(start_time_);
    unknown_.erase(key);
    succeeded.insert(all->first);
    return true;
  });
  for (const std::string_view name : succeeded)
    for (const removed_source* one : by_origin[name])
      host_.replaced.add(one->state);
  removed_.clear();
  has_newer_copy_.clear();
}

void source_set::load(const storage::metadata_text& checkpoint) {
  checkpoint_entry_ = checkpoint.entry;
  loaded_text_ = checkpoint.text;
  std::istringstream lines(checkpoint.text);
  std::string line;
  std::getline(lines, line);
  const stream_seq written_at{parse_sequence_text(line)};
  deadline_ = 0;
  if (written_at >= scan_end_ && !sources_.contains("")) {
    unknown_.clear(); // a power cut has taken messages that it counts: rather copy some twice
    while (std::getline(lines, line))
      if (line.starts_with(origin_consumer_prefix)) load_line(line);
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
  if (line.starts_with(unplaced_source_prefix)) {
    if (unknown_.erase(std::string(line.substr(1))) > 0) scan_from_ = {};
    return;
  }
  if (line.starts_with(origin_consumer_prefix)) return host_.consumers.load(line.substr(1));
  if (line.find(' ') != std::string_view::npos) {
    const bool is_replaced = line.starts_with(replaced_source_prefix);
    if (const auto saved = read_source_state(line.substr(is_replaced ? 1 : 0)))
      is_replaced ? host_.replaced.add(*saved) : note_saved(*saved);
    return;
  }
  if (line.starts_with(start_time_mark))
    start_time_ = static_cast<std::int64_t>(parse_sequence_text(line.substr(1)));
  if (const auto mirror = sources_.find("");
      mirror != sources_.end() && line.starts_with(identity_mark)) {
    saved_identity_ = line.substr(1);
    mirror->second.resume_at({{}, saved_identity_});
  }
}

bool source_set::checkpoint(std::int64_t wall) {
  if (checkpoint_at_ == never) return false;
  const storage::stream_store& store = host_.stream.store();
  const auto is_kept = [&](const source_core* one) { return store.contains(one->newest_copy()); };
  if (host_.stream.clock().steady(wall) < checkpoint_at_ && std::ranges::all_of(unsaved_, is_kept))
    return false;
  checkpoint_at_ = never;
  if (wall != never) checkpointed_at_ = host_.stream.clock().steady(wall);
  unsaved_.clear();
  const bool has_other_consumers = host_.consumers.take_change_of_lines();
  saved_until_ = store.totals().last;
  forget_replaced_sources();
  // Positions are not known yet: only the lines of added sources can join the old checkpoint.
  const bool is_partial = is_recovering_ && !unplaced_.empty();
  if (log_ == nullptr || (is_partial && added_lines_.empty())) return false;
  if (const auto mirror = sources_.find(""); mirror != sources_.end()) {
    const std::string& identity = mirror->second.state().identity;
    if (std::exchange(saved_identity_, identity) == identity && !has_other_consumers) return false;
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
    saved_identity_ = mirror->second.state().identity;
  out.push_back(
      storage::make_metadata(storage::metadata_kind::sources,
                             sources_.contains("") ? checkpoint_text(saved_until_) : positions()));
}

std::string source_set::positions() const {
  if (sources_.empty() || sources_.contains("")) return {};
  if (is_recovering_ && !unplaced_.empty()) return loaded_text_ + added_lines_;
  return checkpoint_text(host_.stream.store().totals().last);
}

std::string source_set::checkpoint_text(stream_seq last) const {
  if (sources_.contains(""))
    return std::string("0\n") + identity_mark + saved_identity_ + host_.consumers.lines();
  std::string text = storage::write_source_checkpoint(last, {});
  bool lacks_lines = false;
  for (const auto& [key, source] : sources_) {
    if (unplaced_.contains(key)) continue;
    if (source.start_time() > 0 && source.state().at.sequence == 0) lacks_lines = true;
    else text.append("\n").append(write_source_state(source.state()));
  }
  for (const std::string& key : unplaced_)
    text += std::string("\n") + unplaced_source_prefix + key;
  if (lacks_lines) text += std::string("\n") + start_time_mark + std::to_string(start_time_);
  return text + host_.replaced.lines() + host_.consumers.lines();
}

template <class F>
void source_set::for_unplaced(const std::string& key, F visit) {
  for (auto one = unplaced_.lower_bound(key);
       one != unplaced_.end() && (*one == key || one->starts_with(key + " ")) && visit(*one);
       ++one) {
  }
}

void source_set::note_saved(const source_state& saved) {
  if (is_recovering_ && !sources_.contains(saved.key) && saved.key.find(' ') != std::string::npos)
    removed_[saved.key] = {saved, true};
  for_unplaced(saved.key, [&](const std::string& key) {
    // An archive is a client's input: repeated lines must not each visit all sources.
    if (!checkpointed_.insert(key).second && key != saved.key) return false;
    sources_.at(key).resume_at(saved);
    unknown_.erase(key);
    return true;
  });
}

void source_set::note_copy(std::string_view header, bool is_newer) {
  const std::optional<source_position> at = read_source_header(header);
  if (!at) return;
  if (const auto gone = removed_.find(at->key);
      gone != removed_.end() && (is_newer || !gone->second.is_checkpointed)) {
    gone->second.state.advance_to(*at);
    gone->second.starts_by_time = false;
  }
  for_unplaced(at->key, [&](const std::string& key) {
    if (!is_newer && checkpointed_.contains(key)) return true;
    source_state state = sources_.at(key).state();
    state.advance_to(*at);
    sources_.at(key).resume_at(state);
    unknown_.erase(key);
    if (is_newer && !removed_.empty()) has_newer_copy_.insert(key);
    return true;
  });
}

void source_set::finish_scan() {
  place_successors();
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
      note_copy(find_header(message->headers, stream_source_header).value_or(""),
                next.sequence > loaded_until_);
    scan_from_ = next.sequence + 1;
  }
  return {request_step::outcome::again};
}

void source_set::on_stream_deleted() {
  for (auto& [key, source] : sources_)
    source.end(true);
  host_.consumers.remove_all(host_);
}

void source_set::on_message(std::string_view to, const published_message& m, std::int64_t wall,
                            held_answers& out) {
  const std::int64_t now = host_.stream.clock().steady(wall);
  const auto at = by_inbox_.find(to);
  if (at == by_inbox_.end()) {
    host_.consumers.on_answer(to, m.body);
    if (host_.consumers.has_changed_lines()) deadline_ = 0;
    return;
  }
  source_core& source = *at->second;
  if (source.probe_inbox() == to) {
    deadline_ = 0;
    return source.on_probe_answered(now);
  }
  if (source.inbox() != to) return;
  const bool was_waiting = source.has_backlog();
  run_source(source, now, [&] { source.on_message(m, now, out); });
  if (was_waiting || !source.has_backlog()) return;
  waiting_.push_back(&source);
  drain_at_ = 0;
}

template <class F>
void source_set::run_source(source_core& source, std::int64_t now, F step) {
  const history_position before = source.state().at;
  const bool had_caught_up = source.has_caught_up(), was_copying = source.is_copying();
  const bool was_saved = source.newest_copy() <= saved_until_;
  step();
  if (was_saved && source.newest_copy() > saved_until_) unsaved_.push_back(&source);
  const bool has_other_inbox = !was_copying || !source.is_copying();
  if (has_other_inbox || source.has_caught_up() != had_caught_up) deadline_ = 0;
  const bool may_know_identity = has_other_inbox && sources_.contains("");
  if (source.state().at == before && !may_know_identity) return;
  const bool is_urgent = source.consumes_origin() && sources_.size() <= max_sources_saved_at_once;
  checkpoint_at_ =
      std::min(checkpoint_at_, is_urgent ? now : later_by(checkpointed_at_, checkpoint_spacing));
}

std::uint64_t source_set::removals() const {
  const storage::store_state all = host_.stream.store().totals();
  return value(all.last) - all.messages;
}

std::int64_t source_set::drain_due() const {
  if (waiting_.empty()) return never;
  return removals() != removals_at_refusal_ ? 0 : drain_at_;
}

request_step source_set::drain_backlog(std::int64_t wall, held_answers& out) {
  const std::int64_t now = host_.stream.clock().steady(wall);
  if (now < drain_due()) return {};
  const storage::stream_store& store = host_.stream.store();
  step_budget budget;
  drain_at_ = 0;
  // One more than there are, so that the next free place goes to another source.
  for (std::size_t n = std::min(waiting_.size(), sources_per_pass) + 1; n > 0 && has_backlog();
       --n) {
    if (!budget) return {request_step::outcome::again};
    source_core& source = *waiting_.front();
    const std::uint64_t waits = store.page_waits();
    std::optional<stream_seq> missing;
    run_source(source, now, [&] {
      missing = source.drain_backlog(now, budget, out);
      if (backlog_reads_.is_hopeless(missing, now, store.page_waits() > waits))
        source.drop_backlog(now);
    });
    if (missing && source.has_backlog()) return {request_step::outcome::needs_read, *missing};
    waiting_.pop_front();
    if (source.has_backlog()) waiting_.push_back(&source);
  }
  if (!budget) return {request_step::outcome::again};
  removals_at_refusal_ = removals();
  drain_at_ = later_by(now, refusal_pause);
  return {};
}

void source_set::delete_unused_consumers(std::int64_t now) {
  if (host_.consumers.has_unused()) {
    std::set<std::string> awaited;
    for (const auto& [key, source] : sources_)
      if (!source.has_consumer()) awaited.insert(source.deletion_subject());
    deadline_ = std::min(deadline_, host_.consumers.advance(host_, awaited, now));
  }
  if (host_.consumers.has_changed_lines())
    checkpoint_at_ = std::min(checkpoint_at_, later_by(checkpointed_at_, checkpoint_spacing));
}

void source_set::forget_replaced_sources() {
  if (host_.replaced.empty() || is_recovering_) return;
  std::set<std::string_view> needed;
  for (const auto& [key, source] : sources_)
    if (source.state().edit != source_edit::none) needed.insert(origin_in_key(key));
  host_.replaced.keep_only([&](std::string_view name) { return needed.contains(name); });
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
  delete_unused_consumers(now);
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
  for (const auto& [inbox, request] : host_.consumers.inboxes())
    out.insert(inbox);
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

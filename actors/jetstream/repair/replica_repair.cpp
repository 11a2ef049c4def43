#include "actors/jetstream/repair/replica_repair.hpp"

#include <algorithm>
#include <stdexcept>
#include <utility>

#include "actors/jetstream/repair/patch_server.hpp"
#include "actors/observe/logger.hpp"
#include "actors/observe/units.hpp"
#include "actors/reactor/machine_port.hpp"
#include "storage/replica/entry_applier.hpp"

namespace troupe::jetstream {
namespace {

using storage::hole_kind;

/// Bounds the space of the mended segments that wait for their place.
constexpr std::size_t most_waiting_segments = 32;
/// In place of missing segments it writes files of about this size.
constexpr std::size_t mended_segment_bytes = 32 << 20;
constexpr std::chrono::seconds repair_pause{1}, time_for_handover{2};
constexpr std::size_t differences_per_hour = 3;

} // namespace

replica_repair::replica_repair(const replica_parts& stream, raft::group_member& member,
                               const raft::raft_port& port, replica_report& report)
    : s_(stream), member_(member), port_(port), report_(report),
      scrubber_(s_.setup.store.kind == storage::medium::disk ? s_.setup.tools->scrub_interval
                                                             : nanos{},
                random_seed(), now()),
      differences_(differences_per_hour, std::chrono::hours(1)) {}

// Finding.

void replica_repair::examine(const storage::file_marks& marks, hole_kind noted) {
  const storage::stream_store& store = s_.core.store();
  const replica_checkpoint stored = promised_by(member_.last_checkpoint());
  if (order_ && order_->cold_state)
    log::info("{}: this replica has copied the list of its cold messages", label_of(s_.setup));
  order_.reset();
  hole_ = noted;
  flaws_ = storage::find_flaws(store, stored.digest.value_or(storage::format::store_digest{}));
  unknown_.clear();
  for (const storage::segment_flaw& flaw : flaws_)
    unknown_.insert(unknown_.end(), flaw.missing.begin(), flaw.missing.end());
  const bool lacks_cold_log = store.recovery().lacks_cold_log;
  // An opening drops the records of `cold.log` that a short segment no longer states.
  if (lacks_cold_log)
    lacked_cold_ = std::max(storage::cold_reach_of(store), stored.marks.messages.index);
  else if (storage::cold_reach_of(store) < stored.cold_mark) lacked_cold_ = stored.cold_mark;
  else if (lacked_cold_ <= storage::cold_reach_of(store)) lacked_cold_.reset();
  if (has_flaws()) paused_.reset();
  if (noted == hole_kind::all || lacks_cold_log) unknown_ = {{{}, UINT64_MAX}};
  std::ranges::reverse(flaws_);

  const bool is_short = marks.messages.index < stored.marks.messages.index;
  if (marks.consumers.index < stored.marks.consumers.index || (is_short && !stored.digest))
    hole_ = std::max(hole_, hole_kind::consumers);
  if (is_short || has_flaws() || store.ids().has_losses())
    hole_ = std::max(hole_, hole_kind::messages);
  if (hole_ == hole_kind::none && stored.digest && marks.messages == stored.marks.messages
      && !storage::compare_digest(store, *stored.digest))
    return on_difference("its messages are not those of its last checkpoint");
  if (hole_ == hole_kind::none) {
    if (std::exchange(is_reported_, false)) report_.set_hole(false);
    return;
  }
  begin(hole_);
  if (hole_ == noted || has_flaws()) order_.reset();
}

void replica_repair::begin(hole_kind kind) {
  if (s_.setup.store.kind == storage::medium::memory)
    throw std::runtime_error("its messages in memory differ from the leader's");
  hole_ = std::max(hole_, kind);
  if (!order_) order_.emplace();
  order_->kind = hole_;
  s_.turns.soon();
  if (std::exchange(is_reported_, true)) return;
  log::warn("{}: this replica has damaged files in \"{}\", and is being repaired from its peers",
            label_of(s_.setup), s_.setup.store.directory);
  report_.set_hole(true);
}

void replica_repair::on_difference(const std::string& text) {
  // Damage may have brought back a message that the row of this entry lacks.
  const storage::stream_store& store = s_.core.store();
  if (const raft::log_index entry = member_.applied().index + 1;
      hole_ == hole_kind::messages && !member_.needs_transfer()
      && store.cold_log().record_number() > 0 && storage::cold_reach_of(store) < entry) {
    lacked_cold_ = entry;
    return begin(hole_);
  }
  if (hole_ == hole_kind::all || !differences_.spend(now())) throw std::runtime_error(text);
  log::warn("{}: this replica differs from its group, and copies the stream anew: {}",
            label_of(s_.setup), text);
  begin(hole_kind::all);
}

void replica_repair::look_at_reads() {
  const std::vector<std::uint64_t>& suspects = s_.core.store().suspects();
  if (suspects.empty()) return;
  begin(hole_kind::messages);
  order_->suspects.insert(order_->suspects.end(), suspects.begin(), suspects.end());
}

void replica_repair::on_dropped() {
  if (const auto damage = std::exchange(scrubbed_damage_, std::nullopt)) {
    begin(hole_kind::messages);
    order_->suspects.push_back(damage->first);
  }
  if (order_) order_->mended = mended_;
  mended_.clear();
  verified_for_.reset();
  ++opening_;
  is_working_ = false;
  fetch_.reset();
  cold_fetch_.reset();
  if (!order_ || !order_->suspects.empty()) paused_.reset();
  end_sweep();
}

void replica_repair::end_sweep() {
  sweep_.reset();
  swept_cold_ = {};
  removals_.clear();
}

bool replica_repair::verify(std::int64_t occasion) {
  if (s_.setup.store.kind == storage::medium::memory) return true;
  if (std::exchange(verified_for_, occasion) != occasion) {
    scrubber_.begin_round(s_.core.store());
    s_.turns.soon();
  }
  return !scrubber_.is_in_round() && !is_reported_ && !scrubbed_damage_;
}

void replica_repair::scrub(replica_follower& follower, bool is_serving) {
  if (scrubbed_damage_) {
    if (!is_serving || now() >= scrubbed_damage_->second) begin(hole_kind::messages);
    return s_.alarm.not_after(scrubbed_damage_->second);
  }
  if (const auto check = scrubber_.take(s_.core.store(), now())) {
    follower.end_deferral(); // a check reads only the synced part
    const auto then = [this, check, opening = opening_] {
      scrubber_.on_checked(check->has_verdict(), now());
      if (check->has_verdict()) report_.on_scrubbed(check->bytes());
      if (opening == opening_ && check->has_found_damage())
        scrubbed_damage_ = {check->number(), now() + time_for_handover};
    };
    const auto run = [check, files = s_.setup.files] { check->run(); };
    if (!s_.turns.elsewhere(*s_.setup.tools->compactors, run, then)) then();
  }
  s_.alarm.not_after(scrubber_.next_due(s_.core.store()));
}

// Asking.

patch_peers replica_repair::peers() const {
  patch_peers out{
      member_.term(), member_.leader() != raft::node_id{}, member_.members().voters, {}};
  out.has_leader = out.has_leader && member_.members().contains(member_.leader());
  std::erase(out.voters, member_.self());
  for (const raft::node_id voter : out.voters)
    if (port_.is_up(voter))
      out.up.insert(voter == member_.leader() ? out.up.begin() : out.up.end(), voter);
  return out;
}

void replica_repair::ask(const std::optional<addressed_request>& request, nanos again_at) {
  if (request) member_.send_note(request->first, encode_note(request->second, member_.level()));
  s_.alarm.not_after(again_at);
}

void replica_repair::on_note(raft::node_id from, patch_note note) {
  // A patch of a later term may show entries that this replica's leader does not have.
  if (note.term > member_.term() || is_working_ || !removals_.empty()) return;
  const auto cold = storage::format::find_cold_range(note.bytes);
  if (fetch_ && cold && cold->end > s_.core.store().cold_end()) {
    lacked_cold_ = std::max(cold->mark, storage::cold_reach_of(s_.core.store()) + 1);
    return;
  }
  if (sweep_ && sweep_->on_note(from, note)) {
    if (cold) swept_cold_ = std::max(swept_cold_, cold->mark);
    removals_ = std::move(note.bytes);
    removals_done_ = 0;
  } else if (!fetch_ || !fetch_->on_note(from, note)) {
    return;
  }
  anticipated_ = std::max(anticipated_, note.log_end);
}

// The cold part.

void replica_repair::on_note(raft::node_id from, cold_note note) {
  if (cold_fetch_ && note.term <= member_.term()) cold_fetch_->on_note(from, std::move(note));
}

void replica_repair::send_lists(raft::node_id to, const cold_request& asked) {
  const auto note =
      std::make_shared<cold_note>(cold_note{asked.piece.transfer, member_.term(), {}, {}});
  const auto read = [note, lists = read_cold_lists(s_.core.store(), asked), disk = s_.setup.files] {
    note->lists = lists();
  };
  // The peer asks again if the lane is full.
  (void)s_.turns.fill_cache(read, [this, to, note] {
    member_.send_note(to, encode_note(std::move(*note), member_.level()));
  });
}

std::shared_ptr<const storage::cold_record> replica_repair::fetch_cold(raft::log_index after) {
  if (!cold_fetch_ || cold_fetch_->after() < after)
    cold_fetch_ = std::make_unique<cold_fetch>(random_seed(), after);
  cold_fetch& fetch = *cold_fetch_;
  if (fetch.is_done()) {
    fetch.state->number = s_.core.store().cold_log().record_number();
    return fetch.state;
  }
  if (!fetch.needs_disk()) {
    std::vector<raft::node_id> up = peers().up;
    // A new replica may not know the voters yet.
    if (const raft::node_id leader = member_.leader();
        leader != raft::node_id{} && !member_.is_leader() && !std::ranges::contains(up, leader))
      up.insert(up.begin(), leader);
    if (const auto request = fetch.take_request(up, now()))
      member_.send_note(request->first, encode_note(request->second, member_.level()));
    s_.alarm.not_after(fetch.next_due());
    return nullptr;
  }
  const auto missing = std::make_shared<std::vector<storage::cold_list_id>>();
  const auto write = [missing, state = fetch.state,
                      lists = fetch.lists](const storage::stream_files& files) -> result<void> {
    for (const cold_list& one : lists)
      if (auto done = replace_file(*files.system, files.list_path(one.id.salt), one.bytes); !done)
        return done;
    auto found = missing_cold_lists(files, *state);
    if (!found) return found.error();
    *missing = std::move(*found);
    return {};
  };
  work_on_files(write, [this, missing](const result<void>& how) {
    if (how) cold_fetch_->set_missing(std::move(*missing));
  });
  return nullptr;
}

void replica_repair::help_transfer(replica_follower& follower) {
  const std::optional<raft::log_index> after = follower.awaited_cold();
  if (!after) return cold_fetch_.reset();
  auto state = fetch_cold(*after);
  if (state) paused_ = follower.take_transfer();
  if (!paused_) return;
  order_.emplace().kind = hole_;
  order_->cold_state = std::move(state);
}

// Mending.

bool replica_repair::work_on_files(std::function<result<void>(const storage::stream_files&)> work,
                                   std::function<void(const result<void>&)> then) {
  if (now() < paused_until_) {
    s_.alarm.not_after(paused_until_);
    return false;
  }
  const auto how = std::make_shared<result<void>>();
  is_working_ =
      s_.host.work_on_files([how, work = std::move(work), files = s_.core.store().files(),
                             disk = s_.setup.files] { *how = work(files); },
                            [this, how, then = std::move(then), opening = opening_] {
                              if (opening != opening_) return;
                              is_working_ = false;
                              if (!*how) {
                                log::warn("{}: its repair has failed, and is tried again: {}",
                                          label_of(s_.setup), how->error().context);
                                paused_until_ = now() + repair_pause;
                              }
                              then(*how);
                            });
  return is_working_;
}

void replica_repair::give_up() const {
  throw std::runtime_error(
      "the missing messages do not fit into a segment. Stop this server, move \""
      + s_.setup.store.directory + "\" away and start it again: it copies the stream anew");
}

void replica_repair::mend() {
  if (is_working_ || order_) return;
  if (lacked_cold_) {
    auto state = fetch_cold(*lacked_cold_);
    if (!state) return;
    begin(hole_);
    order_->cold_state = std::move(state);
    return;
  }
  const storage::segment_flaw& flaw = flaws_.back();
  if (!fetch_) fetch_ = std::make_unique<message_fetch>(random_seed(), flaw.missing);
  const std::size_t size = fetch_->fetched.size();
  if (!flaw.has_file && flaw.number < flaw.last_number && size >= mended_segment_bytes)
    return write_flaw();
  if (size > 4 * mended_segment_bytes) give_up();
  const auto request = fetch_->take_request(peers(), now());
  if (fetch_->is_done()) write_flaw();
  else ask(request, fetch_->next_due());
}

void replica_repair::write_flaw() {
  storage::segment_flaw part = flaws_.back();
  if (!fetch_->is_done()) {
    part.last_number = part.number;
    part.end = fetch_->next();
  }
  const auto bytes = std::make_shared<std::string>(std::exchange(fetch_->fetched, {}));
  const auto write = [part, bytes, id = s_.setup.store.stream_id](const auto& files) {
    return storage::write_mended(files, id, part, *bytes);
  };
  const auto then = [this, number = part.number, end = part.end](const result<void>& how) {
    if (!how && how.error().code == errc::malformed) give_up();
    if (!how) return begin(hole_);
    mended_.push_back(number);
    fetched_ += std::exchange(fetch_->messages, 0);
    for (const storage::sequence_range& range : std::exchange(fetch_->lost, {}))
      if (s_.setup.store.on_lost) s_.setup.store.on_lost(range);
    if (mended_.size() >= most_waiting_segments || (fetch_->is_done() && flaws_.size() == 1))
      return begin(hole_);
    flaws_.back().number = number + 1;
    flaws_.back().first = end;
    if (!fetch_->is_done()) return;
    fetch_.reset();
    flaws_.pop_back();
  };
  if (!work_on_files(write, then)) fetch_->fetched = std::move(*bytes);
}

// After the mending.

void replica_repair::advance(replica_follower& follower, storage::replica_files& files,
                             bool is_serving) {
  if (is_working_ || order_) return;
  help_transfer(follower);
  if (is_working_ || order_) return;
  if (!is_reported_) return scrub(follower, is_serving);
  if (follower.has_hole() && !member_.needs_transfer()
      && (hole_ == hole_kind::messages || member_.is_leader()))
    sweep(follower, files);
  else end_sweep();
  if (!follower.has_hole()) return close(follower);
  if (hole_ != hole_kind::all || !follower.awaits_empty_files()) return;
  begin(hole_);
  order_->discards = true;
}

void replica_repair::sweep(replica_follower& follower, storage::replica_files& files) {
  if (!sweep_) {
    const storage::store_state own = s_.core.store().totals();
    const stream_seq last = std::max(own.last, stream_seq{1});
    sweep_ = std::make_unique<removal_sweep>(
        patch_request{random_seed(), stream_seq{1}, last + 1, false,
                      std::max(files.marks().messages.index, member_.applied().index),
                      hole_ != hole_kind::messages});
  }
  if (!apply_removals(files)) return;
  const patch_peers others = peers();
  const auto request = sweep_->take_request(others, now());
  if (!sweep_->is_done(others)) return ask(request, sweep_->next_due());
  if (!follower.is_consistent() || member_.applied() == raft::log_position{}
      || member_.applied().index < swept_cold_)
    return;
  if (const auto missing = follower.end_hole(std::max(anticipated_, member_.last().index)))
    return await_read(*missing);
  if (hole_ != hole_kind::messages)
    log::error("{}: no replica is whole, so the stream goes on from this one. Consumers may repeat "
               "messages or be missing; check them",
               label_of(s_.setup));
  sweep_.reset();
}

bool replica_repair::apply_removals(storage::replica_files& files) {
  using outcome = storage::search_result::outcome;
  // An empty stream asks too, and must not take the sequence that it asks for.
  if (s_.core.store().totals().last == stream_seq{}) removals_.clear();
  if (removals_.empty()) return true;
  const auto step = files.apply_slice(removals_, removals_done_,
                                      {{}, std::bind_front(&stream_core::add_id, &s_.core)});
  if (!step) {
    begin(hole_);
    return false;
  }
  s_.core.note_removals();
  if (step->what == outcome::none) removals_.clear();
  if (step->what == outcome::more) s_.turns.next_turn();
  if (step->what == outcome::needs_read) await_read(step->sequence);
  return removals_.empty();
}

void replica_repair::await_read(stream_seq missing) {
  is_working_ = true;
  s_.turns.read_elsewhere(s_.core.store(), missing, [this, opening = opening_] {
    is_working_ = is_working_ && opening != opening_;
  });
}

void replica_repair::close(const replica_follower& follower) {
  hole_ = hole_kind::none;
  unknown_.clear();
  if (follower.owes_checkpoint() || !member_.has_kept_promises()) return;
  work_on_files([has_copied = follower.has_copied()](
                    const auto& files) { return storage::close_hole(files, has_copied); },
                [this](const result<void>& how) {
                  if (!how) return;
                  log::warn("{}: this replica is repaired, with {} from its peers. Check the disk",
                            label_of(s_.setup), observe::format_count(fetched_, "message"));
                  is_reported_ = false;
                  report_.set_hole(false);
                  report_.on_repaired(std::exchange(fetched_, 0));
                  scrubber_.hurry(s_.core.store());
                });
}

} // namespace troupe::jetstream

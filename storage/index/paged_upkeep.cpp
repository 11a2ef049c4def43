#include "storage/index/paged_upkeep.hpp"

#include <algorithm>
#include <utility>

#include "protocol/invariant.hpp"

namespace troupe::storage {
namespace {

const subject_filters::range every_subject{};

} // namespace

// Removals.

std::optional<removal_facts> paged_upkeep::prepare(stream_seq sequence, std::string_view subject) {
  const attempt<record_spot> record = pages_.locate(sequence);
  return record.needs_read ? std::nullopt : prepare(sequence, subject, record.known);
}

std::optional<removal_facts> paged_upkeep::prepare(stream_seq sequence, std::string_view subject,
                                                   const record_spot& record) {
  removal_facts facts{record};
  if (index_.marks.live >= index_.resident_from()) return facts;
  const bool is_paged = sequence < index_.resident_from();
  if (is_paged && facts.record.in->index.slots() > 0
      && !unchain(subject, index_.steps + steps_of_call))
    return std::nullopt;
  if (sequence == index_.marks.live) return facts;
  const auto e = index_.subjects().find(subject);
  const bool leaves_paged_last =
      e && (is_paged ? e->last == sequence && e->paged > 1 : e->messages == 1 && e->paged > 0);
  if (!leaves_paged_last) return facts;
  const auto stays = [sequence](stream_seq one) { return one != sequence; };
  const auto last = last_that_stays(subject, *e, stays, index_.steps + steps_of_call);
  if (!last) return std::nullopt;
  facts.last_paged = *last;
  if (!has_plan_) newest_.erase(newest_.find(subject));
  return facts;
}

bool paged_upkeep::unchain(std::string_view subject, uint64_t until) {
  const bool is_done = index_.unchain(subject, until);
  if (!is_done) pages_.yield();
  return is_done;
}

std::optional<stream_seq>
paged_upkeep::last_that_stays(std::string_view subject, const entry& e,
                              const std::function<bool(stream_seq)>& stays, uint64_t until) {
  constexpr size_t most_given_up = 1024;
  if (std::exchange(newest_before_, index_.resident_from()) != index_.resident_from()
      || (!has_plan_ && newest_.size() > most_given_up))
    newest_.clear();
  auto known = newest_.find(subject);
  if (known == newest_.end()) {
    const stream_seq end = e.messages == 0 ? e.last + 1 : index_.resident_from();
    known = newest_.emplace(subject, newest_paged{end, {}}).first;
  }
  newest_paged& seen = known->second;
  for (const stream_seq one : seen.found)
    if (index_.contains(one) && stays(one)) return one;
  while (seen.searched_from != stream_seq{}) {
    const auto how = index_.steps >= until
                         ? walk_outcome::more
                         : find_paged_before(pages_, subject, seen.searched_from, until);
    if (how == walk_outcome::more) pages_.yield();
    if (how != walk_outcome::done) return std::nullopt;
    if (seen.searched_from == stream_seq{}) break;
    seen.found.push_back(seen.searched_from);
    if (stays(seen.searched_from)) return seen.searched_from;
  }
  return stream_seq{};
}

std::optional<segment_rest> paged_upkeep::prepare_front(stream_seq sequence) {
  if (sequence <= index_.marks.live || sequence >= index_.marks.next) return segment_rest{};
  // A cold segment is settled by whole runs, so none of their messages may leave by a chain.
  if (!unchain_cold()) return std::nullopt;
  if (sequence >= index_.resident_from()) return segment_rest{};
  segment& in = **index_.segment_from(sequence);
  if (!in.is_paged()) return segment_rest{};
  look_at_ = std::min(look_at_, index_.marks.live + look_interval);
  return rest_from(in, in.cold ? stream_seq{} : sequence); // a cold_removed has taken those off
}

std::optional<segment_rest> paged_upkeep::prepare_cut(stream_seq end) {
  return rest_from(**std::max(index_.first_local(), index_.segment_from(end)), end);
}

std::optional<segment_rest> paged_upkeep::rest_from(segment& in, stream_seq sequence) {
  segment_rest rest{&in, in.messages, in.bytes, in.live_record_bytes};
  for (stream_seq at = index_.next_live(in.first()); at < sequence; at = index_.next_live(at + 1)) {
    const auto [record, missing] = pages_.locate(at);
    if (missing) return std::nullopt;
    --rest.messages;
    rest.bytes -= index_.accounted(record);
    rest.live_record_bytes -= record.size;
  }
  return rest;
}

bool paged_upkeep::unchain_cold() {
  if (index_.has_cold_chains()) index_.unchain(steps_of_call);
  if (index_.has_cold_chains()) pages_.yield();
  return !index_.has_cold_chains();
}

std::optional<record_spot> paged_upkeep::local_record(stream_seq sequence) {
  segment& in = **index_.first_local();
  if (!in.file || sequence < in.index.first()) return record_spot{};
  if (in.is_paged())
    return in.pages->stored().has_message(sequence) ? pages_.stored_record(in, sequence)
                                                    : record_spot{};
  const size_t slot = in.index.find(sequence);
  if (slot == segment_index::none || in.index.size(slot) == 0) return record_spot{};
  return message_index::spot{&in, slot}.record();
}

bool paged_upkeep::look_ahead() {
  if (!has_to_look_ahead()) return true;
  look_at_ = index_.marks.live + look_interval;
  return !pages_.locate(index_.next_live(index_.marks.live + lead)).needs_read;
}

std::optional<record_spot> paged_upkeep::removed_record(stream_seq sequence) {
  if (sequence < index_.cold_end()) return local_record(sequence);
  segment& in = **index_.segment_from(sequence);
  if (!in.is_paged() || !in.pages->stored().has_message(sequence)) return record_spot{};
  if (!in.file && in.keeps_index_file) { // which has the subject, and so goes with the next job
    if (!pages_.keep_index(in)) return std::nullopt;
    in.keeps_index_file = false;
    index_.unused_indexes.push_back(in.number);
  }
  if (!in.file) return record_spot{};
  // Settling needs the message's subject, which no index has after its erasure.
  if (sequence >= index_.settled_before() && in.gaps->has_message(sequence)
      && !pages_.keep_index(in))
    return std::nullopt;
  return pages_.stored_record(in, sequence);
}

bool paged_upkeep::with_pages_for(std::span<const planned_removal> removals,
                                  const std::function<void()>& change) {
  using enum page_reader::holding;
  has_plan_ = true;
  pages_.hold_pages(collects);
  bool is_ready = true;
  stream_seq front{};
  for (const planned_removal& one : removals) {
    if (one.what == planned_removal::kind::front) {
      front = std::max(front, one.sequence);
      is_ready &= prepare_front(one.sequence).has_value();
    } else if (one.what == planned_removal::kind::cold) {
      is_ready &= unchain_cold() && local_record(one.sequence).has_value();
    } else if (one.sequence >= front && index_.contains(one.sequence)) {
      is_ready &= !pages_.locate(one.sequence).needs_read;
    } else if (one.what == planned_removal::kind::erasure
               && one.sequence < index_.resident_from()) {
      is_ready &= removed_record(one.sequence).has_value();
    }
  }
  pages_.hold_pages(off); // the searches keep their results instead
  is_ready &= plan_lasts(removals);
  if (is_ready) {
    pages_.hold_pages(relies);
    change(); // an exception ends the store
    pages_.hold_pages(off);
    forget_plan();
  }
  has_plan_ = false;
  return is_ready;
}

void paged_upkeep::forget_plan() {
  pages_.release_pages();
  newest_.clear();
}

/// Searches each subject that may lose its last message, down to a paged message that stays.
bool paged_upkeep::plan_lasts(std::span<const planned_removal> removals) {
  if (index_.marks.live >= index_.resident_from()) return true;
  std::map<std::string_view, std::vector<stream_seq>> planned;
  for (const planned_removal& one : removals)
    if (one.what != planned_removal::kind::front && one.what != planned_removal::kind::cold
        && (one.sequence >= index_.marks.next || index_.contains(one.sequence)))
      planned[one.subject].push_back(one.sequence);
  const uint64_t until = index_.steps + steps_of_call;
  bool is_ready = true;
  for (auto& [subject, sequences] : planned) {
    if (!unchain(subject, until)) return false;
    const auto e = index_.subjects().find(subject);
    if (!e || e->paged == 0) continue;
    const bool ascends =
        std::ranges::adjacent_find(sequences, std::greater_equal{}) == sequences.end();
    std::ranges::sort(sequences);
    const auto stays = [&all = sequences](stream_seq one) {
      return !std::ranges::binary_search(all, one);
    };
    const bool loses_all = ascends && sequences.size() == e->messages + e->paged;
    if (sequences.back() < index_.marks.next
        && (loses_all || (index_.contains(e->last) && stays(e->last))))
      continue;
    is_ready &= last_that_stays(subject, *e, stays, until).has_value();
  }
  return is_ready;
}

std::optional<std::string> paged_upkeep::subject_of(stream_seq sequence) {
  if (std::exchange(unnamed_, sequence) != sequence) naming_ = {};
  std::optional<std::string> found;
  const auto visit = [&](const visited_run& run) {
    if (!run.read(sequence, sequence + 1, gone_)) return walk_outcome::miss;
    if (!gone_.empty()) found = run.subject();
    return found ? walk_outcome::more : walk_outcome::done;
  };
  segment& in = **index_.segment_from(sequence);
  const auto how = naming_.advance(pages_, in, every_subject, index_.steps + steps_of_call, visit);
  if (how == walk_outcome::more && !found) pages_.yield();
  if (how == walk_outcome::done) {
    naming_ = {};
    pages_.reject(in);
  }
  return found;
}

// Settling.

walk_outcome paged_upkeep::settle_run(const visited_run& run, stream_seq end) {
  const stream_seq settled = index_.settled_before();
  if (run.last() < settled || run.first() >= end) return walk_outcome::done;
  if (!index_.unchain(run.subject(), index_.steps + steps_of_call)) return walk_outcome::more;
  auto e = index_.subjects().find(run.subject());
  if (!e || e->paged == 0 || e->paged_first >= std::min(end, run.last() + 1))
    return walk_outcome::done;
  const bool is_cold = run.is_cold();
  message_span span = is_cold ? run.cold_messages() : message_span{};
  if (span.last >= end) span = {}; // the stream begins at this run's first message, or before it
  if (is_cold) gone_.clear();
  else if (!run.read(std::max(e->paged_first, settled), end, gone_)) return walk_outcome::miss;
  invariant(span.messages + gone_.size() <= e->paged);
  e->paged -= span.messages + gone_.size();
  e->paged_first = std::min(end, run.last() + 1);
  index_.update(run.subject(), *e);
  if (index_.observer == nullptr) return walk_outcome::done;
  if (span.messages > 0) index_.steps += index_.observer->on_settled_span(run.subject(), span);
  if (!gone_.empty()) index_.steps += index_.observer->on_settled(run.subject(), gone_);
  return walk_outcome::done;
}

walk_outcome paged_upkeep::settle(uint64_t until) {
  const auto visit = [this](const visited_run& run) { return settle_run(run, settling_.high); };
  while (is_unsettled()) {
    const stream_seq from = index_.settled_before();
    if (settling_.low != from)
      settling_ = {from, std::min(index_.marks.live, index_.segment_end(from)), {}};
    segment& in = **index_.segment_from(from);
    if (in.is_paged() && in.gaps->next_message(from).value_or(settling_.high) < settling_.high)
      if (const auto how = settling_.walk.advance(pages_, in, every_subject, until, visit);
          how != walk_outcome::done)
        return how;
    index_.set_settled_before(settling_.high);
    if (++index_.steps >= until) break;
  }
  return is_unsettled() ? walk_outcome::more : walk_outcome::done;
}

attempt<std::optional<paged_upkeep::entry>> paged_upkeep::settled_entry(std::string_view subject) {
  const uint64_t until = index_.steps + steps_of_call;
  if (!unchain(subject, until)) return {{}, only_pages};
  const stream_seq end = std::min(index_.marks.live, index_.resident_from());
  while (is_unsettled()) {
    auto e = index_.subjects().find(subject);
    if (!e || e->paged == 0 || e->paged_first >= end || e->last < index_.marks.live) break;
    const stream_seq from = std::max(e->paged_first, index_.settled_before());
    const stream_seq high = std::min(end, index_.segment_end(from));
    const auto visit = [&](const visited_run& run) { return settle_run(run, high); };
    if (index_.steps >= until) pages_.yield();
    if (index_.steps >= until
        || run_walk{}.advance(pages_, **index_.segment_from(from),
                              subject_filters::range{std::string{subject}, true}, UINT64_MAX, visit)
               != walk_outcome::done)
      return {{}, only_pages};
    e = index_.subjects().find(subject);
    if (!e) break;
    e->paged_first = high;
    index_.update(subject, *e);
  }
  return {index_.subject(subject)};
}

bool paged_upkeep::find_first(std::string_view subject, stream_seq& first) {
  const auto how = find_paged_from(pages_, subject, first, index_.steps + steps_of_call);
  invariant(first != stream_seq{});
  entry e = index_.subjects().find(subject).value();
  e.paged_first = first;
  index_.update(subject, e);
  if (how == walk_outcome::more) pages_.yield();
  return how == walk_outcome::done;
}

} // namespace troupe::storage

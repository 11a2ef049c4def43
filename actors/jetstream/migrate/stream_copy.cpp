#include "actors/jetstream/migrate/stream_copy.hpp"

#include <algorithm>
#include <format>
#include <numeric>
#include <set>
#include <utility>

#include "protocol/subject/subject.hpp"
#include "storage/match_search.hpp"

namespace troupe::jetstream {
namespace {

constexpr std::size_t most_gets_at_once = 256, window_bytes = 4 << 20;
constexpr std::uint64_t copy_commit_bytes = 8 << 20;
constexpr std::size_t copy_search_steps = 4096, steps_between_orders = 1024;
constexpr int most_settling_rounds = 2000;
/// A get costs at least as much as so many sequences in a list, which has to fit into a message.
constexpr std::uint64_t listed_for_a_get = 50, longest_list = 2'000'000;

error unequal_copy(const std::string& why) {
  return {errc::malformed, "its copy differs from what nats-server has sent: " + why
                               + ". Check Troupe's disks, and run the command again"};
}

} // namespace

std::uint64_t stream_copy::behind() const { return theirs_.last - std::min(theirs_.last, last()); }

std::size_t gets_at_once(const foreign_state& of, std::size_t largest) {
  const std::uint64_t usual = of.bytes / std::max<std::uint64_t>(of.messages, 1);
  return std::clamp<std::size_t>(window_bytes / (std::max(usual, largest) + 1), 1,
                                 most_gets_at_once);
}

result<void>
stream_copy::read_back(stream_seq sequence,
                       const std::function<void(const storage::message_view&)>& visit) const {
  auto where = store_.place_of(sequence);
  if (!where && where.error().code == errc::unavailable) where = store_.place_later(sequence)();
  if (!where) return where.error();
  std::string buffer;
  const auto message = where->read(buffer, storage::wait_mode::may_wait);
  if (!message) return message.error();
  visit(*message);
  return {};
}

result<void> stream_copy::load(stream_seq sequence) const { return store_.prefetch(sequence)(); }

result<void> stream_copy::remove(std::uint64_t sequence) {
  for (;;) {
    const auto done = store_.remove(stream_seq{sequence});
    if (done || done.error().code == errc::not_found) return {};
    if (done.error().code != errc::unavailable) return done.error();
    if (auto ok = load(stream_seq{sequence}); !ok) return ok;
  }
}

result<std::uint64_t> stream_copy::next_match(std::string_view filter, std::uint64_t from) const {
  using enum storage::search_result::outcome;
  for (stream_seq at{from};;) {
    const storage::search_result next = store_.next(filter, at, copy_search_steps);
    if (next.what == found || next.what == none)
      return next.what == found ? value(next.sequence) : 0;
    if (next.what == more) at = next.sequence;
    else if (auto ok = load(next.sequence); !ok) return ok.error();
  }
}

result<std::uint64_t> stream_copy::first_at(std::int64_t time) const {
  using enum storage::search_result::outcome;
  for (;;) {
    const storage::search_result first = store_.first_at(time);
    if (first.what != needs_read) return first.what == found ? value(first.sequence) : last() + 1;
    if (auto ok = load(first.sequence); !ok) return ok.error();
  }
}

result<std::vector<std::uint64_t>> stream_copy::search(const storage::subject_filters& filters,
                                                       sequence_span within) const {
  using enum storage::search_result::outcome;
  std::vector<std::uint64_t> out;
  storage::match_search matches;
  stream_seq from{within.first};
  for (std::size_t step = 1; value(from) <= within.last; ++step) {
    const storage::search_result next = matches.next(store_, filters, from, copy_search_steps);
    if (next.what == none || (next.what == found && value(next.sequence) > within.last)) break;
    if (next.what == needs_read) {
      if (auto ok = load(next.sequence); !ok) return ok.error();
    } else if (next.what == more) {
      from = next.sequence;
    } else {
      if (out.size() == most_matching) return too_many_matches();
      out.push_back(value(next.sequence));
      matches.on_taken(store_, filters, next.sequence);
      from = next.sequence + 1;
    }
    if (auto ok = step % steps_between_orders == 0 ? origin_.go_on() : result<void>{}; !ok)
      return ok.error();
  }
  return out;
}

result<std::vector<std::uint64_t>> stream_copy::matching(std::span<const std::string> filters,
                                                         sequence_span within) const {
  const storage::subject_filters all{{filters.begin(), filters.end()}};
  within.last = std::min(within.last, last());
  std::vector<std::uint64_t> out;
  const auto find = [&](sequence_span part) { return search(all, part); };
  const auto add = [&](std::uint64_t sequence) -> result<void> {
    if (!store_.contains(stream_seq{sequence})) return {};
    if (out.size() == most_matching) return too_many_matches();
    out.push_back(sequence);
    return {};
  };
  if (auto ok = matches_.visit(all.texts(), within, find, add); !ok) return ok.error();
  return out;
}

void stream_copy::rehearse(retention_policy retention, std::span<const moved_consumer> consumers,
                           std::int64_t now) {
  static_cast<void>(
      find_positions(retention, consumers, *this, now)); // the pause has its own verdict
  matches_.drop_unused();
}

// Comparisons.

result<void> stream_copy::compare(const storage::message_digest& snapshot) {
  storage::message_digest ours;
  std::size_t step_bytes = 0;
  const auto add = [&](const storage::message_view& m) {
    ours.add(m);
    step_bytes += m.headers.size() + m.body.size();
  };
  for (auto at = next_match(any_tail, 1); !at || *at != 0; at = next_match(any_tail, *at + 1)) {
    const result<void> read = at ? read_back(stream_seq{*at}, add) : at.error();
    if (!read) return unequal_copy(read.error().context);
    if (step_bytes < window_bytes && ours.messages % copy_search_steps != 0) continue;
    step_bytes = 0;
    if (auto ok = origin_.go_on(); !ok) return ok;
  }
  if (ours.hash.text() == snapshot.hash.text()) return {};
  return unequal_copy(std::format("its {} messages are not the {} of the snapshot", ours.messages,
                                  snapshot.messages));
}

result<void> stream_copy::compare_one(const foreign_message& m) const {
  bool is_equal = false;
  const auto read = read_back(stream_seq{m.sequence}, [&](const auto& ours) {
    is_equal = ours.time == m.time && ours.subject == m.subject && ours.headers == m.headers
               && ours.body == m.body;
  });
  if (is_equal) return {};
  return unequal_copy(read ? std::format("message {} has changed", m.sequence)
                           : read.error().context);
}

// Additions.

result<void> stream_copy::append(const foreign_message& m) {
  if (m.sequence > last() + 1) messages_.skip(m.sequence - last() - 1, m.time);
  messages_.append(m.subject, m.headers, m.body, m.time);
  if (auto ok = compare_one(m); !ok) return ok;
  largest_ = std::max(largest_, m.headers.size() + m.body.size());
  return store_.totals().unwritten >= copy_commit_bytes ? store_.commit_here() : result<void>{};
}

result<void> stream_copy::fetch_tail() {
  while (last() < theirs_.last) {
    const std::uint64_t from = std::max(last() + 1, theirs_.first);
    std::vector<std::uint64_t> asked(std::min<std::uint64_t>(window(), theirs_.last + 1 - from));
    std::iota(asked.begin(), asked.end(), from);
    largest_ /= 2;
    std::vector<std::string> subjects;
    bool has_ended = asked.empty();
    for (auto& answer : origin_.next_messages(asked)) {
      if (!answer && answer.error().code != errc::not_found) return answer.error();
      has_ended = !answer || answer->sequence > theirs_.last;
      if (has_ended) break;
      if (answer->sequence <= last()) continue;
      if (auto ok = append(*answer); !ok) return ok;
      if (rules_.max_msgs_per_subject > 0) subjects.push_back(std::move(answer->subject));
    }
    if (has_ended && last() < theirs_.last)
      messages_.skip(theirs_.last - last(), theirs_.last_time);
    if (auto ok = is_listed_ ? result<void>{} : apply_subject_limit(subjects); !ok) return ok;
    if (auto ok = origin_.go_on(); !ok) return ok;
  }
  return {};
}

// Removals.

result<void> stream_copy::remove_gone(std::span<const std::uint64_t> suspects) {
  const auto answers = origin_.next_messages(suspects);
  for (std::size_t n = 0; n < answers.size(); ++n) {
    if (!answers[n] && answers[n].error().code != errc::not_found) return answers[n].error();
    if (answers[n] && answers[n]->sequence == suspects[n]) continue;
    if (auto ok = remove(suspects[n]); !ok) return ok;
  }
  return {};
}

/// The origin is asked, since it may have deleted a newer message instead.
result<void> stream_copy::apply_subject_limit(const std::vector<std::string>& subjects) {
  std::vector<std::uint64_t> suspects;
  const std::set<std::string_view> each(subjects.begin(), subjects.end());
  for (const std::string_view subject : each) {
    const auto state = store_.subject(subject).value(); // with this limit it is not paged
    std::uint64_t at = 0;
    for (auto left = state ? static_cast<std::int64_t>(state->messages) : 0;
         left > rules_.max_msgs_per_subject && suspects.size() < most_gets_at_once; --left) {
      const auto next = at == 0 ? value(state->first) : next_match(subject, at + 1);
      if (!next) return next.error();
      if (*next == 0) break;
      suspects.push_back(at = *next);
    }
  }
  return remove_gone(suspects);
}

result<void> stream_copy::remove_listed(const foreign_state& state) {
  const std::uint64_t first = std::min(state.first, last() + 1);
  const auto cut_front = [&] { return store_.remove_before(stream_seq{first}).needs_read; };
  if (auto ok = store_.wait_for_reads(cut_front); !ok) return ok;
  for (const std::uint64_t sequence : state.deleted)
    if (store_.contains(stream_seq{sequence}))
      if (auto ok = remove(sequence); !ok) return ok;
  while (store_.is_unsettled())
    if (const auto missing = store_.settle(copy_search_steps).needs_read)
      if (auto ok = load(*missing); !ok) return ok;
  return {};
}

result<void> stream_copy::remove_surplus() {
  if (messages() > theirs_.messages && rules_.most_listed_gaps > 0
      && theirs_.gaps <= std::min(longest_list, listed_for_a_get * messages())) {
    const auto listed = origin_.state(true);
    return listed ? remove_listed(*listed) : listed.error();
  }
  for (std::uint64_t from = 1; messages() > theirs_.messages;) {
    std::vector<std::uint64_t> suspects;
    while (suspects.size() < window()) {
      const auto next = next_match(any_tail, from);
      if (!next) return next.error();
      if (*next == 0) break;
      suspects.push_back(*next);
      from = *next + 1;
    }
    if (suspects.empty()) break;
    if (auto ok = remove_gone(suspects); !ok) return ok;
    if (auto ok = origin_.go_on(); !ok) return ok;
  }
  return {};
}

// Rounds.

result<std::uint64_t> stream_copy::follow() {
  auto state = origin_.state(false);
  if (state && state->gaps > 0 && state->gaps <= rules_.most_listed_gaps)
    state = origin_.state(true);
  if (!state) return state.error();
  theirs_ = std::move(*state);
  is_listed_ = theirs_.deleted.size() >= theirs_.gaps;
  const std::uint64_t missing = behind();
  if (auto ok = fetch_tail(); !ok) return ok.error();
  if (auto ok = remove_listed(theirs_); !ok) return ok.error();
  // In each round, so that its time shows before the pause.
  if (auto ok = is_listed_ ? result<void>{} : remove_surplus(); !ok) return ok.error();
  if (auto ok = origin_.go_on(); !ok) return ok.error();
  return missing;
}

result<void> stream_copy::summarize() {
  while (const auto work = store_.plan_compaction()) {
    if (auto ok = work->run(); !ok) return ok;
    store_.compacted(*work);
    if (auto ok = store_.commit_here(); !ok) return ok;
    if (auto ok = origin_.go_on(); !ok) return ok;
  }
  for (storage::step_result step; !step.is_done;) {
    step = store_.settle(copy_search_steps);
    if (auto ok = step.needs_read ? load(*step.needs_read) : origin_.go_on(); !ok) return ok;
  }
  return {};
}

result<void> stream_copy::settle(std::uint64_t at_least, bool is_fed) {
  for (int round = 0; round < most_settling_rounds; ++round) {
    const auto fetched = follow();
    if (!fetched) return fetched.error();
    if (theirs_.last < std::max(at_least, last()) || (*fetched > 0 && !is_fed)) continue;
    // Age limits go on removing, so a smaller count asks for another round.
    if (messages() == theirs_.messages || (is_fed && messages() < theirs_.messages))
      return store_.commit_here();
    if (is_listed_ && *fetched == 0) break;
  }
  return error{
      errc::unavailable,
      std::format("the copy has {} messages up to sequence {}, and nats-server {} up to {}",
                  messages(), last(), theirs_.messages, std::max(theirs_.last, at_least))};
}

} // namespace troupe::jetstream

#include "actors/mqtt/retained/retained_core.hpp"

#include <algorithm>
#include <functional>

#include "protocol/invariant.hpp"
#include "protocol/mqtt/message_headers.hpp"
#include "protocol/mqtt/store_subjects.hpp"
#include "protocol/subject/subject.hpp"

namespace troupe::mqtt {

void retained_core::on_request(std::string_view bytes, std::string_view reply) {
  auto asked = read_page_request(bytes, reply);
  if (!asked || waiting_bytes_ > most_waiting_bytes) return;
  if (!waiting_.emplace(std::string(reply), asked->number).second) return;
  request_line& line = asked->from.empty() ? new_ : costly_;
  line.push_back({std::move(*asked), std::string(reply)});
  waiting_bytes_ += line.back().bytes();
}

store_step retained_core::work(const store_turn& turn) {
  if (turn.is_reading) return {};
  step_budget for_new, for_costly, for_upkeep;
  std::optional<stream_seq> missing;
  if (turn.takes_deliveries) {
    const auto missing_for_new = serve_new(turn, for_new);
    while (!costly_.empty() && for_costly && !missing)
      missing = serve_first(costly_, turn, for_costly);
    if (missing_for_new) missing = missing_for_new;
    if (missing) return {false, missing};
  }
  missing = follow(for_upkeep);
  if (!missing) missing = remove_due(turn.unix_ns / jetstream::millisecond_ns, for_upkeep);
  return {!for_new || !for_costly || !for_upkeep, missing};
}

bool retained_core::is_cheap(const page_request& asked, step_budget& budget) const {
  constexpr size_t few_looks = page_writer::most_looks / 8;
  if (!has_wildcard(asked.filter)) return true;
  const storage::stream_store& store = stream_.store();
  const uint64_t steps_before = store.steps();
  std::string from;
  const storage::step_result step =
      store.subjects(std::string(retained_prefix) + asked.filter, from, few_looks,
                     [](std::string_view, const storage::subject_total&) {});
  budget.spend((store.steps() - steps_before) / 4);
  return step.is_done;
}

std::optional<stream_seq> retained_core::serve_new(const store_turn& turn, step_budget& budget) {
  while (!new_.empty() && budget) {
    if (!is_cheap(new_.front().what, budget)) {
      costly_.push_back(std::move(new_.front()));
      new_.pop_front();
    } else if (const auto missing = serve_first(new_, turn, budget)) {
      return missing;
    }
  }
  return std::nullopt;
}

std::optional<stream_seq> retained_core::serve_first(request_line& line, const store_turn& turn,
                                                     step_budget& budget) {
  waiting_request& first = line.front();
  if (const auto missing = serve(first, turn, budget)) return missing;
  waiting_bytes_ -= first.bytes();
  waiting_.erase(std::pair{first.reply, first.what.number});
  line.pop_front();
  return std::nullopt;
}

std::optional<stream_seq> retained_core::serve(waiting_request& request, const store_turn& turn,
                                               step_budget& budget) {
  constexpr size_t looks_at_once = 256;
  const storage::stream_store& store = stream_.store();
  const std::string filter = std::string(retained_prefix) + request.what.filter;
  std::string from = request.what.from;
  page_writer page;
  std::vector<std::pair<std::string, stream_seq>> found;
  bool has_more = true, is_cut = false;
  for (size_t looks = 0; has_more && !is_cut && looks < page_writer::most_looks;
       looks += looks_at_once) {
    found.clear();
    const storage::step_result step =
        store.subjects(filter, from, looks_at_once,
                       [&](std::string_view subject, const storage::subject_total& state) {
                         found.emplace_back(subject, state.last);
                       });
    invariant(!step.needs_read); // this stream is not paged
    has_more = !step.is_done;
    budget.spend(has_more ? looks_at_once / 4 : 4);
    for (const auto& [subject, seq] : found) {
      const auto record = store.read(seq);
      if (jetstream::would_wait(record) && page.is_empty()) return seq;
      is_cut = page.is_full() || jetstream::would_wait(record);
      if (is_cut) {
        from = subject;
        break;
      }
      budget.spend(record);
      if (record)
        page.add({record->subject.substr(retained_prefix.size()), record->headers, record->body},
                 turn.unix_ns / jetstream::millisecond_ns);
      else port_.report("damaged", "a retained message cannot be read, and is not delivered");
    }
  }
  page.finish(request.what, has_more || is_cut ? from : std::string(), turn.max_payload,
              [&](std::string_view bytes) { port_.send(request.reply, {}, bytes); });
  return std::nullopt;
}

std::optional<stream_seq> retained_core::follow(step_budget& budget) {
  const storage::stream_store& store = stream_.store();
  if (removals_.size() > 2 * store.totals().messages + 1024) {
    std::erase_if(removals_, [&](const auto& one) { return !store.contains(one.second); });
    std::ranges::make_heap(removals_, std::greater{});
  }
  while (budget) {
    const storage::search_result next = store.next(any_tail, next_, 1);
    if (next.what != storage::search_result::outcome::found) break;
    const auto record = store.read(next.sequence);
    if (jetstream::would_wait(record)) return next.sequence;
    budget.spend(record);
    next_ = next.sequence + 1;
    if (!record) continue;
    const auto due_ms = record->body.empty()
                            ? record->time / jetstream::millisecond_ns + marker_life_ms
                            : expiry_of(record->headers);
    if (!due_ms) continue;
    removals_.emplace_back(*due_ms, next.sequence);
    std::ranges::push_heap(removals_, std::greater{});
  }
  return std::nullopt;
}

int64_t retained_core::next_due_ms() const {
  return removals_.empty() || !stream_.clock().is_trusted() ? INT64_MAX : removals_.front().first;
}

std::optional<stream_seq> retained_core::remove_due(int64_t now_ms, step_budget& budget) {
  // With a history, an older value of the topic would come back.
  const stream_config& config = stream_.config();
  const bool may_remove = !config.deny_delete && config.max_msgs_per_subject == 1;
  for (; next_due_ms() <= now_ms && budget; budget.spend()) {
    if (may_remove)
      if (const auto missing = stream_.remove_acked(removals_.front().second).needs_read)
        return missing;
    std::ranges::pop_heap(removals_, std::greater{});
    removals_.pop_back();
  }
  return std::nullopt;
}

} // namespace troupe::mqtt

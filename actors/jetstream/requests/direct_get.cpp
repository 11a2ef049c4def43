// DIRECT.GET: messages as they are, with headers that tell where they lie.
#include "protocol/jetstream/direct_get.hpp"

#include <algorithm>
#include <functional>

#include "actors/jetstream/requests/stream_requests.hpp"
#include "config/version.hpp"
#include "protocol/headers.hpp"
#include "protocol/subject/subject.hpp"

namespace troupe::jetstream {

namespace {

/// One step of one request.
struct direct_get_step {
  stream_request& request;
  const stream_core& core;
  const stream_facts& facts;
  answer_sink& out;
  const storage::stream_store& store = core.store();
  const message_get_request& what = request.get;
  step_budget budget{};

  request_step refuse(unsigned status, std::string_view description) {
    out.answer(header_builder(status, description).finish(), {}, {});
    return {};
  }
  request_step not_found() { return refuse(404, "Message Not Found"); }

  request_step run() {
    if (!std::exchange(request.is_parsed, true)) {
      if (check_required_api_level(request.headers, config::jetstream_api_level))
        return refuse(412, "Required Api Level");
      const auto why = request.key.empty()
                           ? read_direct_get(request.body, request.get, facts.size_factor)
                           : read_direct_get(request.key, request.body, request.get);
      if (why) return refuse(why->status, why->description);
    }
    if (what.batch != 0 || !what.multi_last.empty()) {
      if (!request.batch) request.batch = std::make_unique<direct_batch_progress>();
      return what.multi_last.empty() ? send_batch(*request.batch) : send_lasts(*request.batch);
    }
    const answer<stream_seq> found = request.search.step(store, what);
    if (!found.value) return request_step::after(found);
    return send(*found.value, nullptr).value_or(request_step{});
  }

  /// Nothing if the message was sent.
  std::optional<request_step> send(stream_seq seq, direct_batch_progress* batch) {
    const auto m = store.read(seq);
    if (is_unreadable(m)) return refuse(500, unreadable_text(seq));
    if (would_wait(m)) return request_step{request_step::outcome::needs_read, seq};
    if (!m) return not_found();
    budget.spend(m);
    std::optional<direct_get_place> place;
    if (batch) {
      place = {batch->pending > 0 ? --batch->pending : 0, value(std::exchange(batch->last, seq))};
      ++batch->sent;
      batch->sent_bytes += std::ssize(m->subject) + std::ssize(m->headers) + std::ssize(m->body);
    }
    std::string& text = request.response;
    text.clear();
    if (!what.no_hdr || !what.multi_last.empty())
      write_direct_get_headers(text, core.config().name, as_stored_message(*m), place);
    const std::size_t header_bytes = text.size();
    const std::string_view whole = text.append(m->body);
    out.answer(whole.substr(0, header_bytes), whole.substr(header_bytes), seq);
    return std::nullopt;
  }

  bool is_full(const direct_batch_progress& batch) const {
    const std::int64_t most = what.max_bytes != 0 ? std::min(what.max_bytes, facts.max_direct_bytes)
                                                  : facts.max_direct_bytes;
    return batch.sent > 0 && (batch.sent_bytes >= most || batch.sent == what.batch);
  }

  request_step end(const direct_batch_progress& batch, std::optional<std::uint64_t> up_to) {
    out.answer(direct_get_end({batch.pending, value(batch.last)}, up_to), {}, batch.last);
    return {};
  }

  request_step send_batch(direct_batch_progress& batch) {
    if (!batch.matches) {
      const answer<stream_seq> start = what.start_time ? sequence_at(store, *what.start_time)
                                                       : answer<stream_seq>{stream_seq{what.seq}};
      if (!start.value) return request_step::after(start);
      batch.next = *start.value;
      batch.count.emplace(batch.next, storage::message_count::changes::unreported);
      batch.matches.emplace(what.next_by_subj.empty() ? std::string(any_tail) : what.next_by_subj,
                            static_cast<std::size_t>(std::max<std::int64_t>(what.batch, 1)));
    }
    if (batch.count) {
      const storage::step_result step =
          store.advance(*batch.count, batch.matches->filters(), items_per_step);
      if (!step.is_done) return request_step::of(step);
      batch.pending = batch.count->messages();
      batch.next = batch.count->first();
      batch.count.reset();
    }
    while (what.batch > 0 && batch.pending > 0 && !is_full(batch)) {
      if (!budget) return {request_step::outcome::again};
      const std::uint64_t steps = store.steps();
      const answer<stream_seq> next = batch.matches->step(store, batch.next);
      if (!next.value) return request_step::after(next);
      budget.spend(static_cast<std::size_t>(store.steps() - steps));
      if (*next.value == stream_seq{}) batch.pending = 0;
      else if (const auto stop = send(batch.next, &batch)) return *stop;
      ++batch.next;
    }
    return batch.sent == 0 && what.batch > 0 ? not_found() : end(batch, std::nullopt);
  }

  request_step send_lasts(direct_batch_progress& batch) {
    if (!batch.up_to && what.up_to_time) {
      const answer<stream_seq> behind = sequence_at(store, *what.up_to_time);
      if (!behind.value) return request_step::after(behind);
      batch.up_to = *behind.value - 1;
    }
    if (!batch.up_to)
      batch.up_to = what.up_to_seq > 0 ? stream_seq{what.up_to_seq} : store.totals().last;
    std::vector<stream_seq>& left = batch.lasts.found;
    if (batch.pending == 0) {
      const answer<bool> fits =
          batch.lasts.step(store, what.multi_last, *batch.up_to, max_direct_get_subjects);
      if (!fits.value) return request_step::after(fits);
      if (!*fits.value) return refuse(413, "Too Many Results");
      if (left.empty()) return refuse(404, "No Results");
      std::erase_if(left, [this](stream_seq seq) { return value(seq) < what.seq; });
      std::ranges::sort(left, std::greater{});
      batch.pending = left.size();
    }
    for (; !left.empty() && !is_full(batch); left.pop_back()) {
      if (!budget) return {request_step::outcome::again};
      if (const auto stop = send(left.back(), &batch)) return *stop;
    }
    return end(batch, value(*batch.up_to));
  }
};

} // namespace

request_step serve_direct_get(stream_request& request, const stream_core& core,
                              const stream_facts& facts, answer_sink& out) {
  return direct_get_step{request, core, facts, out}.run();
}

} // namespace troupe::jetstream

#include "actors/jetstream/requests/redrive_call.hpp"

#include <algorithm>
#include <utility>

#include "protocol/client/go_quote.hpp"
#include "protocol/subject/subject.hpp"

namespace troupe::jetstream {
namespace {

constexpr std::size_t letter_bytes_per_batch = 512 << 10, takers_per_item = 8;

/// Mirrors, sources and watchers show the content of the stream, so they get each job.
bool works_off_jobs(const consumer_config& config) {
  return !config.direct && !config.sourcing && config.ack != ack_policy::flow_control
         && config.deliver != deliver_policy::last_per_subject
         && (config.is_durable() || config.ack != ack_policy::none);
}

/// Those of `takers` at which the job has not died. None if one of its own is gone: any of the
/// others may have replaced that.
std::vector<const consumer_core*> bystanders_of(std::vector<const consumer_core*> takers,
                                                const std::vector<job_death>& deaths) {
  for (const job_death& death : deaths)
    if (std::erase_if(takers, [&](const auto* one) { return one->name() == death.consumer; }) == 0)
      return {};
  std::erase_if(takers, [](const auto* one) { return !works_off_jobs(one->config()); });
  return takers;
}

struct redrive_call {
  using outcome = answer<redrive_response>;

  stream_core& core;
  consumer_set& consumers;
  std::int64_t now;
  held_answers& republished;
  step_budget budget{};

  outcome operator()(const read_letters& asked) {
    const storage::stream_store& store = core.store();
    const stream_seq last = std::min(asked.last, store.totals().last);
    redrive_response out{.next = asked.from};
    for (std::size_t bytes = 0;
         budget && bytes < letter_bytes_per_batch && out.letters.size() < letters_per_batch;) {
      const storage::search_result next = store.next(any_tail, out.next, 1);
      if (next.what != storage::search_result::outcome::found || next.sequence > last) {
        out.next = asked.last + 1;
        break;
      }
      const auto m = store.read(next.sequence);
      if (would_wait(m) && out.next == asked.from) return {.needs_read = next.sequence};
      if (would_wait(m)) break;
      budget.spend(m);
      out.next = next.sequence + 1;
      if (!m) out.letters.push_back({.place = {next.sequence}, .is_damaged = true});
      if (!m || !matches_filter(m->subject, asked.filter)) continue;
      bytes += m->subject.size() + m->headers.size() + m->body.size();
      out.letters.push_back({{m->sequence, m->time},
                             std::string(m->subject),
                             std::string(m->headers),
                             std::string(m->body)});
    }
    return {std::move(out)};
  }

  outcome operator()(const find_letters& asked) const {
    if (core.config().sealed || core.config().deny_delete)
      return {.why = make_api_error(api_errc::stream_msg_delete_failed,
                                    "message delete not permitted")};
    redrive_response out;
    for (const letter_place& place : asked.places) {
      if (out.found.size() == removals_per_step(consumers.all().size())) break;
      const auto m = core.store().read(place.sequence);
      if (!m && m.error().code != errc::not_found) {
        if (!out.found.empty()) break;
        if (would_wait(m)) return {.needs_read = place.sequence};
        return {
            .why = make_api_error(api_errc::stream_general_error, unreadable_text(place.sequence))};
      }
      const bool is_there = m && m->time == place.time;
      out.found.push_back(is_there ? 1 : 0);
      if (is_there && asked.removes) core.remove_acked(place.sequence, std::string(m->subject));
    }
    if (asked.removes) ++consumers.moves().redrive_removals;
    core.note_removals();
    return {std::move(out)};
  }

  outcome operator()(const store_jobs& asked) {
    redrive_response out{.epoch = consumers.receipts().epoch()};
    for (const redriven_job& job : asked.jobs) {
      if (!budget || out.epoch != asked.epoch) break;
      budget.spend(1 + (job.headers.size() + job.body.size()) / 1024);
      out.refusals.push_back(store_job(job, asked.is_forced));
    }
    return {std::move(out)};
  }

  outcome operator()(const drop_receipts& asked) const {
    for (const letter_id letter : asked.letters)
      consumers.receipts().drop(letter);
    return {redrive_response{.epoch = consumers.receipts().epoch()}};
  }

  /// Returns the refusal.
  std::string store_job(const redriven_job& job, bool is_forced) {
    std::vector<job_death> deaths = job.deaths;
    std::erase_if(deaths,
                  [&](const auto& one) { return consumers.receipts().contains(one.letter); });
    if (deaths.empty()) return {};
    if (std::string why = redrive_obstacle(core.config(), job.subject, is_forced); !why.empty())
      return why;
    const std::vector<const consumer_core*> takers = consumers.takers_of(job.subject);
    budget.spend(takers.size() * deaths.size() / takers_per_item);
    const std::vector<const consumer_core*> bystanders = bystanders_of(takers, deaths);
    job_exclusions& exclusions = consumers.exclusions();
    if (exclusions.total() + bystanders.size() > job_exclusions::most)
      return "consumer " + go_quote(exclusions.slowest())
             + " has yet to pass too many redriven jobs of others: let it read on, or delete it";
    incoming_message m{message_origin::redrive, job.subject, job.headers, job.body};
    if (const objection found = core.check(m, nullptr, now))
      return found->why ? found->why->description : "the stream cannot check it";
    if (!m.is_wanted) return "no consumer takes its subject, so the stream would drop it";
    const stream_seq seq = core.append(m, now, republished).seq;
    if (!core.store().contains(seq)) return "it is larger than the stream's max_bytes";
    consumers.moves().last_redriven = seq;
    consumers.receipts().add(seq, deaths);
    for (const consumer_core* one : bystanders)
      if (seq >= one->cursor().position()) exclusions.add(one->name(), one->created(), seq);
    return {};
  }
};

} // namespace

answer<redrive_response> serve_redrive(const redrive_request& request, stream_core& core,
                                       consumer_set& consumers, std::int64_t now,
                                       held_answers& republished) {
  return std::visit(redrive_call{core, consumers, now, republished}, request);
}

} // namespace troupe::jetstream

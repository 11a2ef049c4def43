#include "actors/jetstream/requests/redrive_call.hpp"

#include <algorithm>
#include <utility>
#include <variant>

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

/// The newest message that `max_msgs` or `max_bytes` would remove for such growth, or 0. The stream
/// has to be within both.
storage::attempt<stream_seq> last_pushed_out(const stream_config& config,
                                             const storage::stream_store& store, bool adds_message,
                                             std::uint64_t size) {
  const storage::store_state all = store.totals();
  stream_seq last{};
  if (adds_message && config.max_msgs > 0 && std::cmp_greater_equal(all.messages, config.max_msgs))
    last = all.first;
  if (config.max_bytes <= 0) return {last};
  const auto most = static_cast<std::uint64_t>(config.max_bytes);
  std::uint64_t room = most - std::min(most, all.bytes);
  for (stream_seq at = all.first; room < size && at <= all.last; at = store.next_live(at + 1)) {
    const storage::attempt<std::uint64_t> freed = store.size_of(at);
    if (freed.needs_read) return {{}, freed.needs_read};
    room += freed.known;
    last = at;
  }
  return {last};
}

struct job_passes {};
struct job_refused {
  std::string why;
};
/// Nothing has changed, and the job has to be repeated.
struct job_waits {
  std::optional<stream_seq> needs_read{};
};
using job_verdict = std::variant<job_passes, job_refused, job_waits>;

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
      if (is_there && asked.removes
          && core.remove_acked(place.sequence, std::string(m->subject)).needs_read) {
        if (!out.found.empty()) break;
        return {.needs_read = place.sequence};
      }
      out.found.push_back(is_there ? 1 : 0);
    }
    if (asked.removes) {
      ++consumers.moves().redrive_removals;
      core.demand_sync();
    }
    core.note_removals();
    return {std::move(out)};
  }

  outcome operator()(const store_jobs& asked) {
    // Without jobs: the command has published one, of which a backup has to learn.
    if (asked.jobs.empty()) consumers.moves().last_redriven = core.store().totals().last;
    redrive_response out{.epoch = consumers.receipts().epoch()};
    for (const redriven_job& job : asked.jobs) {
      if (!budget || out.epoch != asked.epoch) break;
      budget.spend(1 + (job.headers.size() + job.body.size()) / 1024);
      const job_verdict verdict = store_job(job, asked.is_forced);
      if (const auto* waits = std::get_if<job_waits>(&verdict)) {
        if (out.refusals.empty()) return {.needs_read = waits->needs_read};
        break;
      }
      const auto* refused = std::get_if<job_refused>(&verdict);
      out.refusals.push_back(refused != nullptr ? refused->why : std::string());
    }
    return {std::move(out)};
  }

  outcome operator()(const drop_receipts& asked) const {
    for (const letter_id letter : asked.letters)
      consumers.receipts().drop(letter);
    return {redrive_response{.epoch = consumers.receipts().epoch()}};
  }

  /// A redrive outruns the workers. A limit that discards old messages would then remove jobs whose
  /// letters are deleted already.
  job_verdict check_room(const incoming_message& m, const std::vector<job_death>& deaths,
                         const std::vector<const consumer_core*>& takers, bool is_forced) {
    const stream_config& config = core.config();
    const storage::stream_store& store = core.store();
    std::uint64_t size = store.size_of(m.subject.size(), m.headers.size(), m.body.size());
    if (config.max_bytes > 0 && std::cmp_greater(size, config.max_bytes))
      return job_refused{"it is larger than the stream's max_bytes"};
    if (const storage::step_result step = core.enforce_totals(); !step.is_done)
      return job_waits{step.needs_read};
    const auto would_drop = [](const std::string& who) {
      return "the stream is full, and would drop a job that " + who
             + " yet to finish: repeat the command later, or raise the stream's limits";
    };
    storage::subject_state there;
    if (config.max_msgs_per_subject > 0) there = store.subject(m.subject).value().value_or(there);
    const bool replaces =
        there.messages > 0 && std::cmp_greater_equal(there.messages, config.max_msgs_per_subject);
    if (replaces) size -= std::min(size, store.size_of(there.first).value());
    const auto [last, missing] = last_pushed_out(config, store, !replaces, size);
    if (missing) return job_waits{missing};
    if (!replaces && last == stream_seq{}) return job_passes{};
    if (config.retention != retention_policy::limits)
      return job_refused{would_drop("its consumers have")};
    for (const consumer_core* one : takers)
      if (replaces && works_off_jobs(one->config()) && one->needs(there.first, m.subject))
        return job_refused{would_drop("consumer " + go_quote(one->name()) + " has")};
    if (last == stream_seq{}) return job_passes{};
    std::vector<const consumer_core*> receivers; // beside those where it has died
    if (bystanders_of(takers, deaths).empty()) receivers = takers;
    std::ranges::sort(receivers);
    budget.spend(consumers.all().size() / takers_per_item);
    for (const auto& [name, one] : consumers.all()) {
      const bool is_own =
          std::ranges::count(deaths, name, &job_death::consumer) > 0
          || (works_off_jobs(one.config()) && std::ranges::binary_search(receivers, &one));
      if (!is_own && (is_forced || !works_off_jobs(one.config()))) continue;
      using found = storage::search_result::outcome;
      const storage::search_result oldest = consumers.find(name)->oldest_message();
      if (oldest.what == found::needs_read) return job_waits{oldest.sequence};
      if (oldest.what == found::more) return job_waits{};
      if (oldest.what == found::found && oldest.sequence <= last)
        return job_refused{
            would_drop("consumer " + go_quote(name) + " has")
            + (is_own ? "" : ". If nobody reads that consumer, use --origin with --force")};
    }
    return job_passes{};
  }

  job_verdict store_job(const redriven_job& job, bool is_forced) {
    std::vector<job_death> deaths = job.deaths;
    std::erase_if(deaths,
                  [&](const auto& one) { return consumers.receipts().contains(one.letter); });
    if (deaths.empty()) return job_passes{};
    if (std::string why = redrive_obstacle(core.config(), job.subject, is_forced); !why.empty())
      return job_refused{why};
    const std::vector<const consumer_core*> takers = consumers.takers_of(job.subject);
    budget.spend(takers.size() * deaths.size() / takers_per_item);
    const std::vector<const consumer_core*> bystanders = bystanders_of(takers, deaths);
    job_exclusions& exclusions = consumers.exclusions();
    if (exclusions.total() + bystanders.size() > job_exclusions::most)
      return job_refused{
          "consumer " + go_quote(exclusions.slowest())
          + " has yet to pass too many redriven jobs of others: let it read on, or delete it"};
    incoming_message m{message_origin::redrive, job.subject, job.headers, job.body};
    if (const objection found = core.check(m, nullptr, now)) {
      if (found->what == publish_result::outcome::needs_read && found->seq != stream_seq{})
        return job_waits{found->seq};
      return job_refused{found->why ? found->why->description : "the stream cannot check it"};
    }
    if (!m.is_wanted)
      return job_refused{"no consumer takes its subject, so the stream would drop it"};
    if (job_verdict room = check_room(m, deaths, takers, is_forced);
        !std::holds_alternative<job_passes>(room))
      return room;
    const stream_seq seq = core.append(m, now, republished).seq;
    consumers.moves().last_redriven = seq;
    consumers.receipts().add(seq, deaths);
    for (const consumer_core* one : bystanders)
      if (seq >= one->cursor().position()) exclusions.add(one->name(), one->created(), seq);
    return job_passes{};
  }
};

} // namespace

answer<redrive_response> serve_redrive(const redrive_request& request, stream_core& core,
                                       consumer_set& consumers, std::int64_t now,
                                       held_answers& republished) {
  return std::visit(redrive_call{core, consumers, now, republished}, request);
}

} // namespace troupe::jetstream

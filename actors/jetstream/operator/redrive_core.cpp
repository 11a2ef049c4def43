#include "actors/jetstream/operator/redrive_core.hpp"

#include <algorithm>

#include "protocol/client/go_quote.hpp"
#include "protocol/headers.hpp"
#include "protocol/jetstream/dead_letter.hpp"

namespace troupe::jetstream {
namespace {

/// The contents are compared, so that a forged letter cannot stand in for a genuine one.
bool is_further_death(const redriven_job& known, const redriven_job& job) {
  return !job.original.empty() && known.deaths.size() < letters_per_job
         && known.subject == job.subject && known.headers == job.headers && known.body == job.body
         && std::ranges::count(known.deaths, job.deaths[0].consumer, &job_death::consumer) == 0;
}

std::vector<letter_id> letters_of_jobs(const std::vector<redriven_job>& jobs) {
  std::vector<letter_id> all;
  for (const redriven_job& job : jobs)
    for (const job_death& death : job.deaths)
      all.push_back(death.letter);
  return all;
}

error senseless_redrive_answer() { return {errc::malformed, "the server's answer makes no sense"}; }

} // namespace

result<void> redrive_core::begin() {
  auto letters = repeat_within(timeout_, port_,
                               [&](auto timeout) { return port_.stream(wishes_.stream, timeout); });
  if (!letters) return letters.error();
  if (letters->config.deny_delete || letters->config.sealed)
    return error{errc::unavailable, "the stream denies deletions, so its letters would stay"};
  next_ = std::max(next_, wishes_.first);
  last_ = wishes_.last == stream_seq{} ? letters->last : std::min(letters->last, wishes_.last);
  checks_.emplace(port_, wishes_, std::move(letters->config), timeout_);
  return {};
}

result<redrive_response> redrive_core::ask(const std::string& stream,
                                           const redrive_request& request) {
  attempts_ = 0;
  return repeat_within(timeout_, port_, [&](auto timeout) {
    ++attempts_;
    return port_.ask(stream, request, timeout);
  });
}

result<void> redrive_core::send_batch() {
  auto page = ask(wishes_.stream,
                  read_letters{next_, last_, wishes_.subject.empty() ? ">" : wishes_.subject});
  if (!page) return page.error();
  if (page->next <= next_) return senseless_redrive_answer();
  for (auto& [origin, jobs] : take_jobs(std::move(*page))) {
    if (wishes_.is_dry_run) count(origin, letters_of_jobs(jobs).size());
    else if (auto ok = send_back(origin, std::move(jobs)); !ok) return ok;
  }
  return {};
}

std::map<std::string, redrive_core::job_list> redrive_core::take_jobs(redrive_response page) {
  std::map<std::string, job_list> all;
  std::map<std::pair<std::string, std::string>, std::size_t> by_original;
  places_.clear();
  next_ = page.next;
  for (stored_letter& letter : page.letters) {
    const letter_place place = letter.place;
    if (has_enough(places_.size())) {
      next_ = place.sequence;
      break;
    }
    const std::string origin(find_header(letter.headers, dead_stream_header).value_or(""));
    if (!wishes_.origin.empty() && origin != wishes_.origin && !letter.is_damaged) continue;
    auto job = checks_->job_of(std::move(letter), origin);
    if (!job) {
      on_failure_(place.sequence, job.error().context);
      continue;
    }
    places_[job->deaths[0].letter] = place;
    job_list& jobs = all[origin];
    const auto [known, is_new] = by_original.try_emplace({origin, job->original});
    if (!is_new && is_further_death(jobs[known->second], *job)) {
      jobs[known->second].deaths.push_back(std::move(job->deaths[0]));
    } else {
      known->second = jobs.size();
      jobs.push_back(std::move(*job));
    }
  }
  return all;
}

result<void> redrive_core::send_back(const std::string& origin, job_list jobs) {
  while (!jobs.empty()) {
    if (std::vector<letter_id> stored = store(origin, jobs); !stored.empty()) {
      const auto removed = find(stored, true);
      if (!removed)
        return error{removed.error().code, "letters are sent back, but not deleted: "
                                               + removed.error().context + "; repeat the command"};
      count(origin, removed->size());
      // Receipts that stay do no harm.
      if (const auto done = ask(origin, drop_receipts{std::move(stored)}))
        epochs_[origin] = done->epoch;
    }
    if (auto ok = drop_finished(jobs); !ok) return ok;
  }
  return {};
}

std::vector<letter_id> redrive_core::store(const std::string& origin, job_list& jobs) {
  std::vector<letter_id> stored;
  redrive_request request = store_jobs{epochs_[origin], wishes_.takes_claimed, std::move(jobs)};
  auto& left = std::get<store_jobs>(request);
  while (!left.jobs.empty()) {
    auto said = ask(origin, request);
    if (said && said->epoch != left.epoch) {
      epochs_[origin] = said->epoch;
      break;
    }
    if (said && (said->refusals.empty() || said->refusals.size() > left.jobs.size()))
      said = senseless_redrive_answer();
    if (!said) {
      checks_->give_up(origin, said.error());
      for (const redriven_job& job : std::exchange(left.jobs, {}))
        fail(job, "stream " + go_quote(origin) + ": " + said.error().context);
      break;
    }
    auto job = left.jobs.begin();
    for (const std::string& refusal : said->refusals) {
      if (refusal.empty())
        std::ranges::transform(job->deaths, std::back_inserter(stored), &job_death::letter);
      else fail(*job, refusal);
      ++job;
    }
    left.jobs.erase(left.jobs.begin(), job);
  }
  jobs = std::move(left.jobs);
  return stored;
}

result<std::vector<letter_id>> redrive_core::find(const std::vector<letter_id>& letters,
                                                  bool removes) {
  std::vector<letter_id> there;
  for (auto at = letters.begin(); at != letters.end();) {
    find_letters request{{}, removes};
    std::transform(at, letters.end(), std::back_inserter(request.places),
                   [this](letter_id one) { return places_.at(one); });
    const auto said = ask(wishes_.stream, request);
    if (!said) return said.error();
    if (said->found.empty() || said->found.size() > request.places.size())
      return senseless_redrive_answer();
    for (const std::uint8_t is_there : said->found) {
      // An attempt without an answer may have removed it.
      if (is_there != 0 || (removes && attempts_ > 1)) there.push_back(*at);
      ++at;
    }
  }
  return there;
}

/// Afterwards the letters of `jobs` were seen later than their origin's epoch.
result<void> redrive_core::drop_finished(job_list& jobs) {
  auto there = find(letters_of_jobs(jobs), false);
  if (!there) return there.error();
  std::ranges::sort(*there);
  for (redriven_job& job : jobs)
    std::erase_if(job.deaths, [&](const job_death& one) {
      return !std::ranges::binary_search(*there, one.letter);
    });
  std::erase_if(jobs, [](const redriven_job& job) { return job.deaths.empty(); });
  return {};
}

void redrive_core::fail(const redriven_job& job, const std::string& why) const {
  for (const job_death& death : job.deaths)
    on_failure_(places_.at(death.letter).sequence, why);
}

void redrive_core::count(const std::string& origin, std::size_t letters) {
  sent_ += letters;
  if (letters > 0) by_origin_[origin] += letters;
}

} // namespace troupe::jetstream

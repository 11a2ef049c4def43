#include "actors/jetstream/consumer/job_exclusions.hpp"

#include <algorithm>
#include <utility>

namespace troupe::jetstream {
namespace {

stream_seq first_undelivered(const storage::consumer_state& state) {
  const auto held = std::ranges::find_if(state.pending, storage::is_held);
  return held != state.pending.end() ? held->stream : state.delivered.stream + 1;
}

} // namespace

void job_exclusions::load(std::span<const storage::stored_consumer> stored,
                          const storage::stream_store& store) {
  std::map<std::string_view, const storage::stored_consumer*> by_name;
  for (const storage::stored_consumer& one : stored) {
    if (!one.name.starts_with(entry_prefix)) continue;
    if (by_name.empty())
      for (const storage::stored_consumer& any : stored)
        by_name[any.name] = &any;
    const std::string name = one.name.substr(entry_prefix.size());
    // An older release may have replaced the consumer, or delivered these jobs.
    const storage::stored_consumer* consumer = by_name[name];
    entry its{one.number};
    if (consumer != nullptr && consumer->created == one.created && !entries_.contains(name)) {
      const stream_seq first = first_undelivered(consumer->state);
      for (const storage::pending_message& m : one.state.pending)
        if (m.stream >= first && store.contains(m.stream)) its.jobs.insert(m.stream);
    }
    total_ += its.jobs.size();
    if (!its.jobs.empty()) entries_.emplace(name, std::move(its));
    else if (log_ != nullptr) log_->remove(one.number);
  }
}

std::string job_exclusions::slowest() const {
  const auto at = std::ranges::max_element(entries_, {},
                                           [](const auto& one) { return one.second.jobs.size(); });
  return at == entries_.end() ? std::string() : at->first;
}

void job_exclusions::add(const std::string& consumer, std::int64_t created, stream_seq job) {
  entry& its = entries_[consumer];
  if (log_ != nullptr) {
    if (its.jobs.empty())
      its.number = log_->create(std::string(entry_prefix) + consumer, "", created);
    log_->delivered(its.number, job, storage::consumer_seq{1}, 0, 1);
  }
  its.jobs.insert(job);
  ++total_;
  lowest_ = std::min(lowest_, job);
}

void job_exclusions::erase_present(std::string_view consumer, stream_seq job) {
  entry& its = entries_.find(consumer)->second;
  if (its.jobs.size() == 1) return forget(consumer);
  its.jobs.erase(job);
  --total_;
  if (log_ != nullptr) log_->acked(its.number, job);
}

void job_exclusions::erase_before(stream_seq end) {
  if (end <= lowest_) return;
  lowest_ = stream_seq{UINT64_MAX};
  for (auto at = entries_.begin(); at != entries_.end();) {
    auto& [name, its] = *at++;
    if (log_ != nullptr && its.jobs.first() < end)
      log_->acked_up_to(its.number, end - 1, storage::consumer_seq{1});
    total_ -= its.jobs.size();
    its.jobs.erase_before(end);
    total_ += its.jobs.size();
    if (its.jobs.empty()) forget(name);
    else lowest_ = std::min(lowest_, its.jobs.first());
  }
}

void job_exclusions::forget(std::string_view consumer) {
  const auto at = entries_.find(consumer);
  if (at == entries_.end()) return;
  total_ -= at->second.jobs.size();
  if (log_ != nullptr) log_->remove(at->second.number);
  entries_.erase(at);
}

} // namespace troupe::jetstream

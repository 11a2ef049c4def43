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

void job_exclusions::load(const storage::log_content& stored, const storage::stream_store& store) {
  std::map<std::string_view, const storage::stored_consumer*> by_name;
  for (storage::metadata_marks& one : stored.metadata.marks(storage::metadata_kind::excluded)) {
    if (by_name.empty())
      for (const storage::stored_consumer& any : stored.consumers)
        by_name[any.name] = &any;
    const std::string& name = one.entry.key();
    // A stored entry may be of a replaced consumer, or name jobs that are delivered.
    const auto consumer = by_name.find(name);
    entry its{one.entry};
    if (consumer != by_name.end() && consumer->second->created == one.entry.created()
        && !entries_.contains(name)) {
      const stream_seq first = first_undelivered(consumer->second->state);
      for (const storage::metadata_mark& m : one.marks)
        if (m.key >= first && store.contains(m.key)) its.jobs.insert(m.key);
    }
    total_ += its.jobs.size();
    if (!its.jobs.empty()) entries_.emplace(name, std::move(its));
    else if (log_ != nullptr) one.entry.remove(*log_);
  }
}

std::string job_exclusions::slowest() const {
  const auto at = std::ranges::max_element(entries_, {},
                                           [](const auto& one) { return one.second.jobs.size(); });
  return at == entries_.end() ? std::string() : at->first;
}

void job_exclusions::add(const std::string& consumer, std::int64_t created, stream_seq job) {
  auto at = entries_.find(consumer);
  if (at == entries_.end()) {
    entry added{storage::metadata_writer(storage::metadata_kind::excluded, consumer, created)};
    at = entries_.emplace(consumer, std::move(added)).first;
  }
  entry& its = at->second;
  if (log_ != nullptr) its.logged.put(*log_, {job});
  its.jobs.insert(job);
  ++total_;
  lowest_ = std::min(lowest_, job);
}

void job_exclusions::erase_present(std::string_view consumer, stream_seq job) {
  entry& its = entries_.find(consumer)->second;
  if (its.jobs.size() == 1) return forget(consumer);
  its.jobs.erase(job);
  --total_;
  if (log_ != nullptr) its.logged.erase(*log_, job);
}

void job_exclusions::erase_before(stream_seq end) {
  if (end <= lowest_) return;
  lowest_ = stream_seq{UINT64_MAX};
  for (auto at = entries_.begin(); at != entries_.end();) {
    auto& [name, its] = *at++;
    if (log_ != nullptr && its.jobs.first() < end) its.logged.erase_through(*log_, end - 1);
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
  if (log_ != nullptr) at->second.logged.remove(*log_);
  entries_.erase(at);
}

} // namespace troupe::jetstream

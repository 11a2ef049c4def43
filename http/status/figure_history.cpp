#include "http/status/figure_history.hpp"

#include <algorithm>
#include <set>
#include <utility>
#include <vector>

namespace troupe::http {
namespace {

struct found_backlog {
  const std::string* account;
  const consumer_info* info;

  std::uint64_t size() const {
    return info->num_pending + static_cast<std::uint64_t>(info->num_ack_pending);
  }
  figure_history::consumer_name name() const { return {*account, info->stream_name, info->name}; }
  backlog_sample sample(observe::wall_time now) const {
    return {now, info->num_pending, static_cast<std::uint64_t>(info->num_ack_pending)};
  }
};

} // namespace

bool figure_history::is_due(observe::wall_time now) const {
  return node_.empty() || now < node_.back().at - least_distance
         || now - node_.back().at >= least_distance;
}

void figure_history::add(const node_sample& sample, const observe::jetstream_snapshot* streams) {
  keep_last_hour(node_, sample.at);
  node_.push_back(sample);
  for (auto& [name, one] : consumers_) {
    keep_last_hour(one.samples, sample.at);
    one.latest = 0;
  }
  if (streams != nullptr) add_backlogs(*streams, sample.at);
  std::erase_if(consumers_, [](const auto& one) {
    return std::ranges::all_of(
        one.second.samples, [](const backlog_sample& s) { return s.undelivered + s.unacked == 0; });
  });
}

void figure_history::add_backlogs(const observe::jetstream_snapshot& streams,
                                  observe::wall_time now) {
  std::set<std::pair<std::string_view, std::string_view>> led;
  std::vector<found_backlog> unknown;
  for (const observe::jetstream_account_snapshot& account : streams.accounts)
    for (const observe::stream_snapshot& stream : account.streams) {
      if (stream.is_follower()) continue;
      led.emplace(account.name, stream.info.config.name);
      for (const consumer_info& consumer : stream.consumers) {
        const found_backlog found{&account.name, &consumer};
        if (found.size() == 0) continue;
        const auto known = consumers_.find(found.name());
        if (known == consumers_.end()) {
          unknown.push_back(found);
          continue;
        }
        known->second.samples.push_back(found.sample(now));
        known->second.latest = found.size();
      }
    }
  std::multimap<std::uint64_t, decltype(consumers_)::iterator> by_size;
  for (auto at = consumers_.begin(); at != consumers_.end(); ++at) {
    if (at->second.latest == 0 && led.contains({at->first[0], at->first[1]}))
      at->second.samples.push_back({now});
    by_size.emplace(at->second.latest, at);
  }
  // The largest backlogs displace those that are less than half as large.
  std::ranges::sort(unknown, std::greater<>{}, &found_backlog::size);
  for (const found_backlog& found : unknown) {
    if (consumers_.size() >= most_consumers) {
      if (by_size.empty() || by_size.begin()->first * 2 >= found.size()) break;
      consumers_.erase(by_size.extract(by_size.begin()).mapped());
    }
    consumers_[found.name()] = {{found.sample(now)}, found.size()};
  }
}

client_traffic figure_history::latest_client_rates() const {
  if (node_.size() < 2) return {};
  const node_sample &now = node_.back(), &before = node_[node_.size() - 2];
  return now.clients.rates_since(before.clients, now.at - before.at);
}

std::deque<backlog_sample> figure_history::backlog_of(const consumer_name& consumer) const {
  const auto known = consumers_.find(consumer);
  return known == consumers_.end() ? std::deque<backlog_sample>{} : known->second.samples;
}

} // namespace troupe::http

#include "actors/links/standby_core.hpp"

#include "protocol/peer/publish_group.hpp"

namespace troupe::links {
namespace {

constexpr source_kinds members_in_cluster = kinds(source_kind::reactor, source_kind::peer);
constexpr source_kinds members_behind_gateway = kinds(source_kind::gateway);

bool is_pull_subject(std::string_view subject) {
  return subject.starts_with("$JS.API.CONSUMER.MSG.NEXT.");
}

size_t parked_bytes_of(const parked_pull& one) {
  return sizeof one + one.subject.size() + one.reply.size() + one.payload.size();
}

} // namespace

standby_core::standby_core(interest_core& interest) : interest_(interest) {
  interest_.watch_handover_groups([this](const wanted_filter& filter, const interest_source& by) {
    if ((kinds(by.kind) & (members_in_cluster | members_behind_gateway)) == 0) return;
    const bool is_lost = by.kind == source_kind::peer && by.owner == nullptr;
    if (is_publish_group(filter.queue()) || is_end_group(filter.queue())
        || (is_pull_subject(filter.subject())
            && (is_lost || vacant_.contains(filter_key(filter.subject(), filter.queue())))))
      note(filter);
  });
}

void standby_core::note(const wanted_filter& filter) {
  source_kinds members = 0;
  for (const claim& c : filter.claims)
    members |= kinds(c.by->kind);
  changes_.push_back({filter_key(filter.subject(), filter.queue()),
                      (members & members_in_cluster) != 0       ? &here_
                      : (members & members_behind_gateway) != 0 ? &far_
                                                                : nullptr});
}

void standby_core::advance(nanos now) {
  for (auto& [filter, wanted] : std::exchange(changes_, {})) {
    if (is_end_group(filter.second)) {
      filter.second = publish_group_of(filter.second);
      if (cancel_end(filter)) withdraw_except(nullptr, filter, now);
    } else if (!is_publish_group(filter.second)) {
      interest_.set(here_, filter.first, filter.second, wanted == nullptr ? 1 : 0, now);
      if (wanted != nullptr) cancel_end(filter);
      else if (vacant_.emplace(filter, now + lasts_for).second)
        ends_.emplace(now + lasts_for, filter);
    } else if (wanted != nullptr) {
      cancel_end(filter);
      interest_.set(*wanted, filter.first, filter.second, 1, now);
      withdraw_except(wanted, filter, now);
    } else if (interest_.match(publish_probe_subject(filter.second)).queues.empty()) {
      withdraw_except(nullptr, filter, now); // no shard here would hold the messages
    } else if (vacant_.emplace(filter, now + lasts_for).second) {
      ends_.emplace(now + lasts_for, filter);
    }
  }
  while (deadline() <= now) {
    const filter_key filter = ends_.begin()->second;
    cancel_end(filter);
    withdraw_except(nullptr, filter, now);
  }
}

void standby_core::withdraw_except(const interest_source* source, const filter_key& filter,
                                   nanos now) {
  for (interest_source* other : {&here_, &far_})
    if (other != source) interest_.set(*other, filter.first, filter.second, 0, now);
}

bool standby_core::cancel_end(const filter_key& filter) {
  const auto found = vacant_.extract(filter);
  if (found) ends_.erase({found.mapped(), filter});
  if (const auto pulls = parked_.extract(filter))
    for (parked_pull& one : pulls.mapped()) {
      parked_bytes_ -= parked_bytes_of(one);
      due_.push_back(std::move(one));
    }
  return !found.empty();
}

bool standby_core::park_if_vacant(const routing::message& m,
                                  std::span<const std::string_view> groups) {
  if (!is_pull_subject(m.subject) || m.trace != nullptr || parked_bytes_ > most_parked_bytes)
    return false;
  for (const std::string_view group : groups) {
    const filter_key filter(m.subject, group);
    if (is_publish_group(group) || !vacant_.contains(filter)) continue;
    std::vector<parked_pull>& all = parked_[filter];
    all.push_back({filter.first, filter.second, std::string(m.reply), std::string(m.payload),
                   m.header_bytes, m.producer, m.wants_untaken || m.watch != nullptr});
    parked_bytes_ += parked_bytes_of(all.back());
    return true;
  }
  return false;
}

} // namespace troupe::links

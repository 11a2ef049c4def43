#include "actors/links/named_publishers.hpp"

#include <algorithm>

#include "actors/session/publisher_pacing.hpp"

namespace troupe::links {
namespace {

/// An unused name is kept for notices that are still under way.
constexpr nanos name_lifetime = std::chrono::seconds(30);
/// Half of all, so that a free one is soon found.
constexpr size_t most_names = publisher_name_bound / 2;

} // namespace

void named_publishers::name_if_wanted(std::string_view account, nanos now) {
  if (!is_watched(run_.hurry) && now >= asked_until_) {
    const auto known = names_.find({run_.who.reactor, run_.who.id});
    if (known == names_.end()) return;
    const publisher& one = by_name_.at(known->second);
    if (!one.is_held() && now >= one.noticed_until) return;
  }
  name_run(account, now);
}

void named_publishers::name_run(std::string_view account, nanos now) {
  run_.is_named = true;
  const uint32_t name = name_of(run_.who, now);
  if (name == 0) return;
  is_open_ = true;
  named_account_ = account;
  port_.send_signal({pace_signal::kind::publisher, name, run_.hurry}, account);
}

void named_publishers::end_run() {
  if (std::exchange(is_open_, false))
    port_.send_signal({pace_signal::kind::publisher}, named_account_);
  run_ = {};
}

/// 0: there are too many.
uint32_t named_publishers::name_of(const routing::producer_ref& who, nanos now) {
  if (now >= swept_at_ + name_lifetime) forget_unused(now);
  auto known = names_.find({who.reactor, who.id});
  if (known == names_.end()) {
    if (names_.size() >= most_names) return 0;
    do
      last_name_ = std::max((last_name_ + 1) % publisher_name_bound, flow_count);
    while (!by_name_.try_emplace(last_name_, publisher{who}).second);
    known = names_.emplace(key{who.reactor, who.id}, last_name_).first;
  }
  by_name_.at(known->second).used_at = now;
  return known->second;
}

void named_publishers::forget_unused(nanos now) {
  swept_at_ = now;
  std::erase_if(names_, [&](const auto& entry) {
    const publisher& one = by_name_.at(entry.second);
    return !one.is_held() && now >= one.used_at + name_lifetime && by_name_.erase(entry.second) > 0;
  });
}

void named_publishers::on_asked(nanos now) { looks_until_ = asked_until_ = now + naming_time; }

void named_publishers::on_notice(uint32_t name, pace_notice notice, bool is_link_slow, nanos now) {
  const auto known = by_name_.find(name);
  if (known == by_name_.end()) return;
  publisher& one = known->second;
  looks_until_ = one.noticed_until = now + naming_time;
  if (!is_call_to_hurry(notice)) notice.link = link_;
  const bool was_held = one.is_held();
  switch (notice.what) {
  case pace_order::hold:
    if (one.holds++ == 0) port_.pace(one.who, notice);
    break;
  case pace_order::release:
    if (one.holds > 0 && --one.holds == 0) port_.pace(one.who, notice);
    break;
  case pace_order::lag:
  case pace_order::lag_over:
    change_lags(one, notice);
    break;
  case pace_order::stall:
    break;
  case pace_order::kept_up:
    if (is_link_slow && one.lags == 0) break;
    if (is_link_slow) notice.link = 0; // or the link's next `lag` would cancel the report
    port_.pace(one.who, notice);
    break;
  }
  if (one.is_held() != was_held) was_held ? --held_ : ++held_;
}

/// The publisher hears of each change. Between its first and its last lag that takes a pair.
void named_publishers::change_lags(publisher& one, const pace_notice& notice) {
  const bool begins = notice.what == pace_order::lag;
  if (!begins && one.lags == 0) return;
  const bool stays_held = begins ? one.lags++ > 0 : --one.lags > 0;
  if (!stays_held) return port_.pace(one.who, notice);
  port_.pace(one.who, begins ? notice : pace_notice{pace_order::lag});
  port_.pace(one.who, {pace_order::lag_over});
}

void named_publishers::on_heard(nanos now) {
  heard_at_ = now;
  if (held_ > 0) looks_until_ = now + naming_time;
  set_lapsed(false);
}

void named_publishers::on_deadline(nanos now) {
  if (now >= deadline()) set_lapsed(true);
}

void named_publishers::set_lapsed(bool has_lapsed) {
  if (std::exchange(has_lapsed_, has_lapsed) == has_lapsed) return;
  for (const auto& [name, one] : by_name_) {
    if (one.holds > 0) port_.pace(one.who, {has_lapsed ? pace_order::release : pace_order::hold});
    if (one.lags > 0) port_.pace(one.who, {has_lapsed ? pace_order::lag_over : pace_order::lag});
  }
}

} // namespace troupe::links

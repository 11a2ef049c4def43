#include "actors/links/peer_publishers.hpp"

namespace troupe::links {

void peer_publishers::on_publisher(std::string_view account, uint32_t name, haste hurry) {
  constexpr size_t most_accounts = (uint64_t{1} << number_bits) / publisher_name_bound;
  current_ = 0;
  hurry_ = haste::none;
  if (name == 0) return;
  auto known = account_numbers_.find(account);
  if (known == account_numbers_.end()) {
    if (accounts_.size() == most_accounts) return;
    known = account_numbers_.emplace(account, static_cast<uint32_t>(accounts_.size())).first;
    accounts_.emplace_back(known->first);
  }
  current_ = uint64_t{known->second} * publisher_name_bound + name;
  hurry_ = hurry;
}

void peer_publishers::on_notice(uint64_t number, pace_notice notice, nanos now) {
  // nats-server stalls no publisher for a reader on another server, so a hurried one runs freely.
  if (notice.what == pace_order::stall) return;
  const bool begins = notice.what == pace_order::hold || notice.what == pace_order::lag;
  const bool ends = notice.what == pace_order::release || notice.what == pace_order::lag_over;
  if (begins && holds_++ == 0) renewed_at_ = now;
  if (ends && holds_ > 0) --holds_;
  const auto name = static_cast<uint32_t>(number % publisher_name_bound);
  if (name >= flow_count) {
    // A reader behind a further link must not pass for one here, nor that link for this one.
    notice.reader += notice.link * 0x9e3779b1;
    notice.link = 0;
    if (const uint64_t account = number / publisher_name_bound; account < accounts_.size())
      port_.send_signal({pace_signal::kind::notice, name, haste::none, notice}, accounts_[account]);
  } else if (begins) {
    ++unnamed_holds_;
    ask_for_names(now);
  } else if (ends && unnamed_holds_ > 0) {
    --unnamed_holds_;
  }
}

void peer_publishers::ask_for_names(nanos now) {
  if (now < asks_again_at_) return;
  asks_again_at_ = now + hold_renewal_interval;
  port_.send_signal({pace_signal::kind::ask_for_names}, {});
}

void peer_publishers::on_deadline(nanos now) {
  if (now < deadline()) return;
  renewed_at_ = now;
  if (unnamed_holds_ > 0) ask_for_names(now);
  port_.send_signal({pace_signal::kind::renewal}, {});
}

} // namespace troupe::links

#include "actors/jetstream/api/use_checks.hpp"

#include <cstdint>
#include <memory>

#include "protocol/fair_share.hpp"
#include "protocol/headers.hpp"
#include "protocol/jetstream/scope_header.hpp"
#include "protocol/jetstream/use_check_header.hpp"

namespace troupe::jetstream {
namespace {

use_check check_of_use(const observe::scoped_use& use) {
  std::string subject = "$JS.API.CONSUMER.INFO.";
  subject.append(use.of.stream).append(".").append(use.of.consumer);
  std::int32_t header_bytes = -1;
  std::string headers =
      add_header(add_scope(subject, {}, header_bytes, use.scope), use_check_header, "1");
  return {std::string(use.account), std::move(subject), std::move(headers),
          std::make_shared<observe::audited_call>(use.head(), observe::audit_rule::use,
                                                  api_call::consumer_info,
                                                  observe::request_details(use.subject, {}))};
}

std::int64_t weight_of_use(const std::string& key) { return 1 + std::ssize(key) / 1024; }

} // namespace

std::optional<use_check> use_checks::add(const observe::scoped_use& use, nanos now) {
  key_.clear();
  key_.append(std::to_string(value(use.producer)));
  key_.append(" ").append(use.of.prefix).append(" ").append(use.scope);
  if (const auto known = known_.find(key_); known != known_.end()) {
    std::optional<use_check>& next = known->second.next;
    if (next) next->call->repeat();
    else next = check_of_use(use);
    return std::nullopt;
  }
  const auto own = weights_.find(use.account);
  if (has_share(own == weights_.end() ? 0 : own->second, total_weight_, max_known_uses))
    remember(key_, use.account, now);
  return check_of_use(use);
}

void use_checks::remember(std::string key, std::string_view account, nanos now) {
  const auto own = weights_.try_emplace(std::string(account)).first;
  const auto use = known_.try_emplace(std::move(key), known_use{own}).first;
  order_.emplace_back(now + interval, use);
  own->second += weight_of_use(use->first);
  total_weight_ += weight_of_use(use->first);
}

void use_checks::forget(by_use::iterator use) {
  const by_account::iterator own = use->second.account;
  own->second -= weight_of_use(use->first);
  total_weight_ -= weight_of_use(use->first);
  if (own->second == 0) weights_.erase(own);
  known_.erase(use);
}

std::vector<use_check> use_checks::take_due(nanos now) {
  std::vector<use_check> due;
  for (; next_due() <= now; order_.pop_front()) {
    const by_use::iterator at = order_.front().second;
    if (!at->second.next) {
      forget(at);
      continue;
    }
    due.push_back(*std::exchange(at->second.next, std::nullopt));
    order_.emplace_back(now + interval, at);
  }
  return due;
}

} // namespace troupe::jetstream

#include "actors/session/rate_choice.hpp"

#include <utility>

#include "actors/observe/incidents.hpp"
#include "actors/observe/logger.hpp"
#include "actors/observe/units.hpp"
#include "protocol/client/go_quote.hpp"

namespace troupe {
namespace {

/// The key of a callout's user is new for each connection, and its name need not be unique.
std::string bucket_owner(const rated_publisher& who, const config::rate_limit& limit) {
  if (who.user->token) return who.user->identity;
  if (!who.user->by_callout) return who.user->name;
  return std::format("{} {} {}", limit.msgs, limit.bytes, who.shown_name());
}

config::rate_limit limit_by_tags(std::span<const std::string> tags, const std::string& account,
                                 const std::string& user) {
  const tagged_rate_limit found = rate_limit_of_tags(tags);
  if (found.ignored.empty()) return found.limit;
  observe::incident event;
  event.kind = observe::incident_kind::tag_ignored;
  event.account = account;
  event.user = user;
  event.detail = go_quote(found.ignored.substr(0, 200))
                 + " is neither troupe.rate_msgs:N nor troupe.rate_bytes:N with a plain number";
  observe::record_incident(std::move(event));
  return found.limit;
}

std::string rates_text(const config::rate_limit& limit) {
  const std::string msgs = limit.msgs > 0 ? observe::format_count(limit.msgs, "message") : "";
  const std::string bytes =
      limit.bytes > 0 ? observe::format_bytes(static_cast<double>(limit.bytes)) : "";
  return msgs + (msgs.empty() || bytes.empty() ? "" : " and ") + bytes + " a second";
}

} // namespace

rate_gate::bucket_pair choose_rate_buckets(rate_buckets& all, const rated_publisher& who,
                                           rate_bucket::nanos now) {
  const std::string& account = who.account.name();
  const auto options = who.account.rules();
  const auto bucket = [&](config::rate_limit limit, std::optional<std::string> owner) {
    const bool has_limit = limit != config::rate_limit{};
    std::shared_ptr<rate_bucket> found;
    if (has_limit || who.had_limit) found = all.find(account, std::move(owner), limit, now);
    return has_limit ? found : nullptr;
  };
  std::shared_ptr<rate_bucket> of_user;
  if (const user_rules* user = who.user) {
    const config::rate_limit limit =
        user->tags.empty() ? user->rate : limit_by_tags(user->tags, account, user->name);
    if (limit != config::rate_limit{} || who.had_limit)
      of_user = bucket(limit, bucket_owner(who, limit));
  }
  const config::rate_limit of_account =
      options->claims ? limit_by_tags(options->claims->tags, account, {}) : options->rate;
  return {of_user, bucket(of_account, std::nullopt)};
}

std::string describe_awaited_limit(const rate_gate& gate) {
  const bool is_of_user = gate.waits_for_user();
  return std::format("its {} may publish {}", is_of_user ? "user" : "account",
                     rates_text(gate.buckets().at(is_of_user ? 0 : 1)->limit()));
}

} // namespace troupe

#include "actors/cluster/route_link.hpp"

#include <utility>

#include "actors/observe/logger.hpp"
#include "protocol/client/go_quote.hpp"

namespace troupe::cluster {

void route_link::authorized(bool accepted) {
  contained([&] {
    core_.authorized(accepted);
    resume();
  });
}

void route_link::after_input() {
  if (const auto who = std::exchange(introduced_, std::nullopt))
    owner_.on_introduction(*this, *who);
  if (std::exchange(resumes_, false)) resume();
}

void route_link::admit(const route_slot& slot, const peer_info& self, links::link_role role) {
  core_.admit(slot, self);
  directory_.add(*this, std::move(role));
  resumes_ = true;
  arm();
}

void route_link::on_deadline(nanos now) {
  if (std::exchange(resumes_, false)) resume();
  core_.on_deadline(now);
}

void route_link::apply(const route_permissions_ptr& rules) {
  if (rules && rules_ ? *rules == *rules_ : rules == rules_) return;
  directory_.restrict(
      *this,
      [&] {
        rules_ = rules;
        is_restricted_ = rules != nullptr;
      },
      [&](std::string_view filter, std::string_view) { return !rules || rules->exports(filter); });
}

void route_link::change_interest(const peer_op& change) {
  note_activity();
  if (rules_ && change.kind == peer_op_kind::subscribe && !rules_->exports(change.subject))
    return log::debug("Can not export {}, ignoring remote subscription request",
                      go_quote(change.subject));
  directory_.on_interest(*this, change);
}

void route_link::log_error(std::string_view text) {
  log::error("{} - rid:{} - {}", host(), static_cast<uint64_t>(id_), text);
  owner_.on_error(*this, text);
}

} // namespace troupe::cluster

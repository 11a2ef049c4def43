// The interest modes of a gateway connection, in the accounts of one directory.
//
// Pure.
#pragma once

#include <optional>
#include <set>
#include <string>

#include "actors/gateway/optimistic_interest.hpp"
#include "actors/links/jetstream_border.hpp"
#include "actors/links/link_filter.hpp"

namespace troupe::gateway {

/// Takes the operations of `gateway_port::on_interest`, and passes on those that routing applies.
class outbound_filter final : public links::link_filter {
public:
  explicit outbound_filter(bool is_optimistic, api_border border = api_border::open)
      : border_(border) {
    if (is_optimistic) optimistic_.emplace();
  }

  bool is_restricted() const override { return optimistic_ || border_ != api_border::open; }
  bool has_permissions() const override { return false; }
  bool may_send(std::string_view account, std::string_view subject,
                std::string_view queue) const override {
    return links::may_cross_outward(border_, subject, queue)
           && links::may_reach_group(border_, queue)
           && (!queue.empty() || !optimistic_ || optimistic_->wants(account, subject));
  }
  bool keeps_interest(std::string_view filter, std::string_view queue) const override {
    return links::may_cross_outward(border_, filter, queue);
  }
  bool takes_interest(peer_op& change) override;
  links::interest_mode mode_in(std::string_view account) const override;

private:
  std::optional<optimistic_interest> optimistic_;
  api_border border_;
};

/// Switches each account to interest-only mode before its first line of interest.
class inbound_filter final : public links::link_filter {
public:
  explicit inbound_filter(std::string own_cluster, api_border border = api_border::open)
      : own_cluster_(std::move(own_cluster)), border_(border) {}

  bool is_restricted() const override { return border_ != api_border::open; }
  bool has_permissions() const override { return false; }
  bool may_announce(std::string_view filter) const override {
    return links::may_cross_inward(border_, filter);
  }
  std::string lines_before(const peer_interest& interest) override;
  links::interest_mode mode_in(std::string_view account) const override {
    return {.is_announced = announced_.contains(account)};
  }

private:
  std::string own_cluster_;
  api_border border_;
  std::set<std::string, std::less<>> announced_;
};

} // namespace troupe::gateway

// The permissions of a leaf connection as its proxy applies them to what leaves. Its `leaf_core`
// judges what arrives.
//
// Pure. Reads only those parts of the permissions that do not change after the admission.
#pragma once

#include <memory>
#include <string>
#include <utility>

#include "actors/leaf/leaf_permissions.hpp"
#include "actors/links/link_filter.hpp"
#include "protocol/peer/leaf_request_info.hpp"

namespace troupe::leaf {

class leaf_filter final : public links::link_filter {
public:
  /// A request of the account `here` is shown to the peer as one of `there`, unless that is empty.
  leaf_filter(std::shared_ptr<const leaf_permissions> permissions, std::string here,
              std::string there)
      : permissions_(std::move(permissions)), here_(std::move(here)), there_(std::move(there)) {}

  bool is_restricted() const override { return true; }
  bool may_announce(std::string_view filter) const override {
    return permissions_->may_announce(filter);
  }
  bool may_send(std::string_view, std::string_view subject, std::string_view queue) const override {
    return permissions_->may_send(subject, queue);
  }
  bool may_trace_to(std::string_view subject) const override {
    return permissions_->may_receive(subject);
  }
  std::optional<std::string> headers_for_peer(std::string_view block) const override {
    if (there_.empty() || there_ == here_) return std::nullopt;
    return with_requester_account(block, there_, here_);
  }
  bool tracks_replies() const override { return permissions_->allows_responses(); }

private:
  std::shared_ptr<const leaf_permissions> permissions_;
  std::string here_, there_;
};

} // namespace troupe::leaf

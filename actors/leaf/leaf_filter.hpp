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

class leaf_filter : public links::link_filter {
public:
  explicit leaf_filter(std::shared_ptr<const leaf_permissions> permissions)
      : permissions_(std::move(permissions)) {}

  bool is_restricted() const override { return true; }
  bool has_permissions() const override { return permissions_->has_rules(); }
  bool may_announce(std::string_view filter) const override {
    return permissions_->may_announce(filter);
  }
  bool may_send(std::string_view, std::string_view subject, std::string_view queue) const override {
    return permissions_->may_send(subject, queue);
  }
  bool may_trace_to(std::string_view subject) const override {
    return permissions_->may_receive(subject);
  }
  bool tracks_replies() const override { return permissions_->allows_responses(); }

private:
  std::shared_ptr<const leaf_permissions> permissions_;
};

/// Shows a request of the account `here` to the peer as one of `there`.
class renaming_leaf_filter final : public leaf_filter {
public:
  renaming_leaf_filter(std::shared_ptr<const leaf_permissions> permissions, std::string here,
                       std::string there)
      : leaf_filter(std::move(permissions)), here_(std::move(here)), there_(std::move(there)) {}

  std::optional<std::string> headers_for_peer(std::string_view block) const override {
    return with_requester_account(block, there_, here_);
  }

private:
  std::string here_, there_;
};

} // namespace troupe::leaf

// The watched publishers whose messages a subscriber got while it had a backlog.
//
// They hear that it keeps up once it has worked that off. By then they may wait for a slower
// reader, and send no further message that could be reported. Pure; an empty one is a null pointer.
#pragma once

#include <algorithm>
#include <memory>
#include <vector>

#include "actors/session/reader_pacing.hpp"

namespace troupe {

class owed_reports {
public:
  bool empty() const { return !to_; }

  void add(const routing::producer_ref& who) {
    if (!to_) to_ = std::make_unique<std::vector<routing::producer_ref>>();
    if (to_->size() < most && std::find(to_->rbegin(), to_->rend(), who) == to_->rend())
      to_->push_back(who);
  }

  void send(const reader_terms& terms) {
    if (const auto to = std::move(to_))
      for (const routing::producer_ref& who : *to)
        terms.port.pace(who, {pace_order::kept_up, terms.id});
  }

private:
  /// So many hurried publishers crowd the slower reader, which then hurries all.
  static constexpr size_t most = 32;

  std::unique_ptr<std::vector<routing::producer_ref>> to_;
};

} // namespace troupe

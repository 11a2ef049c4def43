// Gives a message to a link, in the form that the link's kind and the server there need.
#pragma once

#include <string>

#include "actors/links/delivery_core.hpp"

namespace troupe::links {

class line_writer {
public:
  explicit line_writer(std::string account) : account_(std::move(account)) {}

  /// `origin`: the leaf cluster that it came from. `reply_prefix` is put before its reply subject.
  /// False: it was dropped.
  bool write(const delivery_target& to, const routing::message& m, std::string_view origin,
             std::string_view reply_prefix);

private:
  std::string_view queues_of(const delivery_target& to);

  const std::string account_;
  std::string reply_, queues_;
};

} // namespace troupe::links

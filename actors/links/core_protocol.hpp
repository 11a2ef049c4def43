// The part of a `link_protocol` that only passes bytes and time on to the link's pure core.
//
// On the link's reactor.
#pragma once

#include <string_view>

#include "actors/links/link_connection.hpp"

namespace troupe::links {

/// `Self` derives from it, has it as a friend, and has a member `core_`.
template <class Self>
class core_protocol : public link_protocol {
public:
  size_t on_bytes(std::string_view in) final { return core().on_bytes(in, now()); }
  size_t needed() const final { return core().needed(); }
  bool is_waiting() const final { return core().is_waiting(); }
  nanos deadline() const override { return core().deadline(); }
  void on_deadline(nanos at) override { core().on_deadline(at); }
  void on_life_sign() final { core().on_life_sign(); }
  nanos round_trip() const final { return core().round_trip(); }
  void end(closed_reason why, std::string_view err) final { core().end(why, err); }

protected:
  explicit core_protocol(link_connection& connection) : connection_(connection) {}
  ~core_protocol() = default;

  link_connection& connection() const { return connection_; }
  nanos now() const { return connection_.home().now(); }

private:
  auto& core() { return static_cast<Self*>(this)->core_; }
  const auto& core() const { return static_cast<const Self*>(this)->core_; }

  link_connection& connection_;
};

} // namespace troupe::links

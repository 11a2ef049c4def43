// The publishers of the other server as readers here know them, and the way back for notices.
//
// A message's publisher is its account and the name that came before it. Without a name it is the
// flow of its subject: a hold on that asks the other server for names.
//
// Pure: signals, notices and the time come in, signals go to the port.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "actors/links/pacing_port.hpp"

namespace troupe::links {

class peer_publishers {
public:
  /// A publisher's number has 18 bits for its account and 18 for its name.
  static constexpr int number_bits = 36;

  explicit peer_publishers(pacing_port& port) : port_(port) {}

  /// Of the message that is being read; 0: it has no name.
  uint64_t current_number() const { return current_; }
  haste current_haste() const { return hurry_; }
  /// `name` is 0 at the end of a publisher's messages.
  void on_publisher(std::string_view account, uint32_t name, haste hurry);

  /// From a reader here.
  void on_notice(uint64_t number, pace_notice notice, nanos now);
  nanos deadline() const { return holds_ > 0 ? renewed_at_ + hold_renewal_interval : nanos::max(); }
  void on_deadline(nanos now);

private:
  void ask_for_names(nanos now);

  pacing_port& port_;
  uint64_t current_ = 0;
  haste hurry_ = haste::none;
  std::map<std::string, uint32_t, std::less<>> account_numbers_;
  std::vector<std::string_view> accounts_; // by number
  size_t holds_ = 0, unnamed_holds_ = 0;   // all, and those of them without a name
  nanos renewed_at_{}, asks_again_at_{};
};

} // namespace troupe::links

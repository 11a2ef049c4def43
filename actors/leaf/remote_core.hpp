// When a remote is dialed, and at which of its URLs.
//
// Pure: time is an argument, and chance comes from a seed.
#pragma once

#include <chrono>
#include <cstdint>
#include <optional>
#include <random>
#include <string>
#include <vector>

#include "protocol/peer/leaf_url.hpp"

namespace troupe::leaf {

class remote_core {
public:
  using nanos = std::chrono::nanoseconds;
  static constexpr size_t most_discovered = 256;

  /// `urls`: at least one. The first dial is due at once.
  remote_core(std::vector<leaf_url> urls, bool shuffles, uint32_t seed);

  /// When to call `begin_dial`; never while a dial or a connection is under way.
  nanos deadline() const { return due_; }
  /// The next URL in turn, with the login of another one if it has none.
  const leaf_url& begin_dial();
  void on_admitted();
  /// The dial has failed or the connection has ended. The next dial comes after `penalty`, one
  /// `interval` (two, then four after many failures) and a random part of one more.
  void on_ended(nanos interval, nanos penalty, nanos now);
  /// The servers that the hub lists now, as host:port. They replace those listed before.
  void discover(const std::vector<std::string>& addresses);

  const leaf_url& current() const { return current_; }
  /// The hosts that the certificate at the current URL may be issued to. Discovered addresses are
  /// mostly numbers, and certificates name hosts.
  std::vector<std::string> certificate_names() const;
  /// Dials since the last admission.
  int64_t attempts() const { return attempts_; }
  uint64_t losses() const { return losses_; }
  /// The end of the first dial that has failed since the last admission.
  std::optional<nanos> down_since() const { return down_since_; }

private:
  std::vector<leaf_url> urls_; // the configured ones first
  size_t configured_, next_ = 0;
  leaf_url current_;
  bool shuffles_;
  std::minstd_rand chance_;
  nanos due_{};
  std::optional<nanos> down_since_;
  int64_t attempts_ = 0;
  uint64_t losses_ = 0;
};

} // namespace troupe::leaf

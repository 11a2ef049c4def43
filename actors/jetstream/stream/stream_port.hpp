// The account's subjects, as the cores of a stream's consumers and sources see them.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace troupe::jetstream {

struct pull_event;

/// A status, an advisory or a request.
struct notice {
  std::string to;
  std::string headers{};
  std::string body{};
  std::string reply{};
  bool wants_no_responders = false;
};

/// All calls are allowed in the middle of a match.
class stream_port {
public:
  virtual bool has_interest(std::string_view subject) const = 0;
  /// Where the account's mappings send the subject, if not there; empty: nowhere.
  virtual std::optional<std::string> map(std::string_view, std::uint64_t /*chance*/) const {
    return std::nullopt;
  }
  /// Publishes in this turn, after the slice of deliveries that is under way.
  virtual void post(notice what) = 0;
  /// For the stream's next leader.
  virtual void on_pull(const pull_event&) {}

protected:
  ~stream_port() = default;
};

} // namespace troupe::jetstream

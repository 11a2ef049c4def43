// A channel's requests to the JetStream API. Pure, over the channel's port.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <string_view>
#include <utility>

#include "actors/mqtt/channel/channel_port.hpp"
#include "protocol/jetstream/api_error.hpp"
#include "protocol/json/reader.hpp"

namespace troupe::mqtt {

/// A JSON document of a peer. What is missing, or of another type, is empty or 0.
class json_value {
public:
  json_value() = default;
  explicit json_value(simdjson::dom::element value) : value_(value), exists_(true) {}
  /// Lives until the reader's next document.
  static json_value read(json_reader& reader, std::string_view json);

  bool exists() const { return exists_; }
  json_value operator[](std::string_view key) const;
  std::string_view text() const;
  uint64_t number() const;
  bool flag() const;
  /// Of an object or an array, whose keys are empty.
  void for_each(const std::function<void(std::string_view, const json_value&)>& visit) const;

private:
  simdjson::dom::element value_;
  bool exists_ = false;
};

/// A response or a PubAck. It does not exist if nobody has answered in time.
struct api_answer : json_value {
  bool is_ok() const { return exists() && !(*this)["error"].exists(); }
  bool is(api_errc code) const {
    return (*this)["error"]["err_code"].number() == make_api_error(code).err_code;
  }
  /// The same request may succeed in a moment.
  bool is_transient() const {
    return !exists() || is(api_errc::cluster_not_avail) || is(api_errc::cluster_not_leader)
           || is(api_errc::stream_offline) || is(api_errc::stream_too_many_requests);
  }
  std::string why() const;
};

class api_calls {
public:
  using handler = std::function<void(const api_answer&)>;

  static constexpr nanos usual_patience = std::chrono::seconds(2);

  /// Answers come to `inbox` and a number.
  api_calls(channel_port& port, std::string inbox) : port_(port), inbox_(std::move(inbox)) {}

  /// `then` is called once, and never from within this call.
  void call(std::string_view tail, std::string_view body, handler then,
            nanos patience = usual_patience);
  void on_answer(uint64_t number, std::string_view body);
  void expire(nanos now);
  nanos next_due() const { return due_.empty() ? nanos::max() : due_.begin()->first; }
  bool is_idle() const { return open_.empty(); }

private:
  using deadlines = std::multimap<nanos, uint64_t>;

  channel_port& port_;
  std::string inbox_;
  std::map<uint64_t, std::pair<handler, deadlines::iterator>> open_;
  deadlines due_;
  uint64_t last_ = 0;
};

} // namespace troupe::mqtt

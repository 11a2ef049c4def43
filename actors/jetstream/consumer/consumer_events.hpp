// The advisories and metrics of one consumer. A document is built only if it has a subscriber.
#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <string_view>

#include "actors/jetstream/consumer/consumer_host.hpp"
#include "protocol/jetstream/api_time.hpp"
#include "protocol/json/writer.hpp"
#include "storage/consumer_state.hpp"

namespace troupe::jetstream {

class consumer_events {
public:
  using message = storage::pending_message;

  consumer_events(consumer_host& host, std::string_view consumer, std::int64_t now)
      : host_(host), consumer_(consumer), now_(now) {}

  void created() const;
  void deleted() const;
  void paused(const api_time& until) const;
  void pinned(std::string_view group, std::string_view id) const;
  void unpinned(std::string_view group, std::string_view reason) const;
  void naked(const message& m) const;
  void terminated(const message& m, std::string_view reason) const;
  void exhausted(const message& m) const;
  void sampled(const message& m) const;

private:
  using members = std::function<void(json_writer&)>;
  void advise(std::string_view event, std::string_view type, const members& more) const;
  void post(std::string subject, std::string_view family, std::string_view type,
            const members& more) const;

  consumer_host& host_;
  std::string_view consumer_;
  std::int64_t now_;
};

} // namespace troupe::jetstream

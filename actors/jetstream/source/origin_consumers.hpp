// The durable consumers that a stream's mirror or sources may have at their origins.
//
// Such a consumer makes a work queue or an interest stream keep messages. If its source is removed
// or takes another name, the stream therefore asks for its deletion until the origin has answered.
// The checkpoint lists all of them, so that this outlasts a restart while the origin is away.
//
// A consumer is known by the subject of that request. Pure; times are steady ones.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <utility>

#include "actors/jetstream/stream/stream_port.hpp"
#include "actors/jetstream/stream/wall_time.hpp"

namespace troupe::jetstream {

struct source_host;

class origin_consumers {
public:
  /// Notes that a source uses the consumer.
  void claim(const std::string& request);
  /// Notes that no source uses it. It keeps the origin's messages until its successors exist.
  void release(const std::string& request);
  /// Asks for its deletion at once.
  void remove(source_host& host, const std::string& request);
  void remove_all(source_host& host);
  /// Drops a consumer that does not exist, or that ends by itself.
  void forget(const std::string& request);

  bool is_unused(const std::string& request) const { return unused_.contains(request); }
  bool has_unused() const { return !unused_.empty(); }
  /// Asks for a bounded number of the deletions that are due, and returns when the next one is.
  /// `awaited`: the requests, without the consumer's name, of origins where a source still lacks
  /// its consumer.
  std::int64_t advance(source_host& host, const std::set<std::string>& awaited, std::int64_t now);
  /// Ignores a message to an inbox that is not one of `inboxes()`.
  void on_answer(std::string_view inbox, std::string_view body);
  const std::map<std::string, std::string, std::less<>>& inboxes() const { return by_inbox_; }

  /// Returns the lines for the checkpoint, each with a line end before it.
  std::string lines() const;
  /// Takes such a line without its prefix. The consumer is unused until a source claims it.
  void load(std::string_view request);
  /// Each returns true once after a change.
  bool take_change_of_lines() { return std::exchange(are_lines_changed_, false); }
  bool take_change_of_inboxes() { return std::exchange(are_inboxes_changed_, false); }
  bool has_changed_lines() const { return are_lines_changed_; }

private:
  struct deletion {
    std::string inbox{}; // empty before the first attempt
    std::int64_t due = 0;
    unsigned attempts = 0;
  };

  bool drop_deletion(const std::string& request);
  void post(source_host& host, const std::string& request, deletion& state);

  std::set<std::string> used_;
  std::map<std::string, deletion> unused_;
  std::map<std::string, std::string, std::less<>> by_inbox_; // the requests
  bool are_lines_changed_ = false, are_inboxes_changed_ = false;
};

} // namespace troupe::jetstream

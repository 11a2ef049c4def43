// The mirror or the sources of one stream.
//
// A mirror goes on behind the stream's last sequence. A source's position stands in the header of
// each message that it has copied. Those messages may be removed, so a checkpoint in the consumer
// log has all positions too; a start reads the checkpoint, then the messages behind it. Pure.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <string_view>

#include "actors/jetstream/source/source_core.hpp"
#include "actors/jetstream/stream/wall_time.hpp"
#include "storage/consumer_log.hpp"

namespace troupe::jetstream {

class source_set {
public:
  /// The checkpoint's name in the consumer log; no consumer can have it.
  static constexpr std::string_view checkpoint_name = ">sources";

  /// `log` is nullptr for a stream in memory.
  source_set(source_host host, storage::consumer_log* log) : host_(std::move(host)), log_(log) {}

  /// Follows the stream's configuration.
  void configure();
  /// After the first configure().
  void load(const storage::stored_consumer& checkpoint);
  void on_stream_deleted();

  /// `to`: the inbox. Called in the middle of a match.
  void on_message(std::string_view to, const published_message& m, std::int64_t now,
                  held_answers& out);
  /// A bounded part of the work that is due.
  request_step advance(std::int64_t now);
  std::int64_t next_deadline() const { return std::min(deadline_, checkpoint_at_); }
  /// Stages a checkpoint if one is due; true if it did.
  bool checkpoint(std::int64_t now);

  /// True once after inboxes() or serves_direct_gets() may have changed.
  bool take_change() { return std::exchange(changed_, false); }
  std::set<std::string> inboxes() const;
  /// The mirror answers direct gets of its origin.
  bool serves_direct_gets() const;
  void describe(stream_info& info, std::int64_t now) const;

private:
  request_step scan();
  void note_position(std::string_view header);

  source_host host_;
  storage::consumer_log* log_;
  std::map<std::string, source_core> sources_; // by source_key(); the mirror has the empty key
  std::map<std::string, source_core*, std::less<>> by_inbox_;
  std::set<std::string> unplaced_; // their positions are being searched
  stream_seq scan_from_{}, scan_end_{};
  storage::consumer_number checkpoint_number_{};
  std::int64_t deadline_ = never, checkpoint_at_ = never;
  bool changed_ = false;
};

} // namespace troupe::jetstream

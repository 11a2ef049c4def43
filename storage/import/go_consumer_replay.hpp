// Applies the Raft log of a consumer of nats-server to the state in its file, which is written
// late. The file may have any prefix of the log already.
//
// Pure. Safe on any bytes.
#pragma once

#include <map>
#include <string_view>

#include "protocol/jetstream/consumer_config.hpp"
#include "storage/consumer_state.hpp"
#include "storage/import/go_raft.hpp"

namespace troupe::storage {

class go_consumer_replay {
public:
  go_consumer_replay(const consumer_config& config, const consumer_state& stored);

  /// False: `data` is malformed.
  bool apply(go_op op, std::string_view data);
  consumer_state state() const;

private:
  void restart(const consumer_state& from);
  void deliver(const pending_message& message);
  void acknowledge(stream_seq sequence);

  ack_policy policy_;
  int64_t max_deliver_;
  consumer_position delivered_, floor_;
  std::map<stream_seq, pending_message> pending_;
};

} // namespace troupe::storage

// Compares the Raft log of a stream of nats-server with the stream's files, which are written late.
//
// The entries are not replayed: one store cannot tell whether its last ones were committed, and a
// copy with those of a deposed leader would outrank the copies with the confirmed messages.
//
// Pure. Safe on any bytes.
#pragma once

#include <cstdint>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "storage/import/go_raft.hpp"
#include "storage/message.hpp"

namespace troupe::storage {

class go_stream_log {
public:
  /// First the whole log. False: `data` is malformed.
  bool add_entry(go_op op, std::string_view data);
  /// Of a work queue also the logs of its consumers, since an ack deletes its message.
  bool add_worker_entry(go_op op, std::string_view data);
  bool has_changes() const { return !proposals_.empty() || !deleted_.empty() || !purges_.empty(); }
  /// Then each message of the files.
  void add_stored(const message_view& message);
  /// Names the changes that files with this end lack. Empty: none.
  std::string missing(stream_seq last, int64_t last_time) const;

private:
  struct proposal {
    uint64_t sequence = 0; // too high by the proposals refused since the snapshot
    int64_t time = 0;
  };
  struct purge {
    std::string filter;
    uint64_t below = 0, keep = 0, found = 0;
  };

  bool add_snapshot(std::string_view data);
  bool add_message(go_op op, std::string_view data);
  bool add_removal(go_op op, std::string_view json);

  uint64_t snapshot_last_ = 0, refused_ = 0, undeleted_ = 0;
  std::vector<proposal> proposals_;
  std::set<uint64_t> deleted_;
  std::vector<purge> purges_;
};

} // namespace troupe::storage

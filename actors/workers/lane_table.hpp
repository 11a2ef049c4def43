// The lanes of a server. Work that must not wait for other work has a lane of its own.
#pragma once

#include <array>
#include <cstddef>
#include <string_view>

namespace troupe {

struct lane_spec {
  const char* name;    // also of its threads, of which the system keeps 15 bytes
  const char* job;     // describes a job in the log
  std::size_t threads; // at most; they start on demand
  std::size_t places;  // for waiting jobs; 0: the lane's user has the queue
  /// A job is stuck after so many seconds without progress. It exceeds the job's own timeouts.
  int stuck_after_s;
};

inline constexpr auto lane_table = std::to_array<lane_spec>({
    {"commit", "a write", 1, 0, 10},
    {"raft-log", "a write for all replicated streams", 1, 16, 10},
    {"raft-read", "a read of the Raft log", 1, 1 << 20, 10},
    {"raft-peers", "a write of the peers' positions", 1, 16, 30},
    {"catalog", "work on the catalog", 1, 4096, 30},
    {"manager", "a step of the JetStream manager", 1, 0, 30},
    {"stream-files", "opening, changing or removing files", 48, 48, 30},
    {"sync", "a sync beside those of a commit", 15, 1024, 10},
    {"read", "a read", 2, 65536, 10},
    {"open", "the opening of a file for reads", 1, 65536, 30},
    {"close", "the closing of a file", 1, 65536, 30},
    {"compact", "a compaction or check of files", 1, 65536, 30},
    {"compact-memory", "a compaction", 1, 65536, 30},
    {"cold-read", "a read from the cold store", 11, 65536, 120},
    {"cold-build", "the building of a cold object", 1, 4096, 120},
    {"cold-write", "an upload to the cold store, or a deletion there", 4, 4096, 600},
    {"cold-claim", "a look at the cold store's claims or objects", 1, 4096, 120},
    {"store-watch", "a look at the store's reports", 1, 1, 30},
    {"transfer", "a snapshot or restore", 32, 32, 60},
    {"migration", "a migration", 1, 1, 60},
    {"command", "an operator's command", 8, 8, 60},
    {"console", "a console request", 8, 64, 60},
    {"console-kick", "the closing of a client from the console", 2, 16, 60},
    {"redrive", "a redrive from the console", 2, 4, 60},
    {"login", "a client's login", 1, 4096, 30},                // for each reactor
    {"handshake", "a client's TLS handshake", 1, 1 << 20, 10}, // likewise
    {"link-dial", "a dial", 16, 65536, 120},
    {"link-handshake", "a server's TLS handshake", 2, 16384, 10},
    {"link-login", "a server's login", 2, 4096, 30},
    {"issuer", "a fetch of keys", 64, 4096, 120},
    {"account-fetch", "a fetch of an account's JWT", 64, 4096, 120},
    {"resolver-sync", "a merge of other servers' JWTs", 1, 1 << 18, 120},
    {"activations", "the expiry of activations", 1, 1, 120},
    {"http-idle", "closing idle HTTP connections", 1, 1, 30},
    {"ocsp-peer", "an OCSP check of a peer", 64, 4096, 120},
    {"ocsp-staple", "a refresh of OCSP staples", 1, 1, 120},
    {"ocsp-cache", "a write of the OCSP cache", 1, 1, 30},
    {"system", "a request of the system account", 4, 1024, 120},
    {"reload", "a reload", 1, 0, 120},
    {"pages", "a monitoring page", 2, 256, 60},
    {"monitor-hash", "a password check for monitoring", 2, 128, 30},
    {"monitor-login", "a login for monitoring", 1, 128, 30},
    {"monitor-code", "a request to the provider's token endpoint", 4, 16, 30},
    {"survey", "the search for problems", 1, 1, 120},
    {"disk-probe", "a look at the store's free space", 1, 1, 10},
});

/// A row of the table. A name that the table lacks does not compile.
struct lane_id {
  consteval lane_id(const char* name) { // NOLINT(google-explicit-constructor)
    while (std::string_view(lane_table.at(index).name) != name)
      ++index;
  }
  constexpr const lane_spec& spec() const { return lane_table[index]; }

  std::size_t index = 0;
};

} // namespace troupe

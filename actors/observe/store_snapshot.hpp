// The messages and streams that the store does not serve, as monitoring is told of them.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

namespace troupe::observe {

/// The losses of one stream that the operator has not cleared.
struct stream_loss {
  std::string account, stream;
  std::uint64_t messages = 0; // 0: the report is unreadable
  std::string sequences;      // the first ranges, as text
  std::string report;         // the file whose removal clears them
  std::string write_error;    // why that file is not up to date; empty: it is
};

/// A file or folder that an operator has to look at. Its removal clears the problem.
struct stream_path {
  std::string account, stream, path;
};

/// Streams of nats-server that were not imported.
struct unimported_streams {
  std::uint64_t count = 0;
  std::string folder;    // nats-server's
  std::string store_dir; // the argument of `troupe store import`
  std::string error;     // why `folder` could not be read; the count is then 0

  bool any() const { return count > 0 || !error.empty(); }
};

struct store_snapshot {
  std::vector<stream_loss> losses;
  std::vector<stream_path> damaged_consumers; // the copies of damaged consumer logs
  std::vector<stream_path> stored_twice;      // folders behind a newer stream of the same name
  std::vector<std::string> quarantined;       // paths of streams' folders
  std::vector<std::string> damaged_log;       // paths of the log's files in the quarantine
  unimported_streams unimported;
  std::vector<stream_path> empty_starts; // the files that mark streams whose only replica was lost
};

} // namespace troupe::observe

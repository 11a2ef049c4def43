// /backlogz: the consumers of a JetStream cluster, the worst first. Each server picks the first
// ones of the streams that it leads, and the page merges these lists. Pure.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "actors/observe/replication_snapshot.hpp"
#include "http/endpoints/leaderz.hpp"

namespace troupe::http {

inline constexpr std::uint64_t most_backlog_rows = 1000;

/// A consumer's place in the list.
struct backlog_rank {
  std::string_view account, stream, name, trouble;
  std::uint64_t backlog = 0;

  bool is_before(const backlog_rank& other) const;
};

/// The consumers that one server leads. It is built once for all questions and viewers.
class backlog_table {
public:
  backlog_table(observe::jetstream_snapshot_ptr all, const std::vector<problem>& problems);

  /// Grows with the cost of building it, up to `survey_interval`.
  std::chrono::nanoseconds reuse_time() const;
  /// The rows take at most `max_bytes`. O(consumers).
  std::string answer(const leader_question& question, std::size_t max_bytes,
                     std::chrono::nanoseconds age) const;

private:
  struct row {
    backlog_rank rank;
    const observe::stream_snapshot* stream;
    const consumer_info* info; // nullptr: it is offline
  };

  static void write_row(json_writer& w, const row& one);

  observe::jetstream_snapshot_ptr all_; // the rows point into it
  std::vector<row> rows_;
  std::size_t streams_ = 0;
};

struct backlogz_view {
  std::vector<server_answer> answers; // this server's first
  /// Those of the question. The page names each whose leader is not among the answers.
  std::vector<observe::cluster_stream> streams;
  bool knows_all_streams = true;
  observe::wall_time now{};
};

/// An error is the text of a 400.
result<leader_question> parse_backlogz(const query& params);
std::string render_backlogz(const leader_question& question, const backlogz_view& view);

} // namespace troupe::http

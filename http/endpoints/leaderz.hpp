// /leaderz: one stream or consumer as its leader sees it. Also the form of a server's answer to
// LEADERZ, which /backlogz shares: a `state`, and figures if that is "ok".
//
// Pure, but for the read of a consumer's oldest message.
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <string>
#include <string_view>

#include "http/query.hpp"
#include "http/status/reply_cache.hpp"
#include "http/status/status_board.hpp"
#include "protocol/json/value.hpp"
#include "protocol/json/writer.hpp"

namespace troupe::http {

/// Other releases read these.
namespace leader_state {
inline constexpr std::string_view ok = "ok", not_found = "not found", no_leader = "no leader",
                                  login_required = "login required", too_large = "too large";
} // namespace leader_state

struct leader_question {
  std::string account{}, stream{}, consumer{}, search{};
  std::uint64_t limit = 0; // of a list of consumers; 0: the question is for one stream or consumer
};

/// One object without indentation: these documents are long, and travel between servers.
std::string compact_document(const std::function<void(json_writer&)>& body);
std::string answer_without_figures(std::string_view state);
/// This server's `data` in the envelope that another server's has.
server_answer own_answer(std::string server, const result<std::string>& data);

class leader_answer {
public:
  static constexpr std::chrono::seconds stale_after{30};

  explicit leader_answer(const server_answer& from);
  leader_answer(const leader_answer&) = delete;
  leader_answer& operator=(const leader_answer&) = delete;

  const std::string& server() const { return server_; }
  std::string_view state() const { return state_; }
  std::chrono::milliseconds age() const { return age_; }
  /// Does not exist unless the state is "ok" or "stale".
  json_value figures() const { return figures_; }
  bool is_stale() const { return figures_.exists() && state_ != leader_state::ok; }
  /// Name, state and age, as an object.
  void write_server(json_writer& w) const;

private:
  json_reader reader_;
  json_value figures_;
  std::string server_;
  std::string_view state_ = "no answer";
  std::chrono::milliseconds age_{};
};

/// An error is the text of a 400.
result<leader_question> parse_leaderz(const query& params);
result<leader_question> check_lengths(leader_question question);
/// The leader's answer. `all` has at most the stream of the question.
std::string answer_leaderz(const leader_question& question, const observe::jetstream_snapshot& all,
                           const node_status& status, const status_board& history);
/// Error: `not_found`.
result<std::string> render_leaderz(const server_answer& from);

} // namespace troupe::http

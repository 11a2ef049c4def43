// One request of the console: checks the user's rights, and then works as a command does, through a
// `command_session`. No subscriber sees its API calls or their answers.
//
// One thread of the server, which waits.
#pragma once

#include <atomic>
#include <functional>
#include <string>
#include <string_view>

#include "actors/jetstream/operator/command_session.hpp"
#include "actors/jetstream/operator/console_request.hpp"
#include "actors/observe/audit_details.hpp"
#include "actors/session/node_context.hpp"
#include "actors/workers/work_lane.hpp"

namespace troupe::jetstream {

struct console_caller {
  const node_context* node = nullptr; // outlives the reactors
  user_rules_ptr user{};
  std::string identity{}, name{}, address{}, forwarded{};

  void audit(std::string_view action, std::string_view object, std::string_view refusal) const {
    audit(action, object, observe::audit_result{.refusal = std::string(refusal)});
  }
  void audit(std::string_view action, std::string_view object,
             const observe::audit_result& result) const;
};

/// In the shape of the API's errors.
std::string console_error(int code, std::string_view description);

/// Runs `serve` in the lane and passes its result to `done`. A request that cannot begin in time is
/// refused, and audited under `object`.
void queue_console_request(work_lane& lane, const console_caller& caller, const std::string& object,
                           const std::function<result<std::string>()>& serve,
                           const std::function<void(result<std::string>)>& done);

/// The answer's JSON, which may be an error of the API. Errors: `io_failed` after silence, and
/// `unavailable`.
result<std::string> run_console(const command_session::parts& server, const console_caller& caller,
                                const console_request& request, const std::atomic<bool>& stopping);

} // namespace troupe::jetstream

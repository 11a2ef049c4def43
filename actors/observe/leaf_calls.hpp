// Lets the audit log name the leaf node that has sent a JetStream API call.
//
// Only the leaf connection knows the sender's identity, and only the API's gate (the actor that
// receives the calls) learns the outcome. The call reaches the gate later and maybe on another
// thread, and its message has no room for the identity. So the connection leaves the identity in a
// bounded table of the process, where the gate finds it by the call's publisher, subject and body.
//
// Thread: any.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "actors/observe/audited_call.hpp"

namespace troupe::observe {

/// Records a call to the subject `head.object`. If no gate takes the call in time, the audit log
/// gets a line with the outcome `unknown`.
void expect_leaf_call(client_id producer, const audit_head& head, std::string_view body);
/// Removes a recorded call and returns its sender's identity. The caller then writes the audit
/// line.
std::optional<std::string> take_leaf_call(client_id producer, std::string_view subject,
                                          std::string_view body);

} // namespace troupe::observe

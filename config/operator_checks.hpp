// Operators over time: their period of validity, and what a reload may change of them. Pure; times
// are seconds since 1970.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "config/security_options.hpp"
#include "protocol/result.hpp"

namespace troupe::config {

/// Refuses an operator JWT outside of its period, unless it is among those `in_use`: an expired
/// operator does not block other changes of a reload.
result<void> validate_operator_times(const operator_options& options,
                                     const std::vector<std::string>& in_use, int64_t now_s);

/// A reload takes only new self-signed JWTs of the same operators and system accounts.
result<void> check_operator_reload(const operator_options& before, const operator_options& after);

/// One for each operator that has an expiry.
std::vector<std::string> operator_warnings(const operator_options& options);

/// The wall clock, for the callers of these.
int64_t unix_seconds_now();

} // namespace troupe::config

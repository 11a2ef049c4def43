// Chooses, among all objects of a prefix, those that make up its stream.
//
// A range may have several objects: rewritten ones, and uploads that were never committed. Those
// have messages of the stream too. After a fork or beside a copy there are two histories.
//
// Pure.
#pragma once

#include <string_view>
#include <vector>

#include "storage/cold/object_format.hpp"

namespace troupe::jetstream {

/// Returns the newest generation of each range, in ascending order. The chain ends with the object
/// named `last`, or with the latest one if that is empty. Errors: `not_found`; `unavailable` if
/// there are two histories and `last` chooses none.
result<std::vector<storage::cold_head>> chain_objects(std::vector<storage::cold_head> all,
                                                      std::string_view last);

} // namespace troupe::jetstream

// With `troupe.pinned=true`, the keys `troupe.*` outlast the requests that do not name them, and an
// empty value removes one. The pin counts if the stream or consumer has it, or the request sets it.
//
// Pure.
#pragma once

#include "protocol/jetstream/asset_metadata.hpp"

namespace troupe {

bool has_pin(const asset_metadata& metadata);

/// Takes the removals out of `asked`, and returns the keys of `existing` (may be null) that stay.
/// Add those after the options are checked: a key that it does not name must not fail a request.
asset_metadata resolve_pinned(asset_metadata& asked, const asset_metadata* existing);

} // namespace troupe

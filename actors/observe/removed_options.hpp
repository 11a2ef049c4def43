// Reports the keys `troupe.*` that an update has removed by leaving them out. Any thread.
#pragma once

#include <string_view>

#include "protocol/jetstream/asset_metadata.hpp"

namespace troupe::observe {

/// `before`: the options that were in force. `consumer` is empty for those of a stream.
/// A key that is set again ends its problem.
void report_removed_options(std::string_view account, std::string_view stream,
                            std::string_view consumer, const asset_metadata& before,
                            const asset_metadata& now);

} // namespace troupe::observe

// A release that only tests have. It speaks one level more than this one, with one feature.
#pragma once

#include <array>

#include "protocol/jetstream/consumer_config.hpp"
#include "protocol/jetstream/stream_config.hpp"
#include "test/running_release.hpp"

namespace troupe::test {

inline constexpr level_number next_level = built_release.level + 1;

template <class Config>
bool has_next_option(const Config& config) {
  return config.metadata.contains("next");
}

inline constexpr std::array next_features{level_feature{next_level, "the metadata key `next`",
                                                        has_next_option<stream_config>,
                                                        has_next_option<consumer_config>}};
inline constexpr release_info next_release{"99.0.0", next_level, next_features};

} // namespace troupe::test

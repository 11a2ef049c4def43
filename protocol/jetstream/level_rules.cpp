#include "protocol/jetstream/level_rules.hpp"

#include <string>

namespace troupe {
namespace {

template <class Config>
std::optional<api_error> refuse_later_feature(const Config& config, level_number level,
                                              bool (*level_feature::*is_in)(const Config&),
                                              api_errc code) {
  for (const level_feature& feature : own_release().features)
    if (feature.since > level && feature.*is_in != nullptr && (feature.*is_in)(config))
      return make_api_error(code, std::string(feature.name) + " needs protocol level "
                                      + std::to_string(feature.since)
                                      + ", and the cluster has level " + std::to_string(level)
                                      + ": upgrade all servers, then run `troupe cluster upgrade`");
  return std::nullopt;
}

} // namespace

std::optional<api_error> check_level(const stream_config& config, level_number level) {
  return refuse_later_feature(config, level, &level_feature::is_in_stream,
                              api_errc::stream_invalid_config);
}

std::optional<api_error> check_level(const consumer_config& config, level_number level) {
  return refuse_later_feature(config, level, &level_feature::is_in_consumer,
                              api_errc::consumer_invalid_policy);
}

} // namespace troupe

#include "protocol/jetstream/config_difference.hpp"

#include <array>
#include <map>

#include "protocol/json/decoder.hpp"

namespace troupe {
namespace {

template <class Config>
std::string list_differing_fields(std::array<Config, 2> both) {
  std::map<std::string, std::array<std::string, 2>> fields;
  for (std::size_t side = 0; side < both.size(); ++side) {
    std::erase_if(both[side].metadata,
                  [](const auto& one) { return one.first.starts_with("_nats."); });
    const std::string json = to_json(both[side]);
    json_decoder d{json, false};
    d.each_member([&](const std::string& name) { fields[name][side] = d.take_raw(); });
  }
  std::string names;
  for (const auto& [name, values] : fields)
    if (values[0] != values[1]) names.append(names.empty() ? "" : ", ").append(name);
  return names;
}

} // namespace

std::string differing_fields(const stream_config& a, const stream_config& b) {
  return list_differing_fields(std::array{a, b});
}

std::string differing_fields(const consumer_config& a, const consumer_config& b) {
  return list_differing_fields(std::array{a, b});
}

} // namespace troupe

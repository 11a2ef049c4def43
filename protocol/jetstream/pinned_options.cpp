#include "protocol/jetstream/pinned_options.hpp"

#include <string>

#include "protocol/jetstream/asset_options.hpp"

namespace troupe {

bool has_pin(const asset_metadata& metadata) {
  const auto found = metadata.find(std::string(pinned_key));
  return found != metadata.end() && found->second == "true";
}

asset_metadata resolve_pinned(asset_metadata& asked, const asset_metadata* existing) {
  asset_metadata kept;
  if (!has_pin(asked) && (existing == nullptr || !has_pin(*existing))) return kept;
  if (existing != nullptr)
    for (const auto& one : *existing)
      if (one.first.starts_with(option_prefix) && !asked.contains(one.first)) kept.insert(one);
  std::erase_if(asked, [](const auto& one) {
    return one.first.starts_with(option_prefix) && one.second.empty();
  });
  return kept;
}

} // namespace troupe

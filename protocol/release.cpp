#include "protocol/release.hpp"

namespace troupe {

[[gnu::weak]] const release_info& own_release() { return built_release; }

std::string later_level_text(level_number level) {
  return "the JetStream cluster has protocol level " + std::to_string(level) + ", and Troupe "
         + std::string(own_release().version) + " speaks levels up to "
         + std::to_string(own_release().level) + "; install the release of the other servers";
}

std::string unsupported_text(std::string_view fault) {
  return "unsupported configuration: " + std::string(fault)
         + "; run the release that wrote it, or delete it";
}

} // namespace troupe

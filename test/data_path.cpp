// The only object that knows where the tree is, so that clones share all others by the cache.
#include "test/data_path.hpp"

namespace troupe::test {

std::filesystem::path data_path(std::string_view name) {
  return std::filesystem::path(TROUPE_TREE) / name;
}

} // namespace troupe::test

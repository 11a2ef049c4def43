// The seeds that a test tries, as the environment says, and the check of its rare paths.
#pragma once

#include <cstdint>
#include <cstdlib>
#include <string>
#include <vector>

#include "test/catch.hpp"
#include "test/sim/rare_paths.hpp"

namespace troupe::test {

inline uint64_t number_from_environment(const std::string& name, uint64_t otherwise) {
  const char* const text = std::getenv(name.c_str());
  return text != nullptr ? std::strtoull(text, nullptr, 10) : otherwise;
}

/// `<prefix>_SEED` alone, or from `<prefix>_FIRST` to `<prefix>_SEEDS`. `TROUPE_SEED_PERCENT`
/// shortens the usual search.
struct seed_search {
  seed_search(const std::string& prefix, uint64_t usual_last)
      : percent(number_from_environment("TROUPE_SEED_PERCENT", 100)),
        only(number_from_environment(prefix + "_SEED", 0)),
        first(only != 0 ? only : number_from_environment(prefix + "_FIRST", 1)),
        last(only != 0
                 ? only
                 : number_from_environment(prefix + "_SEEDS", (usual_last * percent + 99) / 100)) {}

  /// False if there are too few seeds to reach every rare path.
  bool is_whole() const { return only == 0 && percent >= 100; }

  void check_reached(const std::vector<rare_path>& paths) {
    if (!is_whole()) return;
    for (const rare_path path : paths) {
      INFO("how often " << rare_path_names.at(static_cast<size_t>(path)));
      CHECK(reached[path] > 0);
    }
  }

  const uint64_t percent, only, first, last;
  path_counts reached;
};

} // namespace troupe::test

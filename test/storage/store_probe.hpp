// What tests need of a store beyond its interface.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <random>

#include "storage/stream_store.hpp"

namespace troupe::storage {

inline const message_index& index_of(const stream_store& store) { return store.index_; }

namespace test {

/// Returns a store_options::withholds_page that says yes about once in so many calls.
inline std::function<bool()> withhold_pages(uint64_t seed, uint64_t one_in) {
  return [random = std::make_shared<std::mt19937_64>(seed), one_in] {
    return (*random)() % one_in == 0;
  };
}

} // namespace test
} // namespace troupe::storage

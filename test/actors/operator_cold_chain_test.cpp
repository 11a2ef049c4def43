#include "actors/jetstream/operator/cold_chain.hpp"

#include <string>
#include <vector>

#include "test/catch.hpp"

using namespace troupe;
using namespace troupe::jetstream;

namespace {

/// Message n has the time `n + delay`, and the one before the object `first - 1 + delay_before`.
storage::cold_head object_head(std::string name, std::uint64_t number, std::uint64_t first,
                               std::uint64_t end, std::int64_t delay = 0,
                               std::int64_t delay_before = 0) {
  storage::cold_head head;
  head.row.name = std::move(name);
  head.row.number = number;
  head.row.first = stream_seq{first};
  head.row.end = stream_seq{end};
  head.row.first_time = static_cast<std::int64_t>(first) + delay;
  head.row.time_before = static_cast<std::int64_t>(first) - 1 + delay_before;
  return head;
}

std::string chain_text(const std::vector<storage::cold_head>& all, std::string_view last = {}) {
  const auto chain = chain_objects(all, last);
  if (!chain) return chain.error().context;
  std::string out;
  for (const storage::cold_head& one : *chain)
    out += one.row.name;
  return out;
}

} // namespace

TEST_CASE("cold chain: it takes rewritten objects, and passes over abandoned uploads and gaps") {
  std::vector all{object_head("a", 1, 1, 10),  object_head("A", 1, 1, 10),
                  object_head("x", 2, 10, 25), object_head("y", 2, 10, 15),
                  object_head("B", 2, 10, 20), object_head("C", 3, 20, 30),
                  object_head("z", 5, 40, 45), object_head("E", 5, 40, 50)};
  all[1].row.generation = 1;
  CHECK(chain_text(all) == "ABCE");
  CHECK(chain_objects({}, {}).error().code == errc::not_found);
  CHECK(chain_objects(all, "none").error().code == errc::not_found);
}

TEST_CASE("cold chain: two histories need a choice") {
  const std::vector all{object_head("A", 1, 1, 10), object_head("b", 2, 10, 20),
                        object_head("c", 3, 20, 30), object_head("B", 2, 10, 20, 100),
                        object_head("C", 3, 20, 30, 100, 100)};
  CHECK(chain_text(all).contains("two histories"));
  CHECK(chain_text(all, "c") == "Abc");
  CHECK(chain_text(all, "C") == "ABC");
}

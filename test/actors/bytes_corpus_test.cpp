// domain_fuzz passes over input that does not decode, so its corpus could go stale unnoticed.
#include <filesystem>
#include <fstream>
#include <iterator>
#include <string>
#include <string_view>
#include <vector>

#include "actors/jetstream/report/stream_figures.hpp"
#include "protocol/jetstream/cluster_requests.hpp"
#include "test/actors/fixtures/recorded_bytes.hpp"
#include "test/catch.hpp"
#include "test/data_path.hpp"

using namespace troupe;
using namespace troupe::jetstream;
using troupe::test::recorded::codec;

namespace {

/// The kinds are those of domain_fuzz.cpp.
bool decodes(char kind, std::string_view bytes) {
  if (kind == 'c') return static_cast<bool>(codec<call_message>::read(bytes));
  if (kind == 'e') return static_cast<bool>(codec<catalog_command>::read(bytes));
  if (kind == 'f') return static_cast<bool>(codec<forwarded_request>::read(bytes));
  if (kind == 'k') return static_cast<bool>(codec<meta_catalog>::read(bytes));
  if (kind == 'n') return static_cast<bool>(codec<replica_note>::read(bytes));
  if (kind == 's') return static_cast<bool>(codec<catalog_snapshot>::read(bytes));
  if (kind == 'z') return static_cast<bool>(codec<std::vector<stream_figures>>::read(bytes));
  if (kind == 'i')
    return codec<consumer_page>::read(bytes) || codec<std::vector<held_copy>>::read(bytes);
  // A malformed checkpoint reads as an empty one.
  if (kind == 'p') return codec<replica_checkpoint>::read(bytes)->marks != storage::file_marks{};
  step_down_request request;
  return kind == 'd' && !read_request(bytes, unknown_fields::refused, request);
}

} // namespace

TEST_CASE("bytes: the corpus of domain_fuzz still decodes", "[bytes]") {
  int files = 0;
  for (const auto& file :
       std::filesystem::directory_iterator(troupe::test::data_path("test/fuzz/corpus/domain"))) {
    const std::string name = file.path().filename();
    if (name.starts_with("malformed")) continue;
    INFO(name << " has to decode, unless its name begins with malformed");
    std::ifstream in(file.path(), std::ios::binary);
    const std::string bytes(std::istreambuf_iterator<char>(in), {});
    CHECK(decodes(bytes.at(0), std::string_view(bytes).substr(1)));
    ++files;
  }
  CHECK(files > 0);
}

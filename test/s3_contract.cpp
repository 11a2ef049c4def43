// The contract of a cold store, at the S3 service that a configuration file names. The wire tests
// start the service, and run this program.
#include <cstdlib>

#include "actors/fetch/s3_store.hpp"
#include "config/load.hpp"
#include "test/storage/blob_contract.hpp"

using namespace troupe;

TEST_CASE("s3 store: keeps the contract at a service") {
  const char* const path = std::getenv("TROUPE_S3_CONFIG");
  const char* const many = std::getenv("TROUPE_S3_OBJECTS");
  REQUIRE((path != nullptr && many != nullptr));
  const config::load_result loaded = config::load_file(path, config::system_environment());
  INFO(loaded.to_string());
  REQUIRE(loaded.errors.empty());
  s3_store store{std::get<config::s3_options>(loaded.options.cold.value().place), nullptr};
  storage::test::check_blob_contract(store, std::stoul(many));
}

// Turns the server's objects into `troupe_next`.
#include "test/next_release.hpp"

#include "actors/main/build_commit.hpp"

const std::string_view troupe::build_commit{};

const troupe::release_info& troupe::own_release() { return test::next_release; }

// The entry point of every unit test executable, compiled once.
#if __has_include(<catch2/catch_all.hpp>)
#include <catch2/catch_session.hpp>

int main(int argc, char** argv) { return Catch::Session().run(argc, argv); }
#else
#define CATCH_CONFIG_MAIN
#include <catch2/catch.hpp>
#endif

#include "test/running_release.hpp"

const troupe::release_info& troupe::own_release() { return *test::running_release::current; }

# Troupe: one library per folder, and the arrows between the folders. A folder links only what it may
# include, so a call against the arrows fails here.
cmake_minimum_required(VERSION 4.4)
project(troupe VERSION 0.4.0 LANGUAGES CXX)

option(TROUPE_WERROR "Warn, and treat warnings as errors (CI)" OFF)
option(TROUPE_TESTS "Build the tests" ON)
option(TROUPE_BENCH "Build the load generator and the micro benchmarks" ON)
option(TROUPE_FUZZ "Build the libFuzzer targets (clang)" OFF)
set(TROUPE_SANITIZE "" CACHE STRING "Value for -fsanitize=, e.g. address,undefined")

set(CMAKE_CXX_STANDARD 23)
set(CMAKE_CXX_STANDARD_REQUIRED ON)
set(CMAKE_CXX_EXTENSIONS OFF)
set(CMAKE_CXX_SCAN_FOR_MODULES OFF) # there are none
set(CMAKE_EXPORT_COMPILE_COMMANDS ON)
if(NOT CMAKE_BUILD_TYPE)
  set(CMAKE_BUILD_TYPE Release)
endif()

include(cmake/toolchain.cmake)
include(cmake/units.cmake)

# Ninja compiles in this order, so the libraries with the longest units come first.
add_subdirectory(actors)
add_subdirectory(http)
add_subdirectory(actors/main)
add_subdirectory(storage)
add_subdirectory(config)
add_subdirectory(protocol)
include(cmake/install.cmake)
if(TROUPE_BENCH)
  add_subdirectory(bench)
endif()
if(TROUPE_TESTS)
  enable_testing()
  add_subdirectory(test)
endif()

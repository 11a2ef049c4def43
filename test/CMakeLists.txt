# One executable per folder of unit tests, one ctest entry per TEST_CASE; then the tests that
# drive a running node, the repository's rules and the fuzz corpora.
#
# Labels: unit, wire, clients, deploy, soak, tidy, corpus, fuzz. `ctest -L unit` runs one kind.
# A sanitizer build has the units and the wire tests; the address sanitizer's has the corpora and the
# fuzzers too, the thread sanitizer's only what runs threads.

# What the sanitizers are told, in the tests and in the nodes they start.
set(TROUPE_TEST_ENVIRONMENT
    "ASAN_OPTIONS=detect_stack_use_after_return=1:check_initialization_order=1:strict_string_checks=1"
    "UBSAN_OPTIONS=print_stacktrace=1:halt_on_error=1"
    "TSAN_OPTIONS=suppressions=${CMAKE_CURRENT_SOURCE_DIR}/tsan.supp:halt_on_error=1:second_deadlock_stack=1")
if(TROUPE_SANITIZE)
  string(REGEX REPLACE ",.*" "/" TROUPE_TEST_PREFIX "${TROUPE_SANITIZE},")
endif()

function(troupe_unit_tests folder)
  cmake_parse_arguments(arg "" "" "LINKS" ${ARGN})
  file(GLOB_RECURSE sources CONFIGURE_DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/${folder}/*_test.cpp)
  if(NOT sources)
    return()
  endif()
  set(name test_${folder})
  add_executable(${name} ${sources})
  # The entry point comes last: what it shares with the libraries is taken from them, as instrumented.
  target_link_libraries(${name} PRIVATE ${arg_LINKS} troupe_test_main)
  # Compiled in half the time; what is tested has its optimization. Long searches need theirs.
  target_compile_options(${name} PRIVATE -O0)
  list(FILTER sources INCLUDE REGEX "model_test|index_test|scarcity/")
  set_source_files_properties(${sources} PROPERTIES COMPILE_OPTIONS -O1 SKIP_PRECOMPILE_HEADERS ON)
  target_precompile_headers(${name} PRIVATE ${CMAKE_CURRENT_SOURCE_DIR}/catch.hpp)
  catch_discover_tests(${name}
    TEST_PREFIX "${TROUPE_TEST_PREFIX}"
    EXTRA_ARGS ${TROUPE_CATCH_ARGS}
    PROPERTIES LABELS unit TIMEOUT 300 ENVIRONMENT "${TROUPE_TEST_ENVIRONMENT}")
endfunction()

# Builds nats-server before the tests that have it as a peer, so that the build does not count
# against their time limits.
add_test(NAME ${TROUPE_TEST_PREFIX}wire.go_server_build
         COMMAND python3 -B -c "from harness.peer import recent_go_server; exit(0 if recent_go_server() else 77)"
         WORKING_DIRECTORY ${CMAKE_CURRENT_SOURCE_DIR}/wire)
set_tests_properties(${TROUPE_TEST_PREFIX}wire.go_server_build PROPERTIES
                     LABELS wire TIMEOUT 1200 SKIP_RETURN_CODE 77)

function(troupe_after_go_server test source)
  file(STRINGS ${source} uses REGEX "go_server")
  if(uses)
    set_tests_properties(${test} PROPERTIES DEPENDS ${TROUPE_TEST_PREFIX}wire.go_server_build)
  endif()
endfunction()

# The wire modules against a sanitized node: more patience, and the sanitizer's options for the node,
# which inherits them. Modules that measure time or memory say nothing about a node that is many times slower and larger.
function(troupe_sanitized_wire_tests)
  file(GLOB modules CONFIGURE_DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/wire/test_*.py)
  list(FILTER modules EXCLUDE REGEX "/test_(slow|ping|idle|memory|leaf_crowd)\\.py$")
  foreach(path IN LISTS modules)
    get_filename_component(module ${path} NAME_WE)
    string(REPLACE "test_" "wire." name ${module})
    set(name ${TROUPE_TEST_PREFIX}${name})
    add_test(NAME ${name}
             COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/wire/run --server $<TARGET_FILE:troupe> -m ${module})
    set_tests_properties(${name} PROPERTIES LABELS wire TIMEOUT 600 SKIP_RETURN_CODE 77
                         ENVIRONMENT "WIRE_DEADLINE=60;WIRE_SANITIZED=1;${TROUPE_TEST_ENVIRONMENT}")
    troupe_after_go_server(${name} ${path})
  endforeach()
endfunction()

find_package(Catch2 REQUIRED)
include(Catch)
# A name that ctest and Catch2 spell differently must fail, not run nothing; 3 does so by itself.
if(Catch2_VERSION VERSION_LESS 3)
  set(TROUPE_CATCH_ARGS --warn NoTests)
endif()
add_library(troupe_test_main STATIC main.cpp)
target_link_libraries(troupe_test_main PUBLIC Catch2::Catch2)
target_include_directories(troupe_test_main PUBLIC ${PROJECT_SOURCE_DIR})
target_compile_options(troupe_test_main PRIVATE -O0)

file(GLOB_RECURSE fixtures CONFIGURE_DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/fixtures/*.cpp)
if(fixtures)
  add_library(troupe_fixtures STATIC ${fixtures})
  target_link_libraries(troupe_fixtures PUBLIC troupe_actors)
  set(TROUPE_FIXTURES troupe_fixtures)
endif()

troupe_unit_tests(actors LINKS ${TROUPE_FIXTURES} troupe_actors)
troupe_unit_tests(http LINKS troupe_http)
if(TROUPE_SANITIZE MATCHES "thread")
  troupe_sanitized_wire_tests()
  return()
endif()
troupe_unit_tests(protocol LINKS troupe_protocol)
set_source_files_properties(protocol/peer_test.cpp PROPERTIES COMPILE_DEFINITIONS
  TROUPE_PEER_TRANSCRIPT="${CMAKE_CURRENT_SOURCE_DIR}/protocol/golden/routes.txt")
set_source_files_properties(protocol/s2_test.cpp PROPERTIES COMPILE_DEFINITIONS
  TROUPE_S2_STREAMS="${CMAKE_CURRENT_SOURCE_DIR}/protocol/golden/s2")
set_source_files_properties(protocol/jetstream/api_golden_test.cpp PROPERTIES COMPILE_DEFINITIONS
  TROUPE_JETSTREAM_RECORDS="${CMAKE_CURRENT_SOURCE_DIR}/protocol/jetstream/golden/api.records")
troupe_unit_tests(sim LINKS ${TROUPE_FIXTURES} troupe_actors)
set(simulation sim/cluster_simulation.cpp sim/cluster_tree.cpp sim/scenario.cpp sim/simulated_clients.cpp
    sim/simulated_link.cpp sim/simulated_reactors.cpp)
target_sources(test_sim PRIVATE ${simulation})
set_source_files_properties(${simulation} PROPERTIES COMPILE_OPTIONS -O1)
set_target_properties(test_sim PROPERTIES DISABLE_PRECOMPILE_HEADERS ON)
set(seeds 1000)
if(TROUPE_SANITIZE)
  set(seeds 40)
endif()
target_compile_definitions(test_sim PRIVATE TROUPE_SIM_SEEDS=${seeds})
troupe_unit_tests(storage LINKS troupe_storage)
troupe_unit_tests(config LINKS troupe_config)
target_compile_definitions(test_config PRIVATE TROUPE_TEST_DATA="${CMAKE_CURRENT_SOURCE_DIR}/config")
# Replaces the allocation functions, see its README.
troupe_unit_tests(scarcity LINKS troupe_actors)
target_sources(test_scarcity PRIVATE scarcity/failing_memory.cpp)
target_link_options(test_scarcity PRIVATE -Wl,--wrap=calloc)

if(TROUPE_SANITIZE)
  troupe_sanitized_wire_tests()
else()
  foreach(suite wire service clients deploy soak tidy)
    if(EXISTS ${CMAKE_CURRENT_SOURCE_DIR}/${suite}/CMakeLists.txt)
      add_subdirectory(${suite})
    endif()
  endforeach()
endif()
add_subdirectory(fuzz)

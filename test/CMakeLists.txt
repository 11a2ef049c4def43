# One executable per folder of unit tests, one ctest entry per TEST_CASE; then the tests that
# drive a running node, the repository's rules and the fuzz corpora.
#
# A test has a label for its kind: unit, wire, service, clients, deploy, releases, soak, tidy, corpus or fuzzer.
# It also has one for each mode of deploy/test that runs it on this build; see selection.cmake.
include(selection.cmake)
add_compile_options(${TROUPE_LESS_MEMORY})

# What the sanitizers are told, in the tests and in the nodes they start.
# The leak check guesses the size of a loaded library's thread-local block from its address, and
# crashes where it guesses wrong; without intercept_tls_get_addr it does not guess.
set(TROUPE_TEST_ENVIRONMENT
    "ASAN_OPTIONS=detect_stack_use_after_return=1:check_initialization_order=1:strict_string_checks=1:intercept_tls_get_addr=0"
    "UBSAN_OPTIONS=print_stacktrace=1:halt_on_error=1"
    "TSAN_OPTIONS=suppressions=${CMAKE_CURRENT_SOURCE_DIR}/tsan.supp:halt_on_error=1:second_deadlock_stack=1")
if(TROUPE_SANITIZE)
  string(REGEX REPLACE ",.*" "/" TROUPE_TEST_PREFIX "${TROUPE_SANITIZE},")
endif()

# Takes the tests of cores out of the list, unless they start a thread themselves: a core has none.
function(troupe_leave_out_cores list)
  set(of_cores ${${list}})
  list(FILTER of_cores INCLUDE REGEX
       "(_core|/consumer|/stream_intake|/auth_permission|/session_(flow|slow_reader)|/routing_(account_tree|cache|import|index|model|shard))_test")
  foreach(source IN LISTS of_cores)
    file(STRINGS ${source} threads REGEX "std::(j?thread|async)|caf::")
    if(NOT threads)
      list(REMOVE_ITEM ${list} ${source})
    endif()
  endforeach()
  set(${list} ${${list}} PARENT_SCOPE)
endfunction()

function(troupe_unit_tests folder)
  cmake_parse_arguments(arg "" "" "LINKS;WITH" ${ARGN}) # BY_PREFIX and PRELUDE are passed on
  file(GLOB_RECURSE sources CONFIGURE_DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/${folder}/*_test.cpp)
  if(TROUPE_SANITIZE MATCHES "thread")
    troupe_leave_out_cores(sources)
  endif()
  if(NOT sources)
    return()
  endif()
  set(name test_${folder})
  add_executable(${name})
  # The entry point comes last: what it shares with the libraries is taken from them, as instrumented.
  target_link_libraries(${name} PRIVATE ${arg_LINKS} troupe_test_main)
  # Compiled in half the time; what is tested has its optimization. Long searches need theirs.
  set(searches ${sources})
  list(FILTER searches INCLUDE REGEX "model_test|index_test|s2_[a-z_]*test|scarcity/|sim/")
  list(REMOVE_ITEM sources ${searches})
  troupe_unit(${name} ${folder}_searches APART FILES ${arg_WITH} ${searches} OPTIONS ${TROUPE_SEARCH_OPTIONS})
  troupe_units(${name} ${arg_UNPARSED_ARGUMENTS} APART OPTIONS ${TROUPE_TEST_OPTIONS} FILES ${sources})
  troupe_prefer_libraries(${name} ${arg_LINKS})
  if(TROUPE_FUZZ)
    target_compile_options(${name} PRIVATE -fno-sanitize=fuzzer-no-link)
  endif()
  set(timeout 300)
  if(folder STREQUAL sim)
    set(timeout 900) # hundreds of seeds in one test, beside five other tests
  endif()
  set(modes ${TROUPE_UNIT_MODES})
  if(folder STREQUAL sim)
    set(modes ${TROUPE_SIMULATION_MODES})
  endif()
  troupe_build_for("${modes}" ${name})
  list(TRANSFORM modes PREPEND "LABELS;") # ctest adds these up, and Catch2's script cannot pass on a list
  set(discovery TEST_PREFIX "${TROUPE_TEST_PREFIX}" EXTRA_ARGS ${TROUPE_CATCH_ARGS}
      PROPERTIES LABELS unit ${modes} TIMEOUT ${timeout})
  set(usual "~[live],~[drivers]")
  if(folder MATCHES "sim|actors")
    set(usual "~[live]~[thorough],~[drivers]~[thorough]")
    # Long searches and counts of steps, which an emulated processor has no time for.
    catch_discover_tests(${name} TEST_SPEC "[thorough]" ${discovery} LABELS thorough
                         ENVIRONMENT "${TROUPE_TEST_ENVIRONMENT}")
  endif()
  catch_discover_tests(${name} TEST_SPEC "${usual}" ${discovery} ENVIRONMENT "${TROUPE_TEST_ENVIRONMENT}")
  if(folder STREQUAL actors)
    # These have to saturate a core, which takes long beside others.
    catch_discover_tests(${name} TEST_SPEC "[live][drivers]" ${discovery} RUN_SERIAL ON LABELS thorough
                         ENVIRONMENT "${TROUPE_TEST_ENVIRONMENT}")
  endif()
endfunction()

find_package(Catch2 REQUIRED)
include(Catch)
# A name that ctest and Catch2 spell differently must fail, not run nothing; 3 does so by itself.
if(Catch2_VERSION VERSION_LESS 3)
  set(TROUPE_CATCH_ARGS --warn NoTests)
endif()
add_library(troupe_test_main STATIC main.cpp data_path.cpp)
set_source_files_properties(data_path.cpp PROPERTIES COMPILE_DEFINITIONS TROUPE_TREE="${PROJECT_SOURCE_DIR}")
target_link_libraries(troupe_test_main PUBLIC Catch2::Catch2)
target_include_directories(troupe_test_main PUBLIC ${PROJECT_SOURCE_DIR})
target_compile_options(troupe_test_main PRIVATE ${TROUPE_TEST_OPTIONS})

if(NOT TROUPE_SANITIZE MATCHES "thread")
  troupe_unit_tests(protocol LINKS troupe_protocol)
  troupe_unit_tests(storage LINKS troupe_storage)
  troupe_unit_tests(config LINKS troupe_config)
endif()

# Builds the Go programs before the tests that use them: once, and outside of their time limits.
find_package(Python3 3.15 REQUIRED COMPONENTS Interpreter)
add_test(NAME ${TROUPE_TEST_PREFIX}wire.go_server_build
         COMMAND ${Python3_EXECUTABLE} -B -c "from harness.peer import build_all; exit(0 if build_all() else 77)"
         WORKING_DIRECTORY ${CMAKE_CURRENT_SOURCE_DIR}/wire)
set_tests_properties(${TROUPE_TEST_PREFIX}wire.go_server_build PROPERTIES
                     LABELS "wire;${TROUPE_SERVER_MODES}" TIMEOUT 1200 SKIP_RETURN_CODE 77 COST 1001)

function(troupe_after_go_server test source)
  file(STRINGS ${source} uses REGEX "go_server|go_program|nats_tool|harness.migration")
  if(uses)
    set_tests_properties(${test} PROPERTIES DEPENDS ${TROUPE_TEST_PREFIX}wire.go_server_build)
  endif()
endfunction()

# Runs a wire module on this build's sanitized server, which inherits the sanitizer's options and gets more time.
function(troupe_sanitized_wire_test name module)
  set(name ${TROUPE_TEST_PREFIX}${name})
  add_test(NAME ${name} COMMAND ${Python3_EXECUTABLE} ${CMAKE_CURRENT_SOURCE_DIR}/wire/run --server $<TARGET_FILE:troupe>
                                -m test_${module} ${ARGN})
  set_tests_properties(${name} PROPERTIES LABELS "wire;${TROUPE_SERVER_MODES}" TIMEOUT 1500 SKIP_RETURN_CODE 77
                       ENVIRONMENT "WIRE_DEADLINE=60;WIRE_SANITIZED=1;${TROUPE_TEST_ENVIRONMENT}")
  troupe_after_go_server(${name} ${CMAKE_CURRENT_SOURCE_DIR}/wire/test_${module}.py)
endfunction()

function(troupe_sanitized_wire_tests)
  string(REGEX MATCH "^[a-z]+" sanitizer ${TROUPE_SANITIZE})
  foreach(name IN LISTS TROUPE_SANITIZED_${sanitizer})
    string(REPLACE "wire." "" module ${name})
    troupe_sanitized_wire_test(${name} ${module})
  endforeach()
  foreach(module IN LISTS TROUPE_REACTORS16_${sanitizer})
    troupe_sanitized_wire_test(wire.reactors16.${module} ${module} --reactors 16)
  endforeach()
endfunction()

# For wire.disk_faults. It is preloaded, and so has no sanitizer of its own.
add_library(disk_faults MODULE wire/delays/disk_faults.cpp)
set_target_properties(disk_faults PROPERTIES PREFIX "" COMPILE_OPTIONS "" LINK_OPTIONS "")

# For wire.replicas_clocks, likewise.
add_library(wrong_clock MODULE wire/delays/wrong_clock.cpp)
set_target_properties(wrong_clock PROPERTIES PREFIX "" COMPILE_OPTIONS "" LINK_OPTIONS "")

# For service.addresses, likewise.
add_library(no_addresses MODULE wire/delays/no_addresses.cpp)
set_target_properties(no_addresses PROPERTIES PREFIX "" COMPILE_OPTIONS "" LINK_OPTIONS "")

# For wire.levels: the server with the release of next_release.hpp.
add_executable(troupe_next next_release.cpp)
target_link_libraries(troupe_next PRIVATE troupe_main troupe_http)
target_link_options(troupe_next PRIVATE $<TARGET_PROPERTY:troupe,LINK_OPTIONS>)
set_target_properties(troupe_next PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${PROJECT_BINARY_DIR})

# For wire.cold_s3 and wire.cold_seaweed.
add_executable(s3_contract s3_contract.cpp)
target_compile_options(s3_contract PRIVATE ${TROUPE_TEST_OPTIONS})
target_link_libraries(s3_contract PRIVATE troupe_actors troupe_test_main)

troupe_build_for("${TROUPE_SERVER_MODES}" troupe troupe_next disk_faults wrong_clock no_addresses)
if(NOT TROUPE_SANITIZE)
  troupe_build_for("ci;outside" s3_contract)
  troupe_build_for(outside test_protocol) # for wire.ml_dsa
endif()
if(TROUPE_BENCH)
  troupe_build_for("ci;scenes" troupe-load)
  get_directory_property(bench_programs DIRECTORY ${PROJECT_SOURCE_DIR}/bench BUILDSYSTEM_TARGETS)
  troupe_build_for(seeds ${bench_programs})
endif()

troupe_unit_tests(actors BY_PREFIX PRELUDE LINKS troupe_actors)
troupe_unit_tests(http PRELUDE LINKS troupe_http)
if(TROUPE_SANITIZE MATCHES "thread")
  troupe_sanitized_wire_tests()
  return()
endif()
file(GLOB_RECURSE simulation CONFIGURE_DEPENDS sim/*.cpp)
list(FILTER simulation EXCLUDE REGEX "_test.cpp$")
troupe_unit_tests(sim WITH ${simulation} LINKS troupe_actors)
set(seeds 400)
if(TROUPE_SANITIZE)
  set(seeds 20)
endif()
target_compile_definitions(test_sim PRIVATE TROUPE_SIM_SEEDS=${seeds})
# Replaces the allocation functions, see its README.
troupe_unit_tests(scarcity LINKS troupe_actors)
target_sources(test_scarcity PRIVATE scarcity/failing_memory.cpp)
target_link_options(test_scarcity PRIVATE -Wl,--wrap=calloc)

if(TROUPE_SANITIZE)
  troupe_sanitized_wire_tests()
else()
  foreach(suite wire service clients deploy releases soak tidy)
    add_subdirectory(${suite})
    troupe_select_tests(${suite})
  endforeach()
  if(CMAKE_BUILD_TYPE STREQUAL Release)
    troupe_check_selection()
  endif()
endif()
add_subdirectory(fuzz)

# What a service manager and an operator see of the process: sd_notify, the start log, refused configurations.

# Figures hold for what users run; other builds get more time.
set(slack 5)
if(CMAKE_BUILD_TYPE STREQUAL Release)
  set(slack 1)
endif()

file(GLOB service_modules CONFIGURE_DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/test_*.py)
if(NOT CMAKE_BUILD_TYPE STREQUAL Release)
  list(FILTER service_modules EXCLUDE REGEX "/test_build\\.py$")
endif()
foreach(path IN LISTS service_modules)
  get_filename_component(module ${path} NAME_WE)
  string(REPLACE "test_" "" name ${module})
  add_test(NAME service.${name} COMMAND ${Python3_EXECUTABLE} ${path})
  set_tests_properties(service.${name} PROPERTIES TIMEOUT 120 LABELS service
                       ENVIRONMENT "NATS_SERVER_BIN=$<TARGET_FILE:troupe>;TROUPE_TEST_SLACK=${slack}")
  troupe_after_go_server(service.${name} ${path})
endforeach()

# Packs everything once, bootstraps a Debian at its first run, and starts five machines.
set_tests_properties(service.package PROPERTIES TIMEOUT 1200)
set_tests_properties(service.alerts PROPERTIES TIMEOUT 600) # the rules wait for a minute
set_tests_properties(service.docs PROPERTIES TIMEOUT 300) # one page after the other
set_tests_properties(service.bench PROPERTIES TIMEOUT 900) # servers under valgrind
set_tests_properties(service.power_cuts PROPERTIES TIMEOUT 600) # eight cuts, and each replica is read after each

# This build in a cluster with an earlier release, which the fixture builds from the git history.
add_test(NAME releases.build COMMAND ${Python3_EXECUTABLE} -B ${CMAKE_CURRENT_SOURCE_DIR}/old_release.py)
set_tests_properties(releases.build PROPERTIES FIXTURES_SETUP old_release
                     LABELS "releases;thorough" TIMEOUT 7200 SKIP_RETURN_CODE 77 RUN_SERIAL ON)

file(GLOB release_modules CONFIGURE_DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/test_*.py)
foreach(path IN LISTS release_modules)
  get_filename_component(module ${path} NAME_WE)
  string(REPLACE "test_" "releases." name ${module})
  add_test(NAME ${name} COMMAND ${Python3_EXECUTABLE} -B ${path})
  set_tests_properties(${name} PROPERTIES FIXTURES_REQUIRED old_release
                       LABELS "releases;thorough" TIMEOUT 900 SKIP_RETURN_CODE 77 COST ${TROUPE_LONG_TEST}
                       ENVIRONMENT "NATS_SERVER_BIN=$<TARGET_FILE:troupe>")
endforeach()

# No publish may fail here, and a test that stalls the disk for seconds would force an election.
set_tests_properties(releases.upgrade PROPERTIES RUN_SERIAL ON)

# This build in a cluster with the previous release, which the fixture builds from the git history.
set(common LABELS releases SKIP_RETURN_CODE 77 ENVIRONMENT "NATS_SERVER_BIN=$<TARGET_FILE:troupe>")
add_test(NAME releases.build COMMAND ${Python3_EXECUTABLE} -B ${CMAKE_CURRENT_SOURCE_DIR}/old_release.py)
# It begins first, and takes only the processor time that the other tests leave.
set_tests_properties(releases.build PROPERTIES ${common} FIXTURES_SETUP previous_release TIMEOUT 3600 COST 3000)
foreach(name IN ITEMS upgrade mixed unraised)
  set(path ${CMAKE_CURRENT_SOURCE_DIR}/test_${name}.py)
  add_test(NAME releases.${name} COMMAND ${Python3_EXECUTABLE} -B ${path})
  set_tests_properties(releases.${name} PROPERTIES ${common} FIXTURES_REQUIRED previous_release TIMEOUT 900)
  troupe_after_go_server(releases.${name} ${path})
endforeach()
# No publish may fail here, and a test that stalls the disk for seconds would force an election.
set_tests_properties(releases.upgrade PROPERTIES RUN_SERIAL ON)

# A minute of mixed load. It mostly waits and judges no times, so it runs beside the other tests.
add_test(NAME soak.mixed_load
         COMMAND ${Python3_EXECUTABLE} -B ${CMAKE_CURRENT_SOURCE_DIR}/run --server $<TARGET_FILE:troupe> --seconds 60)
set_tests_properties(soak.mixed_load PROPERTIES TIMEOUT 400 LABELS soak)

add_test(NAME soak.verdict COMMAND ${Python3_EXECUTABLE} -B ${CMAKE_CURRENT_SOURCE_DIR}/test_verdict.py)
set_tests_properties(soak.verdict PROPERTIES TIMEOUT 60 LABELS soak)

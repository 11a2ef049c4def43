# Real clients against the server: one ctest entry per client. By hand: test/clients/run --server PATH [node|python|go|cli|tools|browser].
# A client whose toolchain is not there is skipped (exit code 77) and says so.

foreach(kind IN ITEMS node python go cli tools browser scenes replicas roles tokens examples)
  add_test(NAME clients.${kind}
    COMMAND ${Python3_EXECUTABLE} ${CMAKE_CURRENT_SOURCE_DIR}/run --server $<TARGET_FILE:troupe> ${kind})
  set_tests_properties(clients.${kind} PROPERTIES TIMEOUT 300 LABELS clients SKIP_RETURN_CODE 77)
  if(NOT kind MATCHES "node|python|browser")
    troupe_after_go_server(clients.${kind} run)
  endif()
endforeach()
# These build what they need on the first run.
set_tests_properties(clients.cli clients.tools clients.scenes clients.replicas clients.roles clients.tokens clients.examples PROPERTIES TIMEOUT 900)

foreach(form IN ITEMS short long)
  add_test(NAME clients.backup_${form}
    COMMAND ${Python3_EXECUTABLE} ${CMAKE_CURRENT_SOURCE_DIR}/run --server $<TARGET_FILE:troupe> backup -k test_${form})
  set_tests_properties(clients.backup_${form} PROPERTIES TIMEOUT 900 LABELS clients SKIP_RETURN_CODE 77)
  troupe_after_go_server(clients.backup_${form} run)
  add_test(NAME clients.cold_${form}
    COMMAND ${Python3_EXECUTABLE} ${CMAKE_CURRENT_SOURCE_DIR}/run --server $<TARGET_FILE:troupe> cold -k test_${form})
  set_tests_properties(clients.cold_${form} PROPERTIES TIMEOUT 3600 LABELS clients SKIP_RETURN_CODE 77 RUN_SERIAL ON)
endforeach()

set_property(TEST clients.tools APPEND PROPERTY DEPENDS wire.admin_tools_build)

# The operator's tools for clusters in deploy/: one ctest entry per module.
find_package(Python3 3.15 COMPONENTS Interpreter)
if(NOT Python3_Interpreter_FOUND)
  message(WARNING "no Python 3.15: the tests of deploy/ are left out")
  return()
endif()

file(GLOB deploy_modules CONFIGURE_DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/test_*.py)
foreach(path IN LISTS deploy_modules)
  get_filename_component(module ${path} NAME_WE)
  string(REPLACE "test_" "" name ${module})
  add_test(NAME deploy.${name} COMMAND ${Python3_EXECUTABLE} -B ${path})
  set_tests_properties(deploy.${name} PROPERTIES TIMEOUT 360 LABELS deploy COST ${TROUPE_LONG_TEST}
                       ENVIRONMENT "NATS_SERVER_BIN=$<TARGET_FILE:troupe>")
  troupe_after_go_server(deploy.${name} ${path})
endforeach()

troupe_select_tests()

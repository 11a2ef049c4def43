# The operator's tools for clusters in deploy/: one ctest entry per module.

file(GLOB deploy_modules CONFIGURE_DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/test_*.py)
foreach(path IN LISTS deploy_modules)
  get_filename_component(module ${path} NAME_WE)
  string(REPLACE "test_" "" name ${module})
  add_test(NAME deploy.${name} COMMAND ${Python3_EXECUTABLE} -B ${path})
  set_tests_properties(deploy.${name} PROPERTIES TIMEOUT 360 LABELS deploy
                       ENVIRONMENT "NATS_SERVER_BIN=$<TARGET_FILE:troupe>")
  troupe_after_go_server(deploy.${name} ${path})
endforeach()

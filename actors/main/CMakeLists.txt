# The composition root: the only place that sees every folder.
file(GLOB main_sources CONFIGURE_DEPENDS *.cpp)
set(TROUPE_COMMIT "" CACHE STRING "The commit that is built, where that cannot be seen from the tree")
set(commit_source ${CMAKE_CURRENT_BINARY_DIR}/build_commit.cpp)
# Looked at in every build; the file changes with the commit alone.
add_custom_target(troupe_commit
  COMMAND ${CMAKE_COMMAND} -DSOURCE=${PROJECT_SOURCE_DIR} -DOUT=${commit_source} -DCOMMIT=${TROUPE_COMMIT}
          -P ${PROJECT_SOURCE_DIR}/cmake/commit.cmake
  BYPRODUCTS ${commit_source} VERBATIM)
add_executable(troupe ${commit_source})
# A separate target, so that these files compile beside the libraries: `troupe` waits for the manual pages.
add_library(troupe_main OBJECT)
target_link_libraries(troupe_main PRIVATE troupe_http)
troupe_unit(troupe_main main PRELUDE FILES ${main_sources} ${PROJECT_SOURCE_DIR}/actors/main.cpp)
add_dependencies(troupe troupe_commit)
# Who waits for a lock: lock_hooks.cpp. A sanitizer has hooks of its own there.
if(NOT TROUPE_SANITIZE)
  target_link_options(troupe PRIVATE -Wl,--wrap=pthread_mutex_lock)
  target_compile_definitions(troupe_main PRIVATE TROUPE_WRAPS_LOCKS)
endif()
target_link_libraries(troupe PRIVATE troupe_main troupe_http)
if(TROUPE_COLD_OPTIONS)
  # The linker keeps the first copy of an inline function, which should be an optimized one.
  target_link_options(troupe PRIVATE $<TARGET_FILE:troupe_protocol> $<TARGET_FILE:troupe_storage> $<TARGET_FILE:troupe_actors>)
endif()
set_target_properties(troupe PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${PROJECT_BINARY_DIR})

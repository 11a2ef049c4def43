# The monitoring window: snapshots -> JSON over HTTP.
find_path(BEAST_HEADERS boost/beast/http/parser.hpp REQUIRED)
# Only one file pays for Boost.Beast's headers.
troupe_library(troupe_http PRELUDE LINKS troupe_actors ALONE request_reader.cpp)
target_include_directories(troupe_http SYSTEM PRIVATE ${BEAST_HEADERS})

# The dashboard's files become a source file.
set(ui_files ${CMAKE_CURRENT_BINARY_DIR}/ui_files.cpp)
file(GLOB ui_parts CONFIGURE_DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/ui/*)
add_custom_command(OUTPUT ${ui_files}
  COMMAND ${CMAKE_COMMAND} -DFOLDER=${CMAKE_CURRENT_SOURCE_DIR}/ui -DOUT=${ui_files}
    -P ${PROJECT_SOURCE_DIR}/cmake/embed.cmake
  DEPENDS ${ui_parts} ${PROJECT_SOURCE_DIR}/cmake/embed.cmake VERBATIM)
troupe_generated(troupe_http ${ui_files})

# Intent: nats.conf and flags -> checked options. OpenSSL hashes the digest.
find_package(OpenSSL REQUIRED COMPONENTS Crypto)
# Those that are alone name the enumerators of their table without a prefix.
troupe_library(troupe_config LINKS troupe_protocol OpenSSL::Crypto ALONE option_table.cpp option_blocks.cpp)

# Manual pages and completions, written from the same tables that the server reads its options with.
set(manual ${CMAKE_CURRENT_BINARY_DIR}/manual)
file(MAKE_DIRECTORY ${manual})
add_executable(troupe_manual main.cpp)
target_link_libraries(troupe_manual PRIVATE troupe_config)
add_custom_command(OUTPUT ${manual}/troupe.1 ${manual}/troupe.conf.5 ${manual}/troupe.bash ${manual}/_troupe
  COMMAND troupe_manual ${manual} DEPENDS troupe_manual VERBATIM)
add_custom_target(troupe_manual_pages
  DEPENDS ${manual}/troupe.1 ${manual}/troupe.conf.5 ${manual}/troupe.bash ${manual}/_troupe)

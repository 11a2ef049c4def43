# Behaviour: cores decide, actors carry.
find_library(CAF_CORE caf_core REQUIRED)
find_library(CRYPT crypt REQUIRED)
find_package(OpenSSL 3 REQUIRED COMPONENTS SSL)
find_package(CURL REQUIRED)
if(TROUPE_SANITIZE)
  set(unchecked reactor/mailbox_depth.cpp)
endif()
troupe_library(troupe_actors PRELUDE LINKS troupe_storage troupe_config troupe_protocol ${CAF_CORE} ${CRYPT} CURL::libcurl OpenSSL::SSL
  ALONE ${unchecked} reactor/socket_progress.cpp)
set_property(SOURCE reactor/mailbox_depth.cpp APPEND PROPERTY COMPILE_OPTIONS -fno-sanitize=vptr)
set_property(SOURCE ${CMAKE_CURRENT_BINARY_DIR}/node_unit.cpp ${CMAKE_CURRENT_BINARY_DIR}/jetstream_control_unit.cpp
             APPEND PROPERTY COMPILE_OPTIONS ${TROUPE_LESS_MEMORY})

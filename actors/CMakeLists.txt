# Behaviour: cores decide, actors carry.
find_library(CAF_CORE caf_core REQUIRED)
find_library(FMT fmt REQUIRED)
find_library(CRYPT crypt REQUIRED)
find_package(OpenSSL 3 REQUIRED COMPONENTS SSL)
find_path(CURL_HEADERS curl/curl.h REQUIRED)  # the library is loaded when it is needed
if(TROUPE_SANITIZE)
  set(unchecked reactor/mailbox_depth.cpp)
endif()
troupe_library(troupe_actors LINKS troupe_storage troupe_config troupe_protocol ${CAF_CORE} ${FMT} ${CRYPT} OpenSSL::SSL
  ALONE ${unchecked} reactor/socket_progress.cpp
  COLD fetch/ node/ observe/ ocsp/ system/
       "auth/(account_|c|operator_|signature|token_|url_|zone_)"
       "cluster/(cluster_|dial_|peer_|route_role|topology_)"
       "gateway/(gateway_(actor|report)|mesh_)"
       "jetstream/(backup/|manager/|stream/(opened_|zone_|stream_(files|spawn)))"
       "jetstream/consumer/consumer_(api|events)"
       "leaf/(leaf_(actor|login|opening|registry|remotes|report)|remote_)"
       "links/(link_(history|listener|trace|workers)|route_|tls_advice)"
       "reactor/(listening_|mailbox_|own_|pe|processors|tls_(choice|context|files|flaws|server_name))"
       "routing/(latency_|message_trace|remote_latency)"
       "session/(account_census|costly_work|gather|websocket_policy|.*_report|.*_trace)")
set_property(SOURCE reactor/mailbox_depth.cpp TARGET_DIRECTORY ${library} APPEND PROPERTY COMPILE_OPTIONS -fno-sanitize=vptr)
if(CMAKE_CXX_COMPILER_ID STREQUAL "GNU" AND CMAKE_SYSTEM_PROCESSOR STREQUAL "x86_64")
  # g++ clears a routing::message by `rep stos`, which is slow to start, for each message.
  target_compile_options(${library} PRIVATE -mmemset-strategy=vector_loop:256:noalign,libcall:-1:noalign)
endif()

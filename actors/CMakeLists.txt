# Behaviour: cores decide, actors carry.
find_library(CAF_CORE caf_core REQUIRED)
find_library(FMT fmt REQUIRED)
find_library(CRYPT crypt REQUIRED)
find_package(OpenSSL 3 REQUIRED COMPONENTS SSL)
find_path(CURL_HEADERS curl/curl.h REQUIRED)  # the library is loaded when it is needed
troupe_library(troupe_actors LINKS troupe_storage troupe_config troupe_protocol ${CAF_CORE} ${FMT} ${CRYPT} OpenSSL::SSL)
target_precompile_headers(troupe_actors PRIVATE caf_pch.hpp)
# A precompiled header knows one set of options only.
set_source_files_properties(reactor/mailbox_depth.cpp PROPERTIES
  COMPILE_OPTIONS -fno-sanitize=vptr SKIP_PRECOMPILE_HEADERS ON SKIP_UNITY_BUILD_INCLUSION ON)
set_source_files_properties(reactor/tls_files.cpp PROPERTIES SKIP_UNITY_BUILD_INCLUSION ON)
if(CMAKE_CXX_COMPILER_ID STREQUAL "GNU" AND CMAKE_SYSTEM_PROCESSOR STREQUAL "x86_64")
  # g++ clears a routing::message by `rep stos`, which is slow to start, for each message.
  target_compile_options(troupe_actors PRIVATE -mmemset-strategy=vector_loop:256:noalign,libcall:-1:noalign)
endif()

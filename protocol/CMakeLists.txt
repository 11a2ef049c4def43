# Grammar: values and functions. simdjson reads JSON, libsodium signs, zlib and libcrypto serve WebSocket.
# cjose verifies the tokens of issuers. libcrypto also brings ML-DSA.
find_library(CJOSE cjose REQUIRED)
find_library(SIMDJSON simdjson REQUIRED)
find_library(SODIUM sodium REQUIRED)
find_package(OpenSSL 3 REQUIRED COMPONENTS Crypto)
find_package(ZLIB REQUIRED)
troupe_library(troupe_protocol LINKS ${CJOSE} ${SIMDJSON} ${SODIUM} OpenSSL::Crypto ZLIB::ZLIB)

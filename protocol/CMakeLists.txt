# Grammar: values and functions. simdjson reads JSON, libsodium signs, zlib and libcrypto serve WebSocket.
# cjose verifies the tokens of issuers. libcrypto also brings ML-DSA. Expat reads the answers of S3.
find_library(CJOSE cjose REQUIRED)
find_library(SIMDJSON simdjson REQUIRED)
find_library(SODIUM sodium REQUIRED)
find_package(OpenSSL 3 REQUIRED COMPONENTS Crypto)
find_package(EXPAT REQUIRED)
find_package(ZLIB REQUIRED)
troupe_library(troupe_protocol LINKS ${CJOSE} ${SIMDJSON} ${SODIUM} EXPAT::EXPAT OpenSSL::Crypto ZLIB::ZLIB)

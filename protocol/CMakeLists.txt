# Grammar: values and functions. simdjson reads JSON, libsodium signs, zlib and libcrypto serve WebSocket.
find_library(SIMDJSON simdjson REQUIRED)
find_library(SODIUM sodium REQUIRED)
find_package(OpenSSL 3 REQUIRED COMPONENTS Crypto)
find_package(ZLIB REQUIRED)
troupe_library(troupe_protocol LINKS ${SIMDJSON} ${SODIUM} OpenSSL::Crypto ZLIB::ZLIB
  COLD service_url time_zone
       "auth/(claims|distinguished_|user_|xkey)"
       "client/(go_quote|permission_json|proxy_header|redact)"
       "jetstream/(account_info|asset_|backup_|cluster_info|consumer_|limits|overlap_|schedule_|stream_|(source|subject)_rules)"
       "peer/(compression|documents|leaf_(documents|url)|route_url)")

// The restore of one stream: sends its chain to the server, reads the stream back and compares.
//
// One thread, which waits.
#pragma once

#include <string>

#include "actors/jetstream/operator/operator_runs.hpp"

namespace troupe::jetstream {

struct upload_order {
  const storage::saved_stream& saved;
  stream_mapping& mapping;
  stream_config config;        // as the server shall have it
  bool exists = false;         // then it is only compared
  bool keeps_identity = false; // its time of creation
  bool is_beside_original = false;
};

/// Returns the text of the stream's line. Without a server it only reads the chain through.
result<std::string> upload_stream(api_client* server, const storage::backup_set& from,
                                  const upload_order& order, const run_output& out);

} // namespace troupe::jetstream

// The feature flags that choose the form of JetStream's own subjects.
//
// One for a node. A reload stores to it; consumers and sources on any reactor read it at each use.
// Nothing depends on the order of the two, since answers count in either form.
#pragma once

#include <atomic>
#include <memory>

namespace troupe::jetstream {

struct subject_formats {
  std::atomic<bool> long_acks{false};      // js_ack_fc_v2: with domain and account
  std::atomic<bool> scoped_replies{false}; // js_api_reply_v2: of a source's API requests
};
using subject_formats_ptr = std::shared_ptr<const subject_formats>;

} // namespace troupe::jetstream

// What the mirror or the sources of one stream share. Pure.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <string_view>

#include "actors/jetstream/source/origin_consumers.hpp"
#include "actors/jetstream/source/replaced_sources.hpp"
#include "actors/jetstream/stream/stream_core.hpp"
#include "actors/jetstream/stream/stream_port.hpp"
#include "actors/jetstream/stream/subject_formats.hpp"
#include "protocol/nuid.hpp"
#include "protocol/subject/account_functions.hpp"

namespace troupe::jetstream {

struct source_host {
  /// Returns a new subject for the response to a request about a consumer of this origin.
  std::string new_reply_subject(std::string_view origin, std::string_view consumer) {
    std::string subject = "$JSC.R.";
    if (formats->scoped_replies.load(std::memory_order_relaxed))
      subject += (domain.empty() ? "_" : domain) + "." + account_hash(account) + "."
                 + std::string(origin) + "." + std::string(consumer) + ".";
    return subject + ids.next();
  }

  stream_core& stream;
  stream_port& port;
  std::string account, domain;
  subject_formats_ptr formats = std::make_shared<subject_formats>();
  nuid ids{};
  std::map<std::string, std::size_t> sources_by_origin{};
  origin_consumers consumers{};
  replaced_sources replaced{};
  /// The memory of the deliveries that wait, and its limit: twice an origin's widest window.
  std::size_t backlog_bytes = 0, max_backlog_bytes = 64 << 20;
  /// The steady time before which no further source returns that this limit has cut off.
  std::int64_t next_return = 0;
};

} // namespace troupe::jetstream

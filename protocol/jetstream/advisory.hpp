// The subject and the members that all advisories of JetStream have. Pure.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "protocol/jetstream/api_time.hpp"
#include "protocol/json/writer.hpp"

namespace troupe {

/// ("CONSUMER.CREATED", "S", "C") gives "$JS.EVENT.ADVISORY.CONSUMER.CREATED.S.C".
inline std::string advisory_subject(std::string_view event, std::string_view stream = {},
                                    std::string_view consumer = {}) {
  std::string subject = "$JS.EVENT.ADVISORY";
  for (const std::string_view part : {event, stream, consumer})
    if (!part.empty()) subject.append(".").append(part);
  return subject;
}

struct advisory_head {
  std::string_view type;                // its last token: "stream_action"
  std::string_view id;                  // a nuid
  int64_t time = 0;                     // nanoseconds since 1970
  std::string_view domain{};            // left out if empty
  std::string_view family = "advisory"; // or "metric"
};

/// The whole document; `members(json_writer&)` writes the members of its type.
template <class F>
std::string write_advisory(const advisory_head& head, F members) {
  std::string out;
  json_writer w{out};
  w.begin_object();
  w.member("type",
           std::string("io.nats.jetstream.").append(head.family).append(".v1.").append(head.type));
  w.member("id", head.id);
  w.member("timestamp", to_text(api_time::at(head.time)));
  members(w);
  w.member_if("domain", head.domain);
  w.end_object();
  return out;
}

} // namespace troupe

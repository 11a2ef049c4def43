#include "protocol/jetstream/account_info.hpp"

#include "protocol/jetstream/api_subject.hpp"

namespace troupe {
namespace {

void write_usage(json_writer& w, const account_usage& usage) {
  w.member("memory", usage.memory);
  w.member("storage", usage.storage);
  w.member("reserved_memory", usage.reserved_memory);
  w.member("reserved_storage", usage.reserved_storage);
  w.member("streams", usage.streams);
  w.member("consumers", usage.consumers);
  w.key("limits");
  write_json(w, usage.limits);
}

} // namespace

std::string account_info_response(const jetstream_account_info& info) {
  std::string out;
  json_writer w{out};
  w.begin_object();
  w.member("type", response_type(api_call::account_info));
  write_usage(w, info.usage);
  w.member_if("domain", info.domain);
  w.key("api");
  w.begin_object();
  w.member("level", info.api.level);
  w.member("total", info.api.total);
  w.member("errors", info.api.errors);
  w.member_if("inflight", info.api.inflight);
  w.end_object();
  if (!info.tiers.empty()) {
    w.key("tiers");
    w.begin_object();
    for (const auto& [name, usage] : info.tiers) {
      w.key(name);
      w.begin_object();
      write_usage(w, usage);
      w.end_object();
    }
    w.end_object();
  }
  w.end_object();
  return out;
}

} // namespace troupe

// What responses of the API have in common. Private to this folder; pure.
#pragma once

#include <map>
#include <span>
#include <string>
#include <string_view>

#include "protocol/jetstream/api_subject.hpp"
#include "protocol/jetstream/request_reader.hpp"

namespace troupe {

template <class T>
void write_member(json_writer& w, std::string_view name, const T& value) {
  w.key(name);
  detail::write_value(w, value);
}
/// Go's omitempty.
template <class T>
void write_member_if(json_writer& w, std::string_view name, const T& value) {
  if (!detail::is_omitted(value)) write_member(w, name, value);
}

template <class T>
void write_list(json_writer& w, std::string_view name, std::span<const T> values) {
  w.key(name);
  w.begin_array();
  for (const T& value : values)
    detail::write_value(w, value);
  w.end_array();
}

/// A whole response, with what `members` writes after its type.
template <class F>
std::string write_response(api_call call, F members, size_t expected_bytes = 0) {
  std::string out;
  out.reserve(expected_bytes);
  json_writer w{out};
  w.begin_object();
  w.member("type", response_type(call));
  members(w);
  w.end_object();
  return out;
}

inline void write_page(json_writer& w, const api_page& page) {
  w.member("total", page.total);
  w.member("offset", page.offset);
  w.member("limit", page.limit);
}

/// Streams or consumers that exist and are not served, with the reasons.
inline void write_offline(json_writer& w, const std::map<std::string, std::string>& offline) {
  if (offline.empty()) return;
  w.key("missing");
  w.begin_array();
  for (const auto& [name, reason] : offline)
    w.value(name);
  w.end_array();
  write_member(w, "offline", offline);
}

/// `infos` are JSON.
inline std::string write_info_page(api_call call, std::string_view name,
                                   std::span<const std::string> infos, const api_page& page,
                                   const std::map<std::string, std::string>& offline) {
  size_t bytes = 256;
  for (const std::string& info : infos)
    bytes += info.size() + 1;
  const auto members = [&](json_writer& w) {
    write_page(w, page);
    w.key(name);
    w.begin_array();
    for (const std::string& info : infos)
      w.raw(info);
    w.end_array();
    write_offline(w, offline);
  };
  return write_response(call, members, bytes);
}

} // namespace troupe

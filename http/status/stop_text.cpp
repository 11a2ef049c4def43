#include "http/status/stop_text.hpp"

#include <cstdint>
#include <format>
#include <vector>

#include "http/status/status_text.hpp"
#include "protocol/json/value.hpp"

namespace troupe::http {
namespace {

/// `verdict` and `effect` are the group's.
std::string stop_advice(std::string_view verdict, std::string_view effect) {
  if (verdict == name_of_verdict(stop_verdict::yes)) return "accepted";
  if (verdict == name_of_verdict(stop_verdict::wait)) return "wait";
  return "needs --accept " + printable(effect);
}

} // namespace

result<stop_report> report_stop(std::string_view stopz) {
  json_reader reader;
  const json_value page = json_value::read(reader, stopz);
  const std::string_view verdict = page["verdict"].text();
  stop_report out;
  out.text = printable(page["server_name"].text());
  if (verdict == name_of_verdict(stop_verdict::yes)) {
    out.verdict = stop_verdict::yes;
    out.text += " may stop\n";
  } else if (verdict == name_of_verdict(stop_verdict::wait)) {
    out.verdict = stop_verdict::wait;
    out.text += " may not stop yet\n";
  } else if (verdict == name_of_verdict(stop_verdict::no)) {
    out.verdict = stop_verdict::no;
    out.text += " may not stop, and waiting does not help\n";
  } else {
    return error{errc::malformed, "the answer is not Troupe's /stopz"};
  }
  const std::vector<json_value> groups = page["groups"].items();
  for (const json_value& group : groups)
    out.text += std::format("  {:<9}  {}: {}\n", printable(group["effect"].text()),
                            printable(group["reason"].text()),
                            stop_advice(group["verdict"].text(), group["effect"].text()));
  if (const std::uint64_t total = page["total"].number(); total > groups.size())
    out.text += std::format("  and {} more\n", total - groups.size());
  out.json = page.json();
  return out;
}

} // namespace troupe::http

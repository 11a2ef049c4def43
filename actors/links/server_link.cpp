#include "actors/links/server_link.hpp"

#include "protocol/json/writer.hpp"

namespace troupe::links {

routing::requester_text server_link::describe_requester(const routing::requester_view& how) const {
  std::string out;
  json_writer w(out);
  w.begin_object();
  if (how.detailed) w.member("id", role_.id);
  w.member("acc", role_.account);
  w.member_if("svc", how.service);
  if (how.detailed) w.member_if("name", role_.name);
  w.member_if("rtt", round_trip().count());
  if (how.detailed) w.member("kind", "Leafnode");
  w.end_object();
  return {std::move(out), round_trip()};
}

} // namespace troupe::links

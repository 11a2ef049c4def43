#include "protocol/peer/leaf_request_info.hpp"

#include "protocol/headers.hpp"
#include "protocol/json/reader.hpp"
#include "protocol/json/writer.hpp"

namespace troupe {

std::optional<std::string> with_requester_account(std::string_view headers,
                                                  std::string_view account,
                                                  std::string_view only_from) {
  constexpr std::string_view key = "Nats-Request-Info";
  const std::optional<std::string_view> json = find_header(headers, key);
  if (!json) return std::nullopt;
  json_reader reader;
  const result<simdjson::dom::element> root = reader.read(*json);
  simdjson::dom::object members;
  const bool readable = root && root->get(members) == simdjson::SUCCESS;
  std::string_view named;
  if (!only_from.empty()
      && (!readable || members["acc"].get(named) != simdjson::SUCCESS || named != only_from))
    return std::nullopt;
  std::string rest = remove_header(headers, key);
  // A block with a broken line keeps none of its lines.
  if (find_header(rest, key) || !rest.ends_with("\r\n\r\n")) rest.clear();
  if (!readable) return rest;
  std::string bound;
  json_writer w(bound);
  w.begin_object();
  w.member("acc", account);
  for (const auto& [name, member] : members) {
    if (same_field_name(name, "acc")) continue;
    w.key(name);
    w.raw(simdjson::minify(member));
  }
  w.end_object();
  return add_header(rest, key, bound);
}

} // namespace troupe

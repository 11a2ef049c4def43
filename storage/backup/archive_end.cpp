#include "storage/backup/archive_end.hpp"

#include "protocol/json/value.hpp"
#include "protocol/json/writer.hpp"
#include "storage/backup/archive_documents.hpp"
#include "storage/backup/part_chain.hpp"

namespace troupe::storage {
namespace {

std::string state_ending_at(std::string_view json, std::uint64_t last) {
  json_reader reader;
  const json_value state = json_value::read(reader, json);
  if (!state.exists() || state["last_seq"].number() >= last) return std::string(json);
  std::string out;
  json_writer w{out};
  w.begin_object();
  w.member("first_seq", state["messages"].number() == 0 ? last + 1 : state["first_seq"].number());
  w.member("last_seq", last);
  for (const auto& [key, member] : state.members()) {
    if (key == "first_seq" || key == "last_seq" || !member.exists()) continue;
    w.key(key);
    w.raw(member.json());
  }
  w.end_object();
  return out;
}

} // namespace

result<std::string> raise_archive_end(std::string_view documents, std::uint64_t last) {
  std::string out(archive_magic), state;
  const auto ok = walk_documents(documents, [&](archive_entry entry) {
    if (entry.subject == archive_state_name) entry.body = state = state_ending_at(entry.body, last);
    append_archive_entry(out, entry);
    return result<void>{};
  });
  if (!ok) return ok.error();
  return out;
}

} // namespace troupe::storage

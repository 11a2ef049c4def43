#include "actors/jetstream/report/stream_overlaps.hpp"

#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include "test/catch.hpp"

namespace troupe::jetstream {

TEST_CASE("stream overlaps: each pair of streams of one account is found once") {
  stream_directory directory(raft::node_id{1});
  std::uint64_t id = 0;
  const auto put = [&](const char* account, const char* name, std::vector<std::string> subjects) {
    directory.put({++id, account, name, "", "c", storage_type::file, 1, {}, std::move(subjects)});
  };
  put("A", "S", {"a.*", "a.own", "b.*"});
  put("A", "T", {"a.x", "a.y", "c"});
  put("A", "U", {"b.>"});
  put("B", "V", {"c"});
  put("B", "W", {"c"});
  std::string found;
  for (const observe::stream_overlap& one : overlaps_among(directory.entries()))
    for (const std::string& word : {one.stream, one.subject, one.other_stream, one.other_subject})
      found.append(word).append(" ");
  CHECK(found == "S a.* T a.x S b.* U b.> V c W c ");
}

} // namespace troupe::jetstream

#include "http/endpoints/streamz.hpp"

#include <set>
#include <string_view>

#include "actors/observe/replication_snapshot.hpp"
#include "http/render.hpp"

namespace troupe::http {
namespace {

void write_cluster_stream(json_writer& w, const observe::cluster_stream& stream,
                          const std::set<std::string_view>& down) {
  w.begin_object();
  w.member("account", stream.account);
  w.member("name", stream.name);
  w.key("subjects");
  w.begin_array();
  for (const std::string& subject : stream.subjects)
    w.value(subject);
  w.end_array();
  w.member("storage", stream.is_in_memory ? "memory" : "file");
  if (!down.contains(stream.leader)) w.member_if("leader", stream.leader);
  w.key("servers");
  w.begin_array();
  for (const std::string& server : stream.servers) {
    w.begin_object();
    w.member("name", server);
    w.member_if("offline", down.contains(server));
    w.end_object();
  }
  w.end_array();
  if (stream.has_figures) {
    w.member("messages", stream.messages);
    w.member("bytes", stream.bytes);
    w.member("consumers", stream.consumers);
  }
  w.end_object();
}

} // namespace

result<streamz_options> parse_streamz(const query& params) {
  streamz_options out;
  const auto offset = params.get_uint64("offset"), limit = params.get_uint64("limit");
  if (!offset) return offset.error();
  if (!limit) return limit.error();
  out.account = params.get("acc");
  out.offset = *offset;
  if (*limit > 0) out.limit = *limit;
  return out;
}

std::string render_streamz(const streamz_options& options, const observe::jetstream_snapshot* all) {
  return document([&](json_writer& w) {
    uint64_t total = 0;
    w.key("streams");
    w.begin_array();
    if (all != nullptr && all->meta && all->replication) {
      std::set<std::string_view> down;
      for (const replica_info& peer : all->meta->group.replicas)
        if (peer.offline) down.insert(peer.name);
      for (const observe::cluster_stream& stream : all->replication->streams) {
        if (!options.account.empty() && stream.account != options.account) continue;
        if (total >= options.offset && total - options.offset < options.limit)
          write_cluster_stream(w, stream, down);
        ++total;
      }
    }
    w.end_array();
    w.member("total", total);
  });
}

} // namespace troupe::http

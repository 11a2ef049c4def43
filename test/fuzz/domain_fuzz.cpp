// The bytes that the nodes of a domain exchange and store. The first byte chooses the decoder.
//
// An accepted value is accepted again after it was written, and gives the same bytes then. No
// command or call makes the catalog or the meta leader throw, and the commands of a leader can be
// applied.
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include "actors/jetstream/meta/meta_core.hpp"
#include "actors/jetstream/replica/replica_notes.hpp"
#include "actors/jetstream/report/stream_directory.hpp"
#include "actors/jetstream/requests/forwarded_request.hpp"
#include "protocol/codec/field_codec.hpp"
#include "protocol/jetstream/cluster_requests.hpp"

using namespace troupe;
using namespace troupe::jetstream;

namespace {

void require(bool holds) {
  if (!holds) __builtin_trap();
}

template <class Decode, class Encode>
auto read_twice(std::string_view bytes, Decode decode, Encode encode) {
  auto first = decode(bytes);
  if (!first) return first;
  const std::string written = encode(*first, first_level);
  const auto second = decode(written);
  require(second && encode(*second, first_level) == written);
  return first;
}

result<meta_catalog> read_catalog(std::string_view bytes) {
  return read_twice(bytes, meta_catalog::decode,
                    [](const meta_catalog& c, level_number) { return c.encode(); });
}

/// Three nodes, a replicated stream and a tombstone.
meta_catalog small_catalog() {
  meta_catalog catalog;
  const auto add = [&catalog](const catalog_command& command) {
    require(static_cast<bool>(catalog.apply(raft::log_index{1}, command)));
  };
  const std::vector peers{raft::node_id{1}, raft::node_id{2}, raft::node_id{3}};
  for (const raft::node_id id : peers)
    add(catalog_node{id, "n", "c", {"az:1"}, true});
  add(stream_assignment{10, "A", "S", R"({"name":"S","num_replicas":3})", 0, peers, {}, {}});
  add(stream_assignment{11, "A", "T", R"({"name":"T"})", 0, peers, {}, {}});
  add(stream_removal{"A", "T"});
  return catalog;
}

void lead(meta_catalog catalog, const call_body& call) {
  raft::log_index last{1};
  meta_core core(catalog, [&](const catalog_command& command, level_number level) {
    const auto read = decode_command(encode_command(command, level));
    require(read && catalog.apply(last = last + 1, *read));
    return last;
  });
  domain_view view;
  for (std::uint64_t id = 1; id <= 3; ++id)
    view.nodes.push_back({raft::node_id{id}, "n", "c", {"az:1"}, true, 1 << 30, 1 << 30});
  core.on_view(view);
  if (const auto* change = std::get_if<change_call>(&call)) {
    const raft::log_index before = last;
    const call_reply reply = core.change(*change, 0, 12);
    require(reply.response.empty() || last == before || change->what == api_call::server_evacuate);
  }
  if (const auto* offer = std::get_if<offer_call>(&call)) core.on_offer(raft::node_id{1}, *offer);
  if (const auto* done = std::get_if<removals_done>(&call)) core.on_removals_done(*done);
  if (const auto* ended = std::get_if<ended_restores>(&call)) core.on_ended(*ended);
  if (const auto* report = std::get_if<peers_report>(&call))
    core.members().on_report(raft::node_id{1}, *report);
  if (const auto* rescue = std::get_if<rescue_call>(&call)) core.members().rescue(*rescue);
  require(static_cast<bool>(read_catalog(catalog.encode())));
}

void lead_on(const meta_catalog& catalog) {
  lead(catalog, peers_report{{{"A", "S", raft::log_index{2}}}});
  for (const api_call what :
       {api_call::stream_create, api_call::stream_update, api_call::account_purge,
        api_call::stream_cancel_move, api_call::stream_peer_remove, api_call::account_stream_move,
        api_call::server_remove})
    lead(catalog, change_call{what,
                              "A",
                              "S",
                              R"({"name":"S","num_replicas":3,"max_bytes":9,"peer":"n"})",
                              "",
                              jetstream_limits{100, 100, 5},
                              {},
                              "c"});
}

void apply_command(std::string_view bytes) {
  const auto command = read_twice(bytes, decode_command, encode_command);
  if (!command) return;
  meta_catalog catalog = small_catalog();
  const std::string before = catalog.encode();
  if (catalog.apply(raft::log_index{2}, *command)) lead_on(catalog);
  else require(catalog.encode() == before);
}

/// It has no writer. Leniency must not change a request that is accepted without.
void read_step_down(std::string_view bytes) {
  step_down_request strict, lenient;
  const bool is_refused = read_request(bytes, unknown_fields::ignored, lenient).has_value();
  if (!read_request(bytes, unknown_fields::refused, strict))
    require(!is_refused && strict.placement == lenient.placement);
}

/// Whatever sizes a peer reports, they go with their stream.
void count_figures(std::string_view bytes) {
  using figures = std::vector<stream_figures>;
  const auto all = read_twice(bytes, decode_fields<figures>, encode_fields<figures>);
  if (!all) return;
  const raft::node_id peer{2};
  stream_directory directory(raft::node_id{1});
  directory.put({10, "A", "S", "", "c", storage_type::file, 5, {peer}});
  for (const stream_figures& one : *all)
    directory.on_figures(peer, one);
  require(bytes_of_others(1, false, {}, directory.elsewhere("A", storage_type::file)) >= 0);
  directory.erase({"A", "S"});
  require(directory.elsewhere("A", storage_type::file).empty());
}

void run(char kind, std::string_view bytes) {
  if (kind == 'n') read_twice(bytes, decode_note, encode_note);
  if (kind == 'f') read_twice(bytes, decode_forwarded, encode_forwarded);
  if (kind == 's') read_twice(bytes, decode_snapshot, encode_snapshot);
  if (kind == 'i') {
    read_twice(bytes, decode_fields<consumer_page>, encode_fields<consumer_page>);
    using copies = std::vector<held_copy>;
    read_twice(bytes, decode_fields<copies>, encode_fields<copies>);
  }
  if (kind == 'e') apply_command(bytes);
  if (kind == 'd') read_step_down(bytes);
  if (kind == 'z') count_figures(bytes);
  if (kind == 'p') {
    const std::string written = encode_checkpoint(decode_checkpoint(bytes), first_level);
    require(encode_checkpoint(decode_checkpoint(written), first_level) == written);
  }
  if (kind == 'k')
    if (const auto catalog = read_catalog(bytes)) lead_on(*catalog);
  if (kind == 'c')
    if (const auto call = read_twice(bytes, decode_call, encode_call))
      lead(small_catalog(), call->body);
}

} // namespace

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  const std::string_view bytes{reinterpret_cast<const char*>(data), size};
  if (!bytes.empty()) run(bytes[0], bytes.substr(1));
  return 0;
}

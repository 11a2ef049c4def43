// The calls between nodes, and the catalog with its commands.
#include <chrono>
#include <string>
#include <variant>
#include <vector>

#include "actors/jetstream/cold/claim_format.hpp"
#include "actors/jetstream/meta/meta_calls.hpp"
#include "actors/jetstream/report/stream_figures.hpp"
#include "actors/jetstream/requests/forwarded_request.hpp"
#include "test/actors/fixtures/recorded_bytes.hpp"
#include "test/catch.hpp"

using namespace troupe;
using namespace troupe::jetstream;
using raft::log_index;
using raft::node_id;
using raft::term_number;
using troupe::test::recorded::codec_of_level_2;
using troupe::test::recorded::codec_of_level_3;
using troupe::test::recorded::recording;

namespace {

stream_assignment assignment() {
  const peer_change change{.kind = change_kind::move,
                           .wanted = {node_id{21}, node_id{22}},
                           .origin = {node_id{23}},
                           .origin_config = "origin_config",
                           .began = 24};
  return {.id = 25,
          .account = "account",
          .name = "S",
          .config = R"({"name":"S"})",
          .created = 1'700'000'000'000'000'000,
          .peers = {node_id{26}, node_id{27}},
          .assigned = log_index{28},
          .version = log_index{29},
          .moves = stream_moves{.group = 30,
                                .founder = node_id{31},
                                .leaving = {node_id{32}},
                                .change = change,
                                .evacuated = {node_id{34}}}};
}

call_reply reply(const std::string& on) {
  const node_report report{
      .streams = {stream_text{.name = "name", .info = "info", .offline = "offline", .version = 3}},
      .usage = {usage_row{.replicas = 4, .memory = 5, .storage = 6, .consumers = 7}},
      .api_total = 8,
      .api_errors = 9,
      .consumers_beyond = "consumers_beyond"};
  const group_standing standing{
      .group = 10,
      .standing = {.is_stranded = on == "is_stranded",
                   .is_whole = on == "is_whole",
                   .last = {.index = log_index{11}, .term = term_number{12}}}};
  return {.outcome = call_outcome::unknown,
          .index = log_index{13},
          .response = "response",
          .streams = {assignment()},
          .has_changed = on == "has_changed",
          .report = report,
          .standings = {standing},
          .has_empty_store = on == "has_empty_store",
          .restoring = {node_id{14}}};
}

change_call stream_change() {
  return {.what = api_call::stream_create,
          .account = "account",
          .stream = "stream",
          .body = "body",
          .tier = "tier",
          .limits = {.max_memory = -1,
                     .max_storage = 3,
                     .max_streams = 4,
                     .max_consumers = 5,
                     .max_ack_pending = 6,
                     .memory_max_stream_bytes = 7,
                     .storage_max_stream_bytes = 8,
                     .max_bytes_required = true},
          .server = {.max_ack_pending = 9,
                     .max_request_batch = 10,
                     .duplicate_window = std::chrono::seconds(11)},
          .cluster = "cluster",
          .favorite = node_id{12},
          .restore = 13};
}

held_copy imported_copy(const std::string& on) {
  const storage::copy_extent extent{
      .created = 2, .first = 3, .last = 4, .messages = 5, .is_damaged = on == "is_damaged"};
  return {.id = 6,
          .account = "account",
          .name = "name",
          .replicas = 7,
          .extent = extent,
          .servers = {"a", "b"},
          .is_rescued = on == "is_rescued",
          .has_heir = on == "has_heir"};
}

consumer_edit edit_of_consumers() {
  const kept_ptr one = std::make_shared<const kept_consumer>(
      kept_consumer{.name = "C", .config = "{}", .created = 3});
  return {
      .account = "account", .stream = "S", .id = 33, .base = 2, .puts = {one}, .removals = {"D"}};
}

} // namespace

TEST_CASE("bytes: the calls between nodes are as recorded", "[bytes]") {
  recording r("calls.txt");
  static_assert(std::variant_size_v<call_body> == 20, "record the new call");
  const auto call = [&r](const std::string& name, const call_body& body) {
    r.check(name, call_message{.id = 300, .body = body});
  };
  const stream_version version{.account = "account", .name = "name", .version = log_index{2}};
  const offered_stream offered{.stream = assignment(), .last = 3};
  for (const std::string on : {"is_stranded", "is_whole", "has_changed", "has_empty_store"})
    call("call_reply." + on, reply(on));
  call("barrier_call", barrier_call{});
  call("change_call", stream_change());
  call("offer_call", offer_call{.streams = {offered}});
  call("removals_done", removals_done{.node = node_id{3}, .ids = {4, 5}});
  call("step_down_call", step_down_call{.body = "body"});
  call("report_call",
       report_call{
           .account = "account", .streams = {"a", "b"}, .wants_usage = true, .update = "update"});
  call("peers_report", peers_report{.streams = {version}});
  call("rescue_call",
       rescue_call{.streams = {stream_rescue{.stream = version, .survivor = node_id{3}}}});
  call("level_call", level_call{});
  call("standings_call", standings_call{});
  call("seize_call", seize_call{.survivors = {node_id{3}, node_id{4}}});
  call("dismissal_call", dismissal_call{.as_of = log_index{2}, .is_final = true});
  const held_stream held{
      .account = "account", .name = "name", .version = log_index{2}, .config = "config"};
  call("partial_offer", partial_offer{.offer = {.streams = {offered}, .held = {held}}});
  call("copies_call", copies_call{});
  call("consumers_call", consumers_call{.heir = imported_copy("has_heir"), .after = "after"});

  const auto call_2 = [&r](const std::string& name, const call_body& body) {
    r.check(name + ".2", call_message{.id = 300, .body = body},
            codec_of_level_2<call_message, encode_call>{});
  };
  call_2("call_reply", reply("has_changed"));
  call_2("change_call", stream_change());
  call_2("partial_offer", partial_offer{.offer = {.streams = {offered}, .held = {held}}});
  call_2("ended_restores",
         ended_restores{.restores = {{.id = 2, .account = "account", .name = "name"}}});
  call_2("restores_call", restores_call{});
  call_2("consumer_edit", edit_of_consumers());

  const codec_of_level_3<call_message, encode_call> level_3;
  offered_stream cold = offered;
  cold.stream.moves.has_cold = true;
  r.check("offer_call.3", call_message{.id = 300, .body = offer_call{.streams = {cold}}}, level_3);
  r.check("claim_edit.3", call_message{.id = 300, .body = claim_edit{claim_written{"name", true}}},
          level_3);
}

TEST_CASE("bytes: the catalog, its commands and its snapshot are as recorded", "[bytes]") {
  recording r("catalog.txt");
  static_assert(std::variant_size_v<catalog_command> == 9, "record the new command");
  const catalog_node node{.id = node_id{2},
                          .name = "name",
                          .cluster = "cluster",
                          .tags = {"a", "b"},
                          .has_offered = true};
  const stream_removal removal{.account = "account", .name = "S"};
  const domain_state state{
      .level = 1,
      .rescues = 4,
      .departures = {node_departure{.node = node_id{5}, .role = node_role::lost}}};
  r.check<catalog_command>("catalog_node", node);
  r.check<catalog_command>("stream_assignment", assignment());
  r.check<catalog_command>("stream_removal", removal);
  r.check<catalog_command>("removals_done", removals_done{.node = node_id{3}, .ids = {4, 5}});
  r.check<catalog_command>("domain_state", state);

  // The catalog builds its lists itself, and a `stream_tombstone` for the removal.
  stream_assignment successor = assignment();
  successor.id = 33;
  meta_catalog catalog;
  for (const auto& command :
       std::vector<catalog_command>{node, state, assignment(), removal, successor})
    REQUIRE(catalog.apply(log_index{6}, command));
  REQUIRE(catalog.tombstones().size() == 1);
  r.check("meta_catalog", catalog);
  const raft::log_position at{.index = log_index{3}, .term = term_number{4}};
  const raft::membership members{.voters = {node_id{41}, node_id{42}}, .learners = {node_id{43}}};
  r.check("catalog_snapshot",
          catalog_snapshot{
              .domain = raft::domain_id{2}, .at = at, .members = members, .catalog = "catalog"});

  const codec_of_level_2<catalog_command, encode_command> level_2;
  restore_begin begin{.stream = assignment()};
  begin.stream.account = "other";
  REQUIRE(catalog.apply(log_index{7}, domain_state{.level = 2, .rescues = 4, .departures = {}}));
  REQUIRE(catalog.apply(log_index{8}, begin));
  r.check("meta_catalog.2", catalog);
  REQUIRE(catalog.apply(log_index{9}, edit_of_consumers()));
  r.check("meta_catalog.consumers.2", catalog);
  r.check<catalog_command>("consumer_edit.2", edit_of_consumers(), level_2);
  r.check<catalog_command>("stream_assignment.2", assignment(), level_2);
  r.check<catalog_command>("restore_begin.2", begin, level_2);
  r.check<catalog_command>("restore_end.2", restore_end{.id = 2, .account = "account", .name = "S"},
                           level_2);

  const codec_of_level_3<catalog_command, encode_command> level_3;
  const claim_owner owner{.id = 2, .sealed_secret = "secret", .counted = 3};
  const left_prefix prefix{.stream_id = 4, .stage = prefix_stage::deleted, .claim = 5};
  const claim_state claims{.owner = owner, .announced = {"a"}, .written = {"w"}, .left = {prefix}};
  successor.moves.has_cold = true;
  r.check<catalog_command>("stream_assignment.3", successor, level_3);
  r.check<catalog_command>("claim_named.3", claim_edit{claim_named{"name", "after", owner}},
                           level_3);
  r.check<catalog_command>("claim_written.3", claim_edit{claim_written{"name", true}}, level_3);
  r.check<catalog_command>("left_prefix.3", claim_edit{prefix}, level_3);
  r.check<catalog_command>("claim_state.3", claim_edit{claims}, level_3);
  REQUIRE(catalog.apply(log_index{10}, domain_state{.level = 3, .rescues = 4, .departures = {}}));
  REQUIRE(catalog.apply(log_index{11}, claim_edit{claims}));
  r.check("meta_catalog.3", catalog);
  if (const auto claim = r.check_written("claim.3", encode_claim(owner))) {
    REQUIRE(decode_claim(*claim));
    CHECK(*decode_claim(*claim) == owner);
  }
}

TEST_CASE("bytes: forwarded requests and figures are as recorded", "[bytes]") {
  recording r("requests.txt");
  const forwarded_request request{.subject = "$JS.API.STREAM.INFO.S",
                                  .headers = "headers",
                                  .body = "body",
                                  .requester = R"({"acc":"A"})",
                                  .purpose = request_purpose::created,
                                  .version = 3,
                                  .time_left = std::chrono::seconds(4),
                                  .sender = request_sender::detoured_command};
  r.check("forwarded_request", request);
  r.check("forwarded_request.2", request, codec_of_level_2<forwarded_request, encode_forwarded>{});
  r.check("detoured_request", detoured_request{.account = "account", .request = "request"});
  const stream_figures figures{
      .id = 2, .is_served = true, .messages = 3, .bytes = 4, .consumers = 5, .cold_bytes = 6};
  r.check("stream_figures", std::vector{figures});
  using figure_list = std::vector<stream_figures>;
  r.check("stream_figures.3", std::vector{figures}, codec_of_level_3<figure_list, encode_fields>{});
}

TEST_CASE("bytes: imported copies and their consumers are as recorded", "[bytes]") {
  recording r("imported.txt");
  for (const std::string on : {"is_damaged", "is_rescued", "has_heir"})
    r.check("held_copy." + on, std::vector{imported_copy(on)});
  using storage::consumer_seq;
  const storage::consumer_position delivered{.consumer = consumer_seq{2}, .stream = stream_seq{3}};
  const storage::consumer_position floor{.consumer = consumer_seq{4}, .stream = stream_seq{5}};
  const storage::pending_message pending{
      .stream = stream_seq{6}, .consumer = consumer_seq{7}, .time = 8, .deliveries = 9};
  const storage::stored_consumer consumer{
      .name = "name",
      .config = "config",
      .created = 10,
      .state = {.delivered = delivered, .ack_floor = floor, .pending = {pending}}};
  r.check("consumer_page", consumer_page{.consumers = {consumer}, .has_more = true});
}

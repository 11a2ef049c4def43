// The channel to MQTT's session store, its records, and the pages of retained messages.
#include <string>
#include <variant>

#include "actors/mqtt/retained/retained_page.hpp"
#include "actors/mqtt/store/parcel.hpp"
#include "actors/mqtt/store/store_inquiry.hpp"
#include "actors/mqtt/store/store_records.hpp"
#include "test/actors/fixtures/recorded_bytes.hpp"
#include "test/catch.hpp"

using namespace troupe;
using namespace troupe::mqtt;
using troupe::test::recorded::recording;

namespace {

constexpr message_parts parts{.subject = "subject", .headers = "headers", .body = "body"};
constexpr feed_terms feed{.messages = 21, .bytes = 22, .level = feed_level::nothing};

stored_filter sample_filter(const std::string& on = "no_local") {
  return {.subject = "subject",
          .queue = "queue",
          .options = {.id = 23,
                      .qos = 2,
                      .no_local = on == "no_local",
                      .retain_as_published = on == "retain_as_published"}};
}

stored_will sample_will() {
  return {
      .subject = "subject", .headers = "headers", .body = "body", .delay_s = 24, .expiry_s = 25};
}

outcomes sample_outcomes() {
  return {.through = 26, .refused = {refused_op{.number = 27, .code = reason::quota_exceeded}}};
}

} // namespace

TEST_CASE("bytes: the heads and greetings of the MQTT channel are as recorded", "[bytes]") {
  recording r("mqtt_channel.txt");
  const parcel_head head{.version = 1,
                         .kind = parcel_kind::goodbye,
                         .channel = channel_id{3},
                         .greeting = 4,
                         .life = 5,
                         .number = 6,
                         .confirmed = 7,
                         .heard_bytes = 8,
                         .sent_ms = 9,
                         .part = 10,
                         .is_last = false};
  r.check("parcel_head", head);
  std::string sent;
  cut_into_parcels(head, "body", 100, [&sent](const std::string& bytes) { sent = bytes; });
  if (const auto bytes = r.check_written("parcel", sent))
    CHECK(read_parcel(*bytes).value().body == "body");
  r.check("hello_body", hello_body{.part_bytes = 2, .is_known = true});
  r.check("welcome_body", welcome_body{.part_bytes = 2, .done = sample_outcomes()});
}

TEST_CASE("bytes: the operations of the MQTT channel are as recorded", "[bytes]") {
  recording r("mqtt_operations.txt");
  static_assert(std::variant_size_v<operation> == 8, "record the new operation");
  const auto op = [&r](const std::string& name, const operation& x) { r.check(name, x); };
  op("publish_op", publish_op{.member = member_id{3}, .once = packet_id{4}, .message = parts});
  op("ack_op", ack_op{.member = member_id{3}, .serial = 4, .is_receipt = true});
  op("release_op", release_op{.member = member_id{3}, .id = packet_id{4}});
  op("attach_op", attach_op{.member = member_id{3},
                            .client_id = "client_id",
                            .user = "user",
                            .kind = attach_kind::comes_late,
                            .creates = true,
                            .expiry_s = 4,
                            .since_ms = 5,
                            .feed = feed,
                            .will = sample_will()});
  op("detach_op", detach_op{.member = member_id{3}, .keeps_will = true, .expiry_s = never_expires});
  op("detach_op.no_expiry", detach_op{.member = member_id{3}, .keeps_will = true});
  for (const std::string on : {"no_local", "retain_as_published", "removes"})
    op("filter_op." + on,
       filter_op{.member = member_id{3}, .filter = sample_filter(on), .removes = on == "removes"});
  const auto of_level_2 = [&r](const std::string& name, const operation& x) {
    r.check(name + ".2", x,
            troupe::test::recorded::codec_of_level_2<operation, encode_fields<operation>>{});
  };
  of_level_2("ack_op", ack_op{member_id{3}, 4, false, denial{5, true}});
  of_level_2("attach_op",
             attach_op{.member = member_id{3}, .feed = {.rights = 4}, .is_bound = true});
  op("keep_op", keep_op{.member = member_id{3}, .qos = 2, .retain = true, .message = parts});
  op("feed_op", feed_op{.member = member_id{3}, .feed = feed, .repeats = true});
}

TEST_CASE("bytes: the answers of the MQTT channel are as recorded", "[bytes]") {
  recording r("mqtt_answers.txt");
  static_assert(std::variant_size_v<store_answer> == 6, "record the new answer");
  const auto answer = [&r](const std::string& name, const store_answer& x) { r.check(name, x); };
  for (const std::string on : {"retain", "is_repeat", "is_released", "has_more_first"})
    answer("delivery_answer." + on, delivery_answer{.member = member_id{3},
                                                    .serial = 4,
                                                    .message = 5,
                                                    .qos = 2,
                                                    .retain = on == "retain",
                                                    .is_repeat = on == "is_repeat",
                                                    .is_released = on == "is_released",
                                                    .has_more_first = on == "has_more_first",
                                                    .queue = "queue"});
  answer("message_parts", parts);
  answer("outcomes", sample_outcomes());
  for (const std::string on : {"is_kept", "was_present"})
    answer("attach_answer." + on, attach_answer{.member = member_id{3},
                                                .code = reason::not_authorized,
                                                .is_kept = on == "is_kept",
                                                .was_present = on == "was_present",
                                                .filters = {sample_filter()},
                                                .unreleased = {packet_id{4}, packet_id{5}}});
  answer("eviction", eviction{.member = member_id{3}});
  answer("dealing_terms", dealing_terms{.obeys_marks = true});
}

TEST_CASE("bytes: the pages and inquiries of MQTT are as recorded", "[bytes]") {
  recording r("mqtt_requests.txt");
  const page_request asked{
      .version = 1, .number = 2, .part_bytes = 300, .filter = "filter", .from = "from"};
  r.check("page_request", asked);
  page_writer().finish(asked, "next", -1,
                       [&r](const std::string& bytes) { r.check_written("empty_page", bytes); });
  r.check("retained_item", retained_item{.qos = 2, .message = parts});
  r.check("inquiry",
          inquiry{.version = first_level, .client_id = "client_id", .limit = 2, .removes = false});
  const observe::mqtt_store_figures figures{
      .sessions = 2, .connected = 3, .subscriptions = 4, .shared_groups = 5, .messages = 6};
  const observe::mqtt_session_line line{.client_id = "client_id",
                                        .user = "user",
                                        .is_connected = true,
                                        .subscriptions = 7,
                                        .queued = 8,
                                        .in_flight = 9,
                                        .left_ms = 10,
                                        .expires_ms = 11};
  r.check("inquiry_answer", inquiry_answer{.figures = figures, .sessions = {line}});
}

TEST_CASE("bytes: the records of the MQTT store are as recorded", "[bytes]") {
  recording r("mqtt_records.txt");
  r.check("record_version", record_version);
  r.check("message_record",
          message_record{.session = 3, .qos = 2, .retain = true, .message = parts});
  r.check("session_record", session_record{.number = 2,
                                           .client_id = "client_id",
                                           .user = "user",
                                           .channel = channel_id{3},
                                           .member = member_id{4},
                                           .was_present = true,
                                           .came_ms = 5,
                                           .left_ms = 6,
                                           .expiry_s = 7,
                                           .will = sample_will(),
                                           .filters = {session_filter{.what = sample_filter(),
                                                                      .first = stream_seq{8}}}});
  r.check("progress_head", progress_head{.number = 2,
                                         .cursor = stream_seq{3},
                                         .own_cursor = stream_seq{4},
                                         .last_serial = 5,
                                         .unreleased = {packet_id{6}, packet_id{7}}});
  r.check("flight_step", flight_step{.serials = 3, .distance = 4, .qos = 2, .group = 5});
  r.check("group_record", group_record{.number = 2,
                                       .subject = "subject",
                                       .queue = "queue",
                                       .cursor = stream_seq{3},
                                       .returned = {stream_seq{4}, stream_seq{5}}});
  r.check("filter_record", filter_record{2, {sample_filter(), stream_seq{3}}, stream_seq{4}});
  r.check("withheld_record", withheld_record{3, stream_seq{4}, 2, {5, 6}});
  r.check("session_rights", session_rights{2, stream_seq{3}, true});
  r.check("will_progress", will_progress{2, true});
  r.check("channel_record", channel_record{.id = channel_id{2}, .done = sample_outcomes()});
}

// The calls of a migration, and the messages on the local command sockets.
#include <string>
#include <vector>

#include "actors/jetstream/migrate/migration_calls.hpp"
#include "actors/jetstream/migrate/run_journal.hpp"
#include "actors/jetstream/operator/bus_socket.hpp"
#include "test/actors/fixtures/recorded_bytes.hpp"
#include "test/catch.hpp"

using namespace troupe;
using namespace troupe::jetstream;
using troupe::test::recorded::recording;

TEST_CASE("bytes: the calls of a migration are as recorded", "[bytes]") {
  recording r("migration.txt");
  const sequence_span span{.first = 11, .last = 12};
  const moving_stream stream{
      .name = "name", .subjects = {"a", "b"}, .probe = "probe", .push_to = {"c"}};
  r.check(
      "desk_order",
      desk_order{.move = 2, .step = desk_step::hold, .account = "account", .streams = {stream}});
  const seen_acks acks{
      .stream = "stream", .consumer = "consumer", .spans = {span}, .is_void = true};
  r.check("desk_answer", desk_answer{.refusal = "refusal", .may_repeat = true, .acks = {acks}});
  const consumer_summary summary{.delivered = consumer_mark{.consumer = 3, .stream = 4},
                                 .floor = consumer_mark{.consumer = 5, .stream = 6},
                                 .pending = 7,
                                 .redelivered = 13};
  const moved_consumer consumer{
      .name = "name", .config = "config", .created = 8, .summary = summary, .acked = {span}};
  r.check("copy_order", copy_order{.step = copy_step::serve,
                                   .last = 9,
                                   .consumers = {consumer},
                                   .source_checkpoint = "source_checkpoint"});
  for (const std::string on : {"is_following", "is_near"})
    r.check("copy_report." + on,
            copy_report{.failure = "failure",
                        .messages = 2,
                        .bytes = 3,
                        .last = 4,
                        .behind = 5,
                        .is_following = on == "is_following",
                        .is_near = on == "is_near",
                        .repeats = {repeated_messages{.consumer = "consumer", .count = 6}}});
  r.check("consumer_summary.2", summary,
          troupe::test::recorded::codec_of_level_2<consumer_summary, encode_fields>{});
  r.check("copy_report.2",
          copy_report{.failure = {},
                      .repeats = {{.consumer = "a", .count = 2, .oldest = 3}},
                      .failed = {failed_jobs{
                          .consumer = "b", .kept = 4, .awaited = 5, .shared = 6, .unnamed = 7}}},
          troupe::test::recorded::codec_of_level_2<copy_report, encode_fields>{});
}

TEST_CASE("bytes: the messages on the command sockets are as recorded", "[bytes]") {
  recording r("commands.txt");
  for (const std::string on : {"is_dry_run", "is_forced", "as_json"})
    r.check("migration_options." + on, migration_options{.account = "account",
                                                         .stream = "stream",
                                                         .is_dry_run = on == "is_dry_run",
                                                         .is_forced = on == "is_forced",
                                                         .as_json = on == "as_json"});
  for (const std::string on : {"has_ended", "has_failed"})
    r.check("journal_page." + on, journal_page{.lines = "lines",
                                               .progress = "progress",
                                               .has_ended = on == "has_ended",
                                               .has_failed = on == "has_failed"});
  const bus_frame frame{.what = bus_frame::kind::message,
                        .subject = "subject",
                        .reply = "reply",
                        .headers = "headers",
                        .body = "body"};
  r.check("bus_frame", frame);
  r.check_written("bus_frame.sized", encode_frame(frame));
  r.check("account_names", std::vector<std::string>{"A", "B"});
}

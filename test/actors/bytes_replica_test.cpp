// The notes between replicas, their checkpoints, and the effects in entries.
#include <optional>
#include <string>
#include <string_view>
#include <variant>

#include "actors/jetstream/replica/replica_notes.hpp"
#include "storage/replica/entry_format.hpp"
#include "test/actors/fixtures/recorded_bytes.hpp"
#include "test/catch.hpp"

using namespace troupe;
using namespace troupe::jetstream;
using namespace troupe::storage::format;
using raft::log_index;
using raft::node_id;
using raft::term_number;
using troupe::test::recorded::recording;

namespace {

constexpr store_digest digest{
    .first = stream_seq{21}, .last = stream_seq{22}, .messages = 23, .bytes = 24, .last_time = 25};

struct effect_codec {
  static std::string write(const effect& x) {
    const storage::message_view& m = x.message;
    std::string out;
    switch (x.kind) {
    case effect_kind::message:
      put_message(out, m);
      break;
    case effect_kind::skip:
      put_skip(out, x.range(), m.time);
      break;
    case effect_kind::remove:
    case effect_kind::erase:
      put_removal(out, m.sequence, m.subject, x.kind == effect_kind::erase);
      break;
    case effect_kind::first:
      put_first(out, m.sequence);
      break;
    case effect_kind::id:
      put_id(out, m.body, m.sequence, m.time);
      break;
    case effect_kind::consumers:
      put_consumers(out, m.body);
      break;
    case effect_kind::digest:
      put_digest(out, x.digest);
      break;
    case effect_kind::gone:
      put_gone(out, x.range());
      break;
    case effect_kind::needs:
      put_needs(out, m.sequence);
      break;
    case effect_kind::cold:
    case effect_kind::cold_digest:
    case effect_kind::cold_range:
      FAIL("bytes_cold_test.cpp has these");
    }
    return out;
  }
  static std::optional<effect> read(std::string_view bytes) {
    effect x;
    if (!take_effect(bytes, x)) return std::nullopt;
    return x;
  }
};

} // namespace

static_assert(std::variant_size_v<replica_note> == 16, "record the new note");

TEST_CASE("bytes: the notes of transfers and repairs are as recorded", "[bytes]") {
  recording r("transfer_notes.txt");
  const auto note = [&r](const std::string& name, const replica_note& x) { r.check(name, x); };
  note("head_request", head_request{.transfer = 2});
  const troupe::test::recorded::codec_of_level_2<replica_note, encode_note> level_2;
  r.check<replica_note>("head_request.2", head_request{.transfer = 2, .note = 3, .offset = 4},
                        level_2);
  r.check<replica_note>("note_piece.2",
                        note_piece{.note = 2, .total = 3, .offset = 4, .bytes = "bytes"}, level_2);
  r.check<replica_note>("step_down_note.2", step_down_note{.term = term_number{2}}, level_2);
  note("head_note",
       head_note{.transfer = 2,
                 .at = {.index = log_index{3}, .term = term_number{4}},
                 .members = {.voters = {node_id{41}, node_id{42}}, .learners = {node_id{43}}},
                 .last = stream_seq{5},
                 .log_end = log_index{6},
                 .snapshot = "snapshot"});
  note("slice_request", slice_request{.transfer = 2,
                                      .at = log_index{3},
                                      .from = stream_seq{4},
                                      .theirs = stream_seq{5},
                                      .last = stream_seq{6},
                                      .mebibytes = 7});
  note("slice_note", slice_note{.transfer = 2,
                                .from = stream_seq{3},
                                .next = stream_seq{4},
                                .log_end = log_index{5},
                                .bytes = "bytes"});
  for (const std::string on : {"wants_messages", "is_last_resort"})
    note("patch_request." + on, patch_request{.search = 2,
                                              .from = stream_seq{3},
                                              .end = stream_seq{4},
                                              .wants_messages = on == "wants_messages",
                                              .after = log_index{5},
                                              .is_last_resort = on == "is_last_resort"});
  for (const std::string on : {"is_lacking", "is_whole"})
    note("patch_note." + on, patch_note{.search = 2,
                                        .from = stream_seq{3},
                                        .next = stream_seq{4},
                                        .term = term_number{5},
                                        .log_end = log_index{6},
                                        .is_lacking = on == "is_lacking",
                                        .is_whole = on == "is_whole",
                                        .bytes = "bytes"});
}

TEST_CASE("bytes: the notes about pulls, relays and commits are as recorded", "[bytes]") {
  recording r("leader_notes.txt");
  const auto note = [&r](const std::string& name, const replica_note& x) { r.check(name, x); };
  note("pulls_note", pulls_note{.is_complete = true, .replies = {"a", "b"}});
  const pull_request left{
      .expires = std::chrono::nanoseconds{6},
      .batch = 7,
      .max_bytes = 8,
      .no_wait = true,
      .idle_heartbeat = std::chrono::nanoseconds{9},
      .priority = {
          .group = "g", .min_pending = 10, .min_ack_pending = 11, .id = "i", .priority = 12}};
  const pull_inbox inbox{.consumer = "C",
                         .mark = {.created = 3, .resets = 4, .deliveries = 5},
                         .pulls = {pull_rest{.left = left, .was_served = false}},
                         .batch = 13,
                         .max_bytes = 14};
  r.check<replica_note>(
      "pulls_note.2",
      pulls_note{.replies = {"a"}, .term = term_number{2}, .inboxes = {inbox}, .is_last = true},
      troupe::test::recorded::codec_of_level_2<replica_note, encode_note>{});
  note("unused_note.5", unused_note<5>{});
  note("unused_note.6", unused_note<6>{});
  const relayed_message relayed{.subject = "subject",
                                .reply = "reply",
                                .payload = "payload",
                                .header_bytes = 2,
                                .is_for_consumer = true};
  const fast_batch_state batch{.allows_gaps = true,
                               .window = 3,
                               .max_window = 4,
                               .received = 5,
                               .acknowledged = 6,
                               .stored = stream_seq{7}};
  note("relay_note", relay_note{.term = term_number{8},
                                .number = 9,
                                .is_last = true,
                                .messages = {relayed},
                                .batches = {open_fast_batch{.id = "id", .state = batch}}});
  note("commit_request", commit_request{.number = 2});
  note("commit_note", commit_note{.number = 2,
                                  .committed = {.index = log_index{3}, .term = term_number{4}},
                                  .upper = log_index{5}});
}

TEST_CASE("bytes: the checkpoints of replicas are as recorded", "[bytes]") {
  recording r("checkpoints.txt");
  replica_checkpoint checkpoint{
      .marks = {.messages = {.index = log_index{2}, .term = term_number{3}},
                .consumers = {.index = log_index{4}, .term = term_number{5}}},
      .compares_after = log_index{6}};
  r.check("replica_checkpoint", checkpoint);
  checkpoint.digest = digest;
  r.check("replica_checkpoint.digest", checkpoint);
}

TEST_CASE("bytes: the effects in entries are as recorded", "[bytes]") {
  recording r("effects.txt");
  const auto check = [&r](const std::string& name, effect_kind kind) {
    const storage::message_view message{.sequence = stream_seq{300},
                                        .time = 11,
                                        .subject = "subject",
                                        .headers = "the headers",
                                        .body = "body"};
    r.check(name, effect{.kind = kind, .message = message, .count = 12, .digest = digest},
            effect_codec{});
  };
  check("message", effect_kind::message);
  check("skip", effect_kind::skip);
  check("remove", effect_kind::remove);
  check("erase", effect_kind::erase);
  check("first", effect_kind::first);
  check("id", effect_kind::id);
  check("consumers", effect_kind::consumers);
  check("digest", effect_kind::digest);
  check("gone", effect_kind::gone);
  check("needs", effect_kind::needs);
}

#include "actors/jetstream/api/revocation_core.hpp"

#include "actors/auth/role_rights.hpp"
#include "actors/jetstream/api/withdrawal_core.hpp"
#include "protocol/jetstream/scope_header.hpp"
#include "test/catch.hpp"

namespace troupe::jetstream {
namespace {

role_rights_ptr revocable_rights(const std::string& filter) {
  auto rights = std::make_shared<role_rights>();
  rights->streams = {stream_grant{"KEPT", {">"}}, stream_grant{"S*", {filter}}};
  return rights;
}

/// Returns the call's headers.
std::string answer_revocation(revocation_core& core, const std::string& call,
                              std::string_view answer) {
  const api_query query = core.next().value();
  REQUIRE(query.tail == call);
  REQUIRE(core.on_answer(api_response(answer)));
  return query.headers;
}

TEST_CASE("revocation: deletes under the former scopes, only where read was lost") {
  const role_rights_ptr before = revocable_rights("s.>"), after = revocable_rights("s.a");
  revocation_core core("A");
  core.add({"cy", before, revocable_rights("s.>")});
  core.add({"cy", after, before});
  CHECK(core.is_idle());
  for (const char* user : {"ann", "bob", "ann"})
    core.add({user, before, after});
  answer_revocation(core, "STREAM.NAMES", R"({"total":3,"streams":["KEPT","S1","T"]})");
  answer_revocation(core, "CONSUMER.NAMES.S1", R"({"total":1,"consumers":["C"]})");
  const std::string block = answer_revocation(core, "CONSUMER.DELETE.S1.C", R"({"success":true})");
  const request_scope scope = request_scope::of(block).value();
  CHECK(scope.has_owner(scope_owner("A", "ann", before->read_text("S1"))));
  CHECK(scope.has_owner(scope_owner("A", "bob", before->read_text("S1"))));
  CHECK_FALSE(scope.has_owner(scope_owner("A", "ann", after->read_text("S1"))));
  CHECK((scope.selects_lost() && scope.reads("s.a") && !scope.reads("s.b")));
  CHECK_FALSE(core.next().has_value());
  CHECK(core.is_idle());
  CHECK(core.failure().empty());
}

TEST_CASE("revocation: repeats a call to a silent stream, and then goes on with the next") {
  revocation_core core("A");
  core.add({"ann", revocable_rights("s.>"), nullptr});
  answer_revocation(core, "STREAM.NAMES", R"({"total":2,"streams":["S1","S2"]})");
  for (std::size_t n = 1; n <= revocation_core::most_attempts; ++n) {
    REQUIRE(core.next().value().tail == "CONSUMER.NAMES.S2");
    REQUIRE(core.on_answer(api_response()) == (n == revocation_core::most_attempts));
  }
  answer_revocation(core, "CONSUMER.NAMES.S1", R"({"total":0,"consumers":[]})");
  CHECK(core.is_idle());
  CHECK_FALSE(core.failure().empty());
}

TEST_CASE("revocation: a narrower login withdraws only the rights that no session holds") {
  const role_rights_ptr wide = revocable_rights("s.>"), narrow = revocable_rights("s.a");
  const auto is_same = [](const role_rights& a, const role_rights& b) { return &a == &b; };
  const auto due = withdrawal_core::answer_time;
  const std::string holder = GENERATE("nobody", "here", "there");
  routing::rights_ledger here, there;
  withdrawal_core core("A"), other("A");
  auto session = std::make_shared<int>();
  REQUIRE(here.add("ann", wide, session, is_same));
  REQUIRE_FALSE(here.add("ann", wide, session, is_same));
  if (holder != "here") here.release("ann", session);
  if (holder == "there") there.add("ann", wide, session, is_same);

  const auto passed = [](const rights_notice& one) { return read_rights_notice(to_json(one)); };
  const rights_notice login = passed(other.on_change({"ann", nullptr, narrow}, there, {}).at(0));
  const rights_notice question = passed(core.on_notice(login, here, {}).at(0));
  for (const rights_notice& answer : other.on_notice(question, there, {}))
    CHECK(core.on_notice(passed(answer), here, {}).empty());
  std::vector<rights_notice> notices;
  CHECK(core.take_due(here, due - std::chrono::nanoseconds(1), notices).empty());
  const auto lost = core.take_due(here, due, notices);
  REQUIRE(lost.size() == (holder == "nobody" ? 1 : 0));
  CHECK((notices.empty() && !core.deadline()));
  if (!lost.empty()) CHECK((lost[0].before == wide && lost[0].after->streams == narrow->streams));
  CHECK(core.on_notice(login, here, due).size() == 1 - lost.size());
}

TEST_CASE("revocation: a node that never answers delays a withdrawal, but does not prevent it") {
  const role_rights_ptr wide = revocable_rights("s.>"), narrow = revocable_rights("s.a");
  routing::rights_ledger ledger;
  withdrawal_core core("A");
  ledger.add("ann", wide, {}, [](const role_rights& a, const role_rights& b) { return &a == &b; });
  core.on_notice({std::string(rights_notice::held), "A", {}, {}, "silent"}, ledger, {});
  REQUIRE(core.on_change({"ann", nullptr, narrow}, ledger, {}).back().kind == "question");
  std::vector<rights_notice> repeats;
  for (std::size_t n = 0; n < withdrawal_core::most_repeats; ++n)
    REQUIRE(core.take_due(ledger, core.deadline().value(), repeats).empty());
  const auto lost = core.take_due(ledger, core.deadline().value(), repeats);
  REQUIRE(lost.size() == 1);
  CHECK(lost[0].before == wide);
  CHECK(repeats.size() == withdrawal_core::most_repeats);
  CHECK_FALSE(core.deadline().has_value());
}

TEST_CASE("revocation: the ledger forgets only rights without a session") {
  using ledger_type = routing::rights_ledger;
  const auto is_same = [](const role_rights& a, const role_rights& b) { return &a == &b; };
  const role_rights_ptr held = revocable_rights("s.>");
  const auto session = std::make_shared<int>();
  ledger_type ledger;
  ledger.add("ann", held, session, is_same);
  for (int n = 0; n < 10; ++n)
    ledger.add("ann", revocable_rights("s.a"), {}, is_same);
  CHECK(ledger.unsettled("ann").size() == ledger_type::max_rights_per_identity);
  for (std::size_t n = 0; n <= ledger_type::max_identities; ++n)
    ledger.add(std::to_string(n), held, {}, is_same);
  CHECK(ledger.known("0").empty());
  CHECK(ledger.held("ann") == std::vector{held});
}

} // namespace
} // namespace troupe::jetstream

#include "actors/jetstream/api/revocation_core.hpp"

#include "actors/auth/role_rights.hpp"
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

TEST_CASE("revocation: deletes under the former scopes, only where read has changed") {
  const role_rights_ptr before = revocable_rights("s.>"), after = revocable_rights("s.a");
  revocation_core core("A");
  core.add({"cy", before, revocable_rights("s.>")});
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

} // namespace
} // namespace troupe::jetstream

#include <caf/send.hpp>

#include "actors/routing/account_actor.hpp"
#include "test/actors/fixtures/still_reactors.hpp"
#include "test/catch.hpp"

using namespace troupe;

TEST_CASE("account actor: starts with the first shard, on the account's reactor", "[routing]") {
  test::still_reactors f(3);
  const routing::account_ptr account = f.accounts->get("A");
  CHECK(account->actor() == nullptr);
  f.shard(0, "A");
  REQUIRE(account->actor() != nullptr);
  f.turn_all();
  const observe::actor_snapshot row = f.on(account->home(), [&] {
    return static_cast<routing::account_actor*>(account->actor()->get())->describe();
  });
  CHECK(row.kind == "account");
  CHECK(row.name == "A");
  CHECK(row.reactor == f.accounts->reactor_of("A"));
}

TEST_CASE("account actor: sends new mappings to each shard, and an older set changes nothing",
          "[routing]") {
  test::still_reactors f(2);
  const routing::account_links_ptr first = f.shard(1, "A").links();
  auto rules = std::make_shared<config::account_options>();
  rules->name = "A";
  config::subject_mapping& mapping = rules->mappings.emplace_back();
  mapping.source = "old";
  mapping.destinations.emplace_back().subject = "new";
  f.accounts->update(rules, false);
  f.turn_all();
  for (unsigned r = 0; r < 2; ++r) {
    f.shard(r, "A").use(first);
    CHECK(f.shard(r, "A").map("old") == "new");
  }
}

TEST_CASE("account actor: the end of a shard ends it with that reason, and the other shards",
          "[routing][supervision]") {
  test::still_reactors f(2);
  f.shard(0, "A");
  const routing::account_ptr account = f.accounts->get("A");
  std::string why;
  bool has_other_ended = false;
  account->actor()->get()->attach_functor([&](const caf::error& e) { why = f.sys.render(e); });
  f.shard(0, "A").attach_functor([&] { has_other_ended = true; });
  caf::anon_send_exit(account->peers()->at(1), caf::exit_reason::user_shutdown);
  f.turn_all();
  CHECK_THAT(why, ContainsSubstring("shard on reactor 1: "));
  CHECK(has_other_ended);
}

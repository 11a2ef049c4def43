// Claims under virtual time, and their part of the catalog.
#include <chrono>
#include <functional>
#include <map>
#include <set>
#include <string>
#include <variant>

#include "actors/jetstream/cold/claim_core.hpp"
#include "actors/jetstream/cold/claim_file.hpp"
#include "actors/jetstream/cold/cold_claims.hpp"
#include "storage/cold/folder_store.hpp"
#include "storage/files/memory_file_system.hpp"
#include "test/actors/meta_fixture.hpp"
#include "test/catch.hpp"

using namespace troupe;
using namespace troupe::jetstream;
using namespace std::chrono_literals;

namespace {

struct claim_place {
  storage::memory_file_system files;
  storage::folder_store store{files, "cold"};
  std::chrono::nanoseconds now = 1000h;
  std::uint64_t random = 0;
  std::set<std::uint64_t> deleted_prefixes;

  std::size_t claims() { return store.list("claims")->size(); }
};

/// A single node, with all steps carried out at once.
struct claiming_node {
  explicit claiming_node(claim_place& at, storage::store_keys keys = {}, claim_state known = {})
      : place(at), state(std::move(known)), rules{1h, 3, std::move(keys)} {
    restart();
  }

  void restart() {
    core.emplace(rules);
    core->set_term(1, place.now);
  }
  void work() {
    while (const auto step = core->next(place.now)) {
      if (fails && fails(*step)) {
        core->on_done(error{errc::unavailable, "injected"}, place.now);
      } else if (std::holds_alternative<claim_core::list>(*step)) {
        core->on_listed(state, *list_claims(place.store, state), place.now, place.random += 2);
      } else {
        core->on_done(carry_out(*step), place.now);
      }
    }
  }
  result<void> carry_out(const claim_core::step& step) {
    if (const auto* edit = std::get_if<claim_edit>(&step)) {
      auto ok = state.check(*edit);
      state.apply(*edit);
      return ok;
    }
    if (const auto* claim = std::get_if<claim_core::write>(&step))
      return place.store.put(claim_path(claim->name), encode_claim(claim->owner));
    if (const auto* prefix = std::get_if<claim_core::remove_prefix>(&step))
      place.deleted_prefixes.insert(prefix->stream_id);
    else
      for (const std::string& name : std::get<claim_core::remove>(step).names)
        REQUIRE(place.store.remove(claim_path(name)));
    return {};
  }
  result<void> take_over(bool has_objects) {
    core->take_over(has_objects);
    work();
    return core->take_outcome().value();
  }
  claim_standing standing() const { return core->verdict().standing; }
  std::string secret() const { return open_secret(state.owner, rules.keys).value(); }

  claim_place& place;
  claim_state state;
  claim_rules rules;
  std::optional<claim_core> core;
  std::function<bool(const claim_core::step&)> fails;
};

void let_claim(std::chrono::nanoseconds span, std::initializer_list<claiming_node*> all) {
  std::chrono::nanoseconds& now = (*all.begin())->place.now;
  for (const auto end = now + span; now <= end;) {
    for (claiming_node* node : all)
      node->work();
    auto next = end + 1ns;
    for (claiming_node* node : all)
      next = std::min(next, node->core->due_at());
    now = next;
  }
}

} // namespace

TEST_CASE("claims: a node orders no deletion from an old catalog, and names a failed write") {
  claim_place place;
  claiming_node node(place);
  const auto report = [&](const claim_domain& domain) {
    return node.core->report({}, domain, std::make_shared<claim_state>(node.state));
  };
  CHECK_FALSE(report({.is_current = true}).now.may_write);
  node.work();
  CHECK(report({.is_current = true}).now.may_order);
  CHECK(report({}).now.may_write);
  CHECK_FALSE(report({}).now.may_order);
  node.fails = [](const auto& step) { return std::holds_alternative<claim_core::write>(step); };
  let_claim(2h, {&node});
  CHECK(report({}).foreign_claim == "it cannot write its claim: injected");
  node.core->set_term(0, place.now);
  CHECK(report({}).foreign_claim == "");
}

TEST_CASE("claims: the first is written at once, and each hour replaces it") {
  claim_place place;
  claiming_node node(place);
  node.work();
  CHECK(node.standing() == claim_standing::sole);
  CHECK(node.state.owner.counted == 0);
  let_claim(5h + 1min, {&node});
  CHECK(node.state.owner.counted == 5);
  CHECK(node.state.written.size() == 6);
  CHECK(place.claims() == 1);
}

TEST_CASE("claims: elections and unanswered commits shorten no wait") {
  claim_place place;
  claiming_node node(place);
  for (std::uint64_t term = 2; term < 10; ++term) {
    node.core->set_term(term, place.now);
    let_claim(59min, {&node});
  }
  CHECK(node.state.written.size() == 8);
  CHECK(node.state.owner.counted == 0);
  node.fails = [&](const claim_core::step& step) {
    const auto* edit = std::get_if<claim_edit>(&step);
    if (edit == nullptr || !std::holds_alternative<claim_written>(*edit)) return false;
    node.state.apply(*edit);
    return true;
  };
  let_claim(2h + 30min, {&node});
  CHECK(node.state.owner.counted == 3);
}

TEST_CASE("claims: a prefix is deleted after whole hours, unless it is kept") {
  claim_place place;
  claiming_node node(place);
  let_claim(59min, {&node});
  node.state.apply(left_prefix{7});
  node.state.apply(left_prefix{8});
  let_claim(3h, {&node});
  CHECK(place.deleted_prefixes.empty());
  node.state.apply(left_prefix{8, prefix_stage::kept});
  node.fails = [](const auto& step) {
    return std::holds_alternative<claim_core::remove_prefix>(step);
  };
  let_claim(5min, {&node});
  CHECK_FALSE(node.state.check(left_prefix{7, prefix_stage::kept}));
  node.fails = nullptr;
  let_claim(2min, {&node});
  CHECK(place.deleted_prefixes == std::set<std::uint64_t>{7});
  CHECK(node.state.left.empty());
}

TEST_CASE("claims: a copy and its original both stop deleting, until one takes over") {
  claim_place place;
  claiming_node original(place, {"key", ""});
  let_claim(10min, {&original});
  original.state.apply(left_prefix{7});
  claiming_node copy(place, {"key", ""}, original.state);
  let_claim(10h, {&original, &copy});
  for (const claiming_node* node : {&original, &copy}) {
    CHECK(node->standing() == claim_standing::shared);
    CHECK(node->state.owner.counted >= 9);
  }
  CHECK(place.deleted_prefixes.empty());
  cold_claims seen;
  seen.set({.now = {.may_write = true, .key = {}},
            .state = std::make_shared<claim_state>(original.state)});
  CHECK_FALSE(seen.check_sole(place.store));
  const std::string secret = original.secret();
  REQUIRE(original.take_over(true));
  CHECK(original.standing() == claim_standing::sole);
  CHECK(original.secret() == secret);
  CHECK(place.deleted_prefixes.size() == 1);
  seen.set({.now = {.may_write = true, .key = {}},
            .state = std::make_shared<claim_state>(original.state)});
  CHECK(seen.check_sole(place.store));
}

TEST_CASE("claims: failed writes do not make a cluster forget its claim") {
  claim_place place;
  claiming_node node(place);
  node.work();
  node.fails = [](const auto& step) { return std::holds_alternative<claim_core::write>(step); };
  let_claim(24h, {&node});
  CHECK(node.state.announced.size() == claim_state::max_names);
  CHECK(node.state.owner.counted == 0);
  CHECK(node.standing() == claim_standing::sole);
}

TEST_CASE("claims: nothing is written in a wrong place, with a wrong key, or read-only") {
  claim_place home, empty, other;
  claiming_node first(home, {"key", ""}), stranger(other, {"key", ""});
  first.work();
  stranger.work();
  claiming_node unmounted(empty, {"key", ""}, first.state), misled(other, {"key", ""}, first.state),
      newcomer(home, {"key", ""}), wrong_key(home, {"yek", ""}, first.state),
      no_key(home, {}, first.state);
  misled.state.owner.id = first.state.owner.id + 2;
  misled.state.announced = misled.state.written = {"elsewhere"};
  for (claiming_node* node : {&unmounted, &misled, &newcomer, &wrong_key, &no_key}) {
    const claim_state before = node->state;
    let_claim(10s, {node});
    CHECK(node->standing() == claim_standing::missing);
    CHECK(node->state == before);
  }
  CHECK(empty.claims() == 0);
  CHECK_FALSE(misled.take_over(true)); // the other cluster's objects need its claims
  CHECK_FALSE(wrong_key.take_over(false));
  first.rules.is_read_only = true;
  first.restart();
  const claim_state before = first.state;
  let_claim(2h, {&first});
  CHECK_FALSE(first.take_over(true));
  CHECK(first.state == before);
}

TEST_CASE("claims: a node that misses the claim finds it within seconds") {
  claim_place place;
  claiming_node leader(place), follower(place);
  follower.core->set_term(0, place.now);
  let_claim(1h, {&follower});
  CHECK(place.claims() == 0);
  leader.work();
  follower.state = leader.state;
  let_claim(8s, {&follower});
  CHECK(follower.standing() == claim_standing::sole);
}

TEST_CASE("claims: the secret survives a new key, and the loss of the state") {
  claim_place place;
  claiming_node node(place);
  node.work();
  CHECK(node.secret().empty());
  node.rules.keys = {"old", ""};
  node.restart();
  let_claim(2h, {&node});
  const std::string secret = node.secret();
  CHECK(secret.size() == 32);
  node.rules.keys = {"new", "old"};
  node.restart();
  node.work();
  claiming_node without_key(place), successor(place, {"new", ""});
  CHECK_FALSE(without_key.take_over(false));
  REQUIRE(successor.take_over(false));
  CHECK(successor.secret() == secret);
  CHECK(successor.state.owner.counted == 2);
  CHECK(successor.standing() == claim_standing::sole);
  CHECK(place.claims() == 1);
}

TEST_CASE("claims: the file forgets the prefix of a stream that a crash has kept") {
  const auto files = std::make_shared<storage::memory_file_system>();
  {
    const auto store = std::move(*storage::store_directory::open(*files, "js"));
    REQUIRE(store->create({7, "A", "S", "{}", 1}));
    REQUIRE(store->create({8, "A", "RESTORE", "", 1}));
    const auto file = *claim_file::open(files, *store);
    for (const std::uint64_t id : {7U, 8U, 9U})
      REQUIRE(file->apply(left_prefix{id}));
  }
  const auto store = std::move(*storage::store_directory::open(*files, "js"));
  CHECK((*claim_file::open(files, *store))->state()->left == std::vector<left_prefix>{{8}, {9}});
}

TEST_CASE("claims: the catalog notes the prefix of a stream that has ever had the keys") {
  meta_test::meta_leader f(3);
  const claim_named first{"a", "", {5, "", 0}};
  REQUIRE(f.core.edit_claims(first).has_changed);
  CHECK_FALSE(f.core.edit_claims(claim_named{"b", "", {6, "", 0}}).has_changed);
  REQUIRE(f.create("PLAIN") == 0);
  REQUIRE(f.create("S", R"(,"metadata":{"troupe.cold_after":"1h"})") == 0);
  REQUIRE(f.update("S") == 0);
  const stream_assignment stream = f.stream("S");
  CHECK(meta_catalog::decode(f.catalog.encode())->find("A", "S")->moves.has_cold);
  // A single node may bring the prefix of a stream that the cluster has.
  REQUIRE(f.core.edit_claims(claim_state{.left = {{1}, {stream.id}}}).has_changed);
  CHECK(f.catalog.claims()->left == std::vector<left_prefix>{{1}});
  for (const char* name : {"PLAIN", "S"})
    REQUIRE(f.change(api_call::stream_delete, name) == 0);
  CHECK(f.catalog.claims()->left == std::vector<left_prefix>{{1}, {stream.id}});
  CHECK(*meta_catalog::decode(f.catalog.encode())->claims() == *f.catalog.claims());
  CHECK_FALSE(f.core.edit_claims(left_prefix{stream.id, prefix_stage::kept}).has_changed);
  f.commit(stream);
  CHECK(f.catalog.claims()->find_left(stream.id) == nullptr);
}

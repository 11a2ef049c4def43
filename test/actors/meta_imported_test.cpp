#include <algorithm>
#include <string>
#include <vector>

#include "actors/jetstream/imported/copy_choice.hpp"
#include "test/actors/meta_fixture.hpp"
#include "test/catch.hpp"

namespace troupe::jetstream::imported_test {
namespace {

using enum copy_choice::outcome;

held_copy copy_of(std::uint64_t id, storage::copy_extent extent) {
  return {id, "A", "S", 3, extent, {"go" + std::to_string(id)}};
}

copy_choice choice_of(const held_copy& own, const std::vector<held_copy>& all) {
  std::vector<remote_copy> others;
  for (const held_copy& one : all)
    if (one.id != own.id) others.push_back({raft::node_id{one.id}, one});
  return choose_copy(own, others);
}

std::vector<std::uint64_t> winners(const std::vector<held_copy>& all) {
  std::vector<std::uint64_t> ids;
  for (const held_copy& own : all)
    if (choice_of(own, all).what == goes_on) ids.push_back(own.id);
  return ids;
}

storage::stored_consumer consumer_at(std::uint64_t delivered, std::size_t pending,
                                     std::string name = "C") {
  storage::stored_consumer out;
  out.name = std::move(name);
  out.state.delivered = {storage::consumer_seq{delivered}, stream_seq{delivered}};
  out.state.pending.resize(pending);
  return out;
}

using ids = std::vector<std::uint64_t>;
constexpr storage::copy_extent plain{7, 1, 10, 10};

} // namespace

TEST_CASE("imported: the copy that is furthest ahead goes on, and only one") {
  const auto among = [](storage::copy_extent first) {
    return winners({copy_of(1, first), copy_of(2, plain), copy_of(3, plain)});
  };
  CHECK(among(plain) == ids{3});
  CHECK(among({7, 1, 11, 2, true}) == ids{1});
  CHECK(among({7, 11, 10, 0}) == ids{1});
  CHECK(among({7, 11, 10, 0, true}) == ids{3});
  CHECK(winners({copy_of(1, plain), copy_of(2, {7, 1, 10, 9}), copy_of(3, {7, 1, 9, 9})})
        == ids{1});
}

TEST_CASE("imported: a copy waits for as many servers as the stream had replicas") {
  std::vector<held_copy> all{copy_of(1, plain), copy_of(2, plain)};
  CHECK(choice_of(all[1], all).what == waits);
  SECTION("a store that two nodes have imported counts once") {
    all.push_back(copy_of(3, plain));
    all[2].servers = all[0].servers;
    CHECK(winners(all).empty());
  }
  SECTION("a node may have imported two") {
    all[0].servers.emplace_back("go3");
    CHECK(winners(all) == ids{2});
  }
  SECTION("a rescue on any node ends the wait, and the loser stays closed when it is alone") {
    all[0].is_rescued = true;
    CHECK(winners(all) == ids{2});
    all[0].has_heir = true;
    CHECK(winners({all[0]}).empty());
  }
}

TEST_CASE("imported: the copy of an earlier stream of that name neither counts nor wins") {
  std::vector<held_copy> all{copy_of(1, plain), copy_of(2, plain), copy_of(9, {6, 1, 99, 99})};
  CHECK(winners(all).empty());
  all.push_back(copy_of(3, {0, 1, 10, 10}));
  CHECK(winners(all) == ids{3});
  CHECK(choice_of(all[0], all).holders == meta_test::nodes({2, 3}));
}

TEST_CASE("imported: a consumer gets its furthest state, and keeps its place in the log") {
  consumers_by_name all;
  CHECK(merge_consumer(all, consumer_at(5, 2)));
  all.at("C").number = storage::consumer_number{4};
  CHECK(!merge_consumer(all, consumer_at(4, 0)));
  CHECK(!merge_consumer(all, consumer_at(5, 3)));
  CHECK(merge_consumer(all, consumer_at(5, 1)));
  CHECK(merge_consumer(all, consumer_at(6, 6)));
  CHECK(all.at("C").number == storage::consumer_number{4});
  CHECK(all.at("C").state == consumer_at(6, 6).state);
  storage::stored_consumer namesake = consumer_at(1, 0);
  namesake.created += 3'600'000'000'000;
  CHECK(merge_consumer(all, namesake));
  CHECK(!merge_consumer(all, consumer_at(7, 0)));
  CHECK(merge_consumer(all, consumer_at(0, 0, ">sources")));
  CHECK(!merge_consumer(all, consumer_at(1, 0, ">sources")));
}

TEST_CASE("imported: a held name is not given away, also after the wait for its node") {
  meta_test::meta_leader meta;
  meta.view.nodes = {meta_test::node_up(1)};
  meta.core.on_view(meta.view);
  const auto call =
      decode_call(encode_call({1, partial_offer{{{}, {{"A", "S", {}}}}}}, first_level));
  REQUIRE(call);
  meta.core.on_offer(raft::node_id{1},
                     std::get<partial_offer>(call.value_or(call_message{}).body).offer);
  CHECK(!meta.core.is_complete());
  meta.view.now += std::chrono::seconds(30);
  meta.core.on_view(meta.view);
  CHECK(meta.core.is_complete());
  CHECK(meta.create("S") == 10008);
  CHECK(meta.create("T") == 0);
  CHECK(!meta.catalog.nodes().at(raft::node_id{1}).has_offered);
  meta.core.on_offer(raft::node_id{1}, {});
  CHECK(meta.catalog.nodes().at(raft::node_id{1}).has_offered);
  CHECK(meta.create("S") == 0);
}

} // namespace troupe::jetstream::imported_test

// The orders of the meta actor at a manager without reactors, on a store in memory.
#include "actors/jetstream/consumer/consumer_board.hpp"
#include "actors/jetstream/manager/assigned_streams.hpp"

#include <memory>
#include <new>
#include <optional>
#include <string>
#include <vector>

#include "actors/jetstream/manager/store_watch.hpp"
#include "actors/raft/log_writer.hpp"
#include "actors/raft/store_lineage.hpp"
#include "actors/workers/thread_bell.hpp"
#include "storage/files/memory_file_system.hpp"
#include "test/actors/fixtures/actor_fixture.hpp"
#include "test/actors/meta_fixture.hpp"

using namespace troupe;
using namespace troupe::jetstream;
using namespace troupe::jetstream::meta_test;

namespace {

constexpr raft::domain_id ordered_domain{7};

/// Throws at the creation of a file whose path has `trap` in it.
struct throwing_disk final : storage::file_system {
  using name = const std::string&;

  result<std::shared_ptr<storage::file>> create(name path) override {
    if (!trap.empty() && path.find(trap) != std::string::npos) throw std::bad_alloc();
    return files.create(path);
  }
  result<std::shared_ptr<storage::file>> open(name path) override { return files.open(path); }
  result<void> rename(name from, name to) override {
    if (refuses_quarantine && to.find("/quarantine/") != std::string::npos)
      return error{errc::unavailable, "refused"};
    return files.rename(from, to);
  }
  result<void> remove(name path) override { return files.remove(path); }
  result<std::vector<storage::directory_entry>> list(name path) override {
    return files.list(path);
  }
  result<void> make_directory(name path) override { return files.make_directory(path); }
  result<void> sync_directory(name path) override { return files.sync_directory(path); }
  result<std::shared_ptr<void>> lock(name path) override { return files.lock(path); }

  storage::memory_file_system files;
  std::string trap;
  bool refuses_quarantine = false;
};

/// One run of node 1, whose account A has JetStream.
struct ordered_manager : troupe::test::actor_fixture {
  explicit ordered_manager(const std::shared_ptr<throwing_disk>& disk) {
    config::server_options options;
    options.jetstream = true;
    options.server_name = "n1";
    options.store_dir = "/store";
    options.cluster.port = 6222;
    storage_setup setup;
    setup.disk = disk;
    setup.log_part_bytes = setup.journal_bytes = setup.spare_step_bytes = 4096;
    const auto opened = node_storage::open(options, setup);
    REQUIRE(opened);
    REQUIRE((*opened)->log);
    const auto tools = std::make_shared<stream_tools>();
    tools->cluster = std::make_shared<cluster_tools>();
    tools->cluster->consumers = std::make_shared<consumer_board>();
    tools->cluster->self = raft::node_id{1};
    tools->cluster->log = (*opened)->log;
    parts.system = &sys;
    parts.storage = *opened;
    parts.catalog = std::make_shared<stream_catalog>();
    parts.catalog->accounts["A"].share[""] = {};
    parts.catalog->accounts["A"].is_open = true;
    parts.tools = tools;
    parts.fetch_account = [](const std::string&) {};
    parts.to_meta = [this](order_result_ptr one) { results.push_back(std::move(one)); };
    const auto on_written = [this](order_result_ptr done) {
      written = std::move(done);
      has_written.ring();
    };
    assigned.emplace(parts, supervisor.emplace(parts, nullptr),
                     plan_listener{on_written, [](const auto&...) {}, [](bool) {}});
  }
  ~ordered_manager() { parts.storage->close(); }
  ordered_manager(const ordered_manager&) = delete;
  ordered_manager& operator=(const ordered_manager&) = delete;

  /// Waits for the order's job in the catalog's lane.
  template <class Outcome>
  Outcome carry_out(const local_order& order) {
    assigned.value().take(std::make_shared<const numbered_order>(numbered_order{1, order}));
    has_written.wait();
    assigned.value().on_files_done(written);
    results.pop_back();
    return std::get<Outcome>(std::move(written->outcome));
  }
  /// Entry 5 has assigned the streams. Returns the names of those that have failed.
  std::string apply(const std::vector<stream_assignment>& streams, bool has_all = true) {
    apply_plan plan;
    plan.domain = ordered_domain;
    plan.has_all_streams = has_all;
    plan.files_sound_after = sound_after;
    for (stream_assignment one : streams) {
      one.assigned = one.version = raft::log_index{5};
      plan.streams.push_back(std::make_shared<const stream_assignment>(std::move(one)));
    }
    assigned.value().take(std::make_shared<const numbered_order>(numbered_order{1, plan}));
    supervisor.value().complete_orders();
    REQUIRE((!results.empty() && results.back()->number == 1));
    results.pop_back();
    std::string failed;
    for (const order_result_ptr& one : std::exchange(results, {}))
      failed += std::get<stream_outcome>(one->outcome).stream.name;
    return failed;
  }
  bool was_opened(const std::string& name) const {
    return !parts.catalog->accounts.at("A").streams.at(name).offline.empty();
  }

  manager_parts parts;
  order_result_ptr written;
  thread_bell has_written;
  std::optional<stream_supervisor> supervisor;
  std::optional<assigned_streams> assigned;
  std::vector<order_result_ptr> results;
  raft::log_index sound_after{};
};

/// Its configuration names another stream, so it goes offline when it is opened and needs no
/// reactor.
stream_assignment unable_stream(std::uint64_t id, const std::string& name) {
  stream_assignment stream = assignment(id, name, nodes({1}));
  stream.config = config_text("OTHER");
  return stream;
}

} // namespace

TEST_CASE("manager orders: one that throws ends with an error, and can be repeated") {
  const auto disk = std::make_shared<throwing_disk>();
  ordered_manager f(disk);
  disk->trap = "store.meta";
  CHECK_FALSE(f.carry_out<result<stored_meta>>(open_domain{ordered_domain, false, floor_level}));
  disk->trap = "catalog";
  CHECK(f.carry_out<result<stored_meta>>(open_domain{ordered_domain, false, floor_level}));
  CHECK(f.parts.storage->directory->identity().domain == value(ordered_domain));
  CHECK_FALSE(f.carry_out<result<void>>(save_catalog{}));
  disk->trap.clear();
  CHECK(f.carry_out<result<void>>(save_catalog{}));
}

TEST_CASE("manager orders: a catalog is encoded and parsed for its transfer") {
  ordered_manager f(std::make_shared<throwing_disk>());
  meta_leader leader(1);
  REQUIRE(leader.create("S") == 0);
  encode_catalog sent;
  sent.snapshot.domain = ordered_domain;
  const auto transfer = [&](raft::domain_id to) {
    const auto bytes = f.carry_out<result<std::string>>(sent);
    return f.carry_out<result<found_catalog>>(parse_catalog{*bytes, to});
  };
  CHECK_FALSE(transfer(ordered_domain));
  sent.snapshot.image = std::make_shared<const catalog_image>(leader.catalog.image());
  CHECK(transfer(ordered_domain)->value().catalog.find("A", "S"));
  CHECK_FALSE(transfer(raft::domain_id{8})->has_value());
}

TEST_CASE("manager orders: a node that joins forgets a founding that a crash has cut short") {
  ordered_manager f(std::make_shared<throwing_disk>());
  storage::log_write begun{.group = raft::meta_group};
  begun.newest_members = {nodes({1}), {}};
  f.parts.storage->log->write(std::move(begun), nullptr);
  const auto joined =
      f.carry_out<result<stored_meta>>(open_domain{ordered_domain, false, floor_level});
  REQUIRE(joined);
  CHECK_FALSE(joined->group.newest_members);
}

TEST_CASE("manager orders: a disk job that throws fails only its stream, until the next plan") {
  const auto disk = std::make_shared<throwing_disk>();
  ordered_manager f(disk);
  f.sound_after = raft::log_index{5};
  disk->trap = "000a/started_empty";
  const std::vector streams{unable_stream(10, "S"), unable_stream(11, "T")};
  CHECK(f.apply(streams) == "S");
  CHECK(f.parts.catalog->find("A", "S")->meta.version == 0);
  CHECK(f.was_opened("T"));
  disk->trap.clear();
  CHECK(f.apply(streams).empty());
  CHECK(f.parts.catalog->find("A", "S")->meta.version == 5);
}

TEST_CASE(
    "manager orders: an offer leaves out a stream with a tombstone, and another one follows") {
  const auto disk = std::make_shared<throwing_disk>();
  REQUIRE(ordered_manager(disk).parts.storage->directory->create({10, "A", "S", config_text("S")}));
  ordered_manager f(disk);
  int reminders = 0;
  f.parts.on_unlisted = [&reminders] { ++reminders; };
  const auto offered = [&f] {
    f.assigned.value().take(std::make_shared<numbered_order>(numbered_order{2, offer_streams{}}));
    return std::get<offer_call>(f.results.back()->outcome).streams.size();
  };
  CHECK(offered() == 1);
  const std::uint64_t removed = GENERATE(9U, 10U);
  f.supervisor.value().submit("A", "S", stream_tombstone{removed, "A", "S", {}});
  CHECK(offered() == 0);
  f.supervisor.value().complete_orders();
  CHECK(offered() == (removed == 9 ? 1U : 0U));
  CHECK(reminders == 1);
}

TEST_CASE("manager orders: a deleted stream is never offered, unlike one of a lost entry") {
  const auto disk = std::make_shared<throwing_disk>();
  const std::string config = config_text(GENERATE("GONE", "OTHER"));
  {
    const ordered_manager f(disk);
    storage::store_directory& store = *f.parts.storage->directory;
    const std::uint64_t domain = value(ordered_domain);
    REQUIRE(store.create({10, "A", "GONE", config, 0, {}, domain, 0, {}, 5}));
    REQUIRE(store.create({11, "A", "LOST", config_text("LOST"), 0, {}, domain, 0, {}, 9}));
    REQUIRE(store.create({12, "A", "LONE", config_text("LONE")}));
    REQUIRE(store.create({13, "A", "BACK", config_text("BACK"), 0, {}, domain, 0, {}, 2}));
  }
  ordered_manager f(disk);
  f.parts.on_unlisted = [] {};
  f.parts.storage->lineage->on_stored_catalog(6, {10});
  f.parts.storage->lineage->on_current_catalog(0, 9);
  f.parts.storage->lineage->on_current_catalog(0, 20);
  for (const bool fails : {true, false}) {
    disk->refuses_quarantine = fails;
    f.results.clear();
    f.assigned.value().take(
        std::make_shared<numbered_order>(numbered_order{2, offer_streams{ordered_domain}}));
    f.supervisor.value().complete_orders();
    REQUIRE(f.results.size() == (fails ? 2U : 1U));
    std::string names;
    for (const offered_stream& one : std::get<offer_call>(f.results.back()->outcome).streams)
      names += one.stream.name;
    CHECK(names == "BACKLONELOST");
    CHECK((f.parts.catalog->find("A", "GONE") != nullptr) == fails);
  }
}

TEST_CASE("manager orders: an empty start is recorded, also if the first attempt is cut short") {
  const auto disk = std::make_shared<throwing_disk>();
  {
    ordered_manager f(disk);
    CHECK(f.apply({unable_stream(10, "NEW")}).empty());
    f.sound_after = raft::log_index{5};
    disk->trap = "started_empty";
    CHECK(f.apply({unable_stream(11, "LOST")}) == "LOST");
    disk->trap.clear();
  }
  {
    ordered_manager f(disk);
    CHECK(f.apply({unable_stream(10, "NEW"), unable_stream(11, "LOST")}).empty());
  }
  const ordered_manager f(disk);
  const auto found = f.parts.storage->watch->latest();
  REQUIRE(found->empty_starts.size() == 1);
  CHECK(found->empty_starts[0].stream == "LOST");
}

TEST_CASE("manager orders: the whole catalog drops the groups that it and the store lack") {
  const auto disk = std::make_shared<throwing_disk>();
  {
    const ordered_manager f(disk);
    for (const std::uint64_t id : {11U, 12U}) // stored twice
      REQUIRE(f.parts.storage->directory->create(
          {id, "A", "UNLISTED", config_text("UNLISTED"), 0, {}, value(ordered_domain), id}));
    for (const std::uint64_t id : {1U, 9U, 10U, 11U, 12U, 13U, 14U}) {
      storage::log_write first{.group = raft::group_id{id}};
      first.newest_members = {nodes({1, 2, 3}), {}};
      if (id != 14) first.checkpoint.emplace();
      f.parts.storage->log->write(std::move(first), nullptr);
    }
  }
  ordered_manager f(disk);
  const auto groups = [&f] {
    std::vector<std::uint64_t> ids;
    for (const raft::group_id group : f.parts.storage->log->groups())
      ids.push_back(value(group));
    return ids;
  };
  f.apply({}, false);
  CHECK(groups().size() == 7);
  f.parts.catalog->accounts["A"].is_open = false;
  f.apply({assignment(9, "LEFT", nodes({2, 3})),
           assignment(10, "LISTED", nodes({1, 2, 3}), R"(,"storage":"memory")")});
  CHECK(groups() == std::vector<std::uint64_t>{1, 10, 11, 12});
}

// The durable consumers of a memory stream and their list in the catalog.
#include "actors/jetstream/consumer/durables_core.hpp"
#include "test/catch.hpp"

using namespace troupe::jetstream;

namespace {

using durable_names = std::vector<std::string>;

consumer_edit edit_of_stream() { return {"A", "S", 7}; }

struct memory_durables final : durables_port {
  /// `earlier`: the replica whose memory it has.
  explicit memory_durables(const consumer_lists& seen, const memory_durables* earlier = nullptr)
      : core(*this, earlier != nullptr ? earlier->core.reached() : 0) {
    if (earlier != nullptr) all = earlier->all;
    core.compare(seen.find(edit_of_stream()));
  }

  durable_names names() const override {
    durable_names out;
    for (const auto& [name, one] : all)
      out.push_back(name);
    return out;
  }
  kept_ptr find(const std::string& name) const override {
    return all.contains(name) ? all.at(name) : nullptr;
  }
  void restore(const kept_consumer& one) override {
    all[one.name] = std::make_shared<const kept_consumer>(one);
    core.on_changed(one.name);
  }
  void remove(const std::string& name) override {
    all.erase(name);
    core.on_changed(name);
  }
  void create(const std::string& name) { restore({name, "{}", 1}); }

  void settle(consumer_lists& catalog) {
    while (core.wants_edit()) {
      const consumer_edit edit = core.take_edit(edit_of_stream());
      if (catalog.objection_to(edit).empty()) {
        if (!edit.is_empty()) catalog.apply(edit);
        core.on_confirmed();
        continue;
      }
      REQUIRE(edit.base != catalog.find(edit).revision);
      core.on_failed();
      core.compare(catalog.find(edit));
    }
  }

  std::map<std::string, kept_ptr> all;
  durables_core core;
};

struct two_durables {
  two_durables() {
    first.create("a");
    first.create("b");
    first.settle(catalog);
  }
  durable_names after_restart() const { return memory_durables(catalog).names(); }

  consumer_lists catalog;
  memory_durables first{catalog};
};

} // namespace

TEST_CASE_METHOD(two_durables, "durables: a change is kept once its own edit is confirmed") {
  durables_core& core = first.core;
  first.create("c");
  const std::uint64_t created = core.last_change();
  catalog.apply(core.take_edit(edit_of_stream()));
  first.remove("c");
  CHECK((core.is_kept("a", created) && !core.is_kept("c", created)));
  SECTION("by a reply") {
    core.on_confirmed();
    CHECK(core.is_kept("c", created));
  }
  SECTION("after a lost reply") {
    core.on_failed();
    CHECK_FALSE(core.is_kept("c", created));
  }
  CHECK_FALSE(core.is_kept("c", core.last_change()));
  first.settle(catalog);
  CHECK(after_restart() == durable_names{"a", "b"});
}

TEST_CASE_METHOD(two_durables, "durables: old memory or an old catalog undoes no change") {
  const consumer_lists old = catalog;
  const memory_durables lagging(catalog, &first);
  first.remove("a");
  first.create("c");
  first.settle(catalog);
  const int memory = GENERATE(0, 1, 2);
  memory_durables next(old, memory == 0 ? nullptr : memory == 1 ? &lagging : &first);
  next.remove("b");
  next.create("d");
  next.settle(catalog);
  CHECK(next.names() == durable_names{"c", "d"});
  CHECK(after_restart() == next.names());
}

TEST_CASE_METHOD(two_durables, "durables: the late edit of a former leader revives nothing") {
  first.create("c");
  const consumer_edit late = first.core.take_edit(edit_of_stream());
  memory_durables next(catalog, &first);
  next.remove("c");
  if (GENERATE(false, true)) catalog.apply(late);
  next.settle(catalog);
  CHECK_FALSE(catalog.objection_to(late).empty());
  CHECK(after_restart() == durable_names{"a", "b"});
}

TEST_CASE_METHOD(two_durables, "durables: edits and lists are bounded, and end with the stream") {
  for (int n = 0; n < 10'000; ++n)
    first.create(std::to_string(n));
  first.settle(catalog);
  CHECK(after_restart().size() == 10'002);
  CHECK((first.core.revision() > 3 && first.core.revision() < 10));
  consumer_edit large{"A", "T", 8};
  large.puts.assign(
      128, std::make_shared<const kept_consumer>(kept_consumer{"c", std::string(1 << 20, 'x')}));
  CHECK_FALSE(catalog.objection_to(large).empty());
  CHECK(catalog.find({"A", "S", 8}).consumers.empty());
  catalog.erase("A", "S");
  CHECK((after_restart().empty() && catalog.weight() == 0));
}

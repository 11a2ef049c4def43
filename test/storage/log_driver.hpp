// A node's log on a faulty disk, and a model of what it must hold.
#pragma once

#include <chrono>
#include <map>
#include <memory>
#include <random>
#include <string>
#include <vector>

#include "storage/log/node_log.hpp"
#include "test/catch.hpp"
#include "test/storage/faulty_file_system.hpp"

namespace troupe::storage::test {

inline raft::log_entry entry_at(uint64_t index, uint64_t term, std::string body) {
  return {{raft::log_index{index}, raft::term_number{term}},
          raft::entry_kind::command,
          body.empty() ? nullptr : std::make_shared<const std::string>(std::move(body))};
}

inline std::string body_of(const raft::log_entry& entry) { return entry.body ? *entry.body : ""; }

struct group_model {
  vote_record vote;
  std::optional<checkpoint_record> checkpoint;
  std::optional<raft::membership> members;
  std::map<uint64_t, raft::log_entry> entries; // also those that the log may have retired

  raft::log_position applied() const { return checkpoint ? checkpoint->at : raft::log_position{}; }
  raft::log_position at(uint64_t index) const {
    return index == value(applied().index) ? applied() : entries.at(index).at;
  }
  uint64_t last() const {
    return entries.empty() ? value(applied().index) : entries.rbegin()->first;
  }

  void apply(const log_write& write) {
    if (write.newest_members) members = write.newest_members;
    if (write.vote) vote = *write.vote;
    if (write.drops_entries) entries.clear();
    if (write.checkpoint) checkpoint = write.checkpoint;
    for (const raft::log_entry& entry : write.entries) {
      entries.erase(entries.lower_bound(value(entry.at.index)), entries.end());
      entries[value(entry.at.index)] = entry;
    }
    if (write.drops_group) *this = {};
  }

  /// But for the newest members, which have a file of their own.
  bool is_in(const node_log& log, raft::group_id group) const {
    const stored_group stored = log.load(group);
    raft::log_index index = stored.before_entries.index;
    if (stored.vote != vote || stored.checkpoint != checkpoint || index > applied().index
        || value(index) + stored.entries.size() != last())
      return false;
    std::vector<std::string> changes, stored_changes;
    for (const entry_head& head : stored.entries) {
      index = index + 1;
      const auto wanted = entries.find(value(index));
      const auto read = log.read(group, index, 0);
      if (wanted == entries.end() || !read) return false;
      const raft::log_entry &want = wanted->second, &got = read->at(0);
      if (got.at != want.at || got.kind != want.kind || body_of(got) != body_of(want)
          || head.term != want.at.term || head.kind != want.kind
          || head.bytes != body_of(want).size())
        return false;
      if (want.kind == raft::entry_kind::members && index > applied().index)
        changes.push_back(body_of(want));
    }
    for (const raft::log_entry& change : stored.member_changes)
      stored_changes.push_back(body_of(change));
    return changes == stored_changes;
  }
};

using log_model = std::map<raft::group_id, group_model>;

struct log_driver {
  static constexpr raft::group_id group{7}, other{8};

  explicit log_driver(uint64_t seed = 1, uint64_t disk_seed = 1) : files(disk_seed), random(seed) {}

  result<void> try_open() {
    log = nullptr;
    auto opened = node_log::open(files, options);
    if (!opened) return opened.error();
    log = std::move(*opened);
    options.must_exist = true;
    return {};
  }
  void open() {
    const auto done = try_open();
    INFO((done ? "" : done.error().context));
    REQUIRE(done);
  }
  void open_sound() {
    open();
    INFO((log->notes().empty() ? "" : log->notes()[0]));
    REQUIRE_FALSE(log->was_damaged());
  }
  bool holds(const log_model& wanted) const {
    return std::ranges::all_of(wanted,
                               [&](const auto& one) { return one.second.is_in(*log, one.first); });
  }
  void crash_and_check() {
    files.crash();
    open_sound();
    REQUIRE(holds(model));
  }

  result<void> commit(const std::vector<log_write>& writes) {
    attempted = model;
    for (const log_write& write : writes)
      attempted[write.group].apply(write);
    auto done = log->commit(writes);
    if (done) model = attempted;
    return done;
  }
  result<void> append(const std::string& body, raft::group_id to = group, bool is_lazy = false) {
    log_write write{.group = to, .is_lazy = is_lazy};
    write.term_before = model[to].at(model[to].last()).term;
    write.entries = {entry_at(model[to].last() + 1, 1, body)};
    return commit({write});
  }
  result<void> checkpoint(raft::group_id of = group, bool forgets = false) {
    log_write write{.group = of, .checkpoint = checkpoint_record{}, .forgets_entries = forgets};
    write.checkpoint->at = model[of].at(model[of].last());
    write.checkpoint->state = "a state";
    return commit({write});
  }
  void pass(std::chrono::seconds time) {
    for (const auto end = now + time; now <= end; now += std::chrono::milliseconds{250})
      REQUIRE(log->tick(now));
  }

  /// A batch of writes or a tick. False once the disk has stopped.
  bool random_step() {
    attempted = model;
    if (random() % 6 == 0) return bool{log->tick(now += std::chrono::seconds{random() % 200})};
    std::vector<log_write> writes;
    log_model ahead = model;
    for (uint64_t left = 1 + random() % 3; left > 0; --left) {
      const raft::group_id id{5 + random() % 3};
      model.try_emplace(id);
      writes.push_back(random_write(id, ahead[id]));
      ahead[id].apply(writes.back());
    }
    return bool{commit(writes)};
  }

  std::string bytes_of(const std::string& path) { return *read_file(files, path); }
  void put(const std::string& path, const std::string& bytes) {
    REQUIRE(replace_file(files, path, bytes));
  }
  std::vector<std::string> paths_in(const std::string& folder) const {
    std::vector<std::string> paths = files.paths();
    std::erase_if(paths, [&](const std::string& path) { return !path.starts_with(folder + "/"); });
    return paths;
  }

  faulty_file_system files;
  std::mt19937_64 random;
  log_options options{"s/log", "s/quarantine", {}, false, 4096, 3};
  std::unique_ptr<node_log> log;
  log_model model, attempted; // the second includes the last commit, also if it has failed
  std::chrono::nanoseconds now{};

private:
  std::string random_body() {
    const size_t size = random() % 8 == 0 ? random() % 6000 : random() % 200;
    return std::string(size, static_cast<char>(random() % 3)); // also whole sectors of zeros
  }

  log_write random_write(raft::group_id id, group_model state) {
    log_write write{.group = id};
    const raft::membership members{{raft::node_id{1 + random() % 9}}, {raft::node_id{10}}};
    if (random() % 8 == 0) write.newest_members = members;
    if (random() % 5 == 0)
      write.vote = {raft::term_number{++term_}, raft::node_id{random()}, raft::incarnation{3}};
    const uint64_t applied = value(state.applied().index);
    write.drops_entries = random() % 25 == 0;
    // The checkpoint of the first group stands still.
    if (write.drops_entries || (value(id) != 5 && random() % 3 == 0)) {
      const auto at = write.drops_entries
                          ? entry_at(random() % 50 + 1, ++term_, "").at
                          : state.at(applied + random() % (state.last() - applied + 1));
      write.checkpoint = {at, members, random() % 2 == 0, random() % 2 == 0, at.index, "state"};
      write.checkpoint->is_lazy = value(at.index) % 2 == 0;
    }
    state.apply(write);
    uint64_t index = state.last();
    if (const uint64_t open = index - value(state.applied().index); open > 0 && random() % 5 == 0) {
      index -= 1 + random() % open;
      ++term_;
    }
    write.term_before = state.at(index).term;
    for (uint64_t left = random() % 4; left > 0; --left) {
      write.entries.push_back(entry_at(++index, term_, random_body()));
      write.entries.back().kind = static_cast<raft::entry_kind>(random() % 3);
    }
    write.forgets_entries = random() % 20 == 0;
    write.drops_group = random() % 40 == 0;
    return write;
  }

  uint64_t term_ = 1;
};

} // namespace troupe::storage::test

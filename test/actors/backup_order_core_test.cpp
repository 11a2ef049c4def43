// The rounds of a backup, against a model in which jobs move between any two of its steps.
#include "actors/jetstream/operator/backup_order_core.hpp"

#include <map>
#include <random>
#include <set>
#include <string>
#include <vector>

#include "test/catch.hpp"

namespace troupe::jetstream {
namespace {

class moving_jobs {
public:
  enum class by : std::uint8_t { letter, source, redrive };

  explicit moving_jobs(unsigned seed) : random_(seed) {}

  surveyed_stream& stream(const std::string& name) {
    queue& one = queues_[name];
    if (one.info.created == 0) {
      one.info.created = 1;
      one.info.config.subjects = {name};
      one.info.config.retention = retention_policy::workqueue;
      for (int n = 0; n < 50; ++n)
        one.add(jobs_++);
    }
    return one.info;
  }

  void connect(const std::string& from, const std::string& to, by how) {
    surveyed_stream &origin = stream(from), &destination = stream(to);
    if (how == by::letter) origin.moves.letter_subjects.add(to);
    if (how == by::source) destination.config.sources.emplace_back().name = from;
    routes_.push_back({from, to, how});
  }

  /// False: it has failed.
  bool back_up() {
    for (const auto& [name, one] : queues_)
      core.choose({"A", name});
    for (;;) {
      survey();
      const auto steps = core.next_round();
      if (steps.empty()) return true;
      for (const auto& step : steps) {
        if (!step.failure.empty()) return false;
        work();
        queue& one = queues_[step.stream.name];
        one.saved = one.jobs;
        core.on_saved(step.stream, {1, one.info.last});
        order += step.stream.name + ' ';
      }
    }
  }

  int lost() const {
    std::set<int> saved;
    for (const auto& [name, one] : queues_)
      saved.insert(one.saved.begin(), one.saved.end());
    return jobs_ - static_cast<int>(saved.size());
  }

  backup_order_core core;
  std::string order;
  unsigned busy_percent = 100, failover_percent = 0;
  bool reports = true;

private:
  struct queue {
    void add(int job) {
      jobs.push_back(job);
      ++info.last;
    }
    surveyed_stream info;
    std::vector<int> jobs, saved;
    int leader = 0, letters = 0, redriven = 0;
    bool is_held = false;
  };
  struct route {
    std::string from, to;
    by how;
  };

  bool happens(unsigned percent) { return random_() % 100 < percent; }

  void work() {
    for (const route& one : routes_) {
      queue &from = queues_[one.from], &to = queues_[one.to];
      if (from.jobs.empty() || (one.how == by::letter && from.is_held) || !happens(busy_percent))
        continue;
      const auto job = from.jobs.begin() + static_cast<int>(random_() % from.jobs.size());
      to.add(*job);
      from.jobs.erase(job);
      if (one.how == by::letter) ++from.letters;
      if (one.how != by::redrive) continue;
      ++from.redriven;
      to.info.moves.last_redriven = to.info.last;
    }
    for (auto& [name, one] : queues_) {
      if (happens(busy_percent)) ++one.info.last; // a client's job, which is done at once
      if (!happens(failover_percent)) continue;
      ++one.leader;
      one.letters = one.redriven = 0;
      one.is_held = false;
      one.info.moves.last_redriven = one.info.last;
    }
  }

  void survey() {
    stream_survey found;
    for (auto& [name, one] : queues_) {
      work();
      one.info.messages = one.jobs.size();
      if (reports) {
        one.is_held = core.needs_hold({"A", name});
        const std::string epoch = std::to_string(one.leader) + '.';
        one.info.moves.letter_mark = epoch + std::to_string(one.letters);
        one.info.moves.redrive_mark = epoch + std::to_string(one.redriven);
      }
      found[{"A", name}] = one.info;
    }
    core.on_survey(std::move(found));
  }

  std::mt19937 random_;
  std::map<std::string, queue> queues_;
  std::vector<route> routes_;
  int jobs_ = 0;
};

TEST_CASE("backup order: each stream of a busy chain is saved once") {
  moving_jobs model(1);
  model.connect("JOBS", "RETRY", moving_jobs::by::letter);
  model.connect("RETRY", "DEAD", moving_jobs::by::letter);
  model.connect("DEAD", "ARCHIVE", moving_jobs::by::source);
  model.stream("ARCHIVE").config.retention = retention_policy::limits;
  model.stream("COPY").config.mirror.emplace().name = "ARCHIVE";
  CHECK(model.back_up());
  CHECK(model.order == "COPY JOBS RETRY DEAD ARCHIVE ");
  const auto used = model.core.used_sequences();
  CHECK(used.size() == 1);
  CHECK(used.contains({"A", "DEAD"}));
}

TEST_CASE("backup order: MQTT's streams follow its sessions and wills") {
  moving_jobs model(1);
  for (const char* name : {"$MQTT_rmsgs", "$MQTT_store", "$MQTT_sess", "$MQTT_msgs"})
    model.stream(name);
  CHECK(model.back_up());
  CHECK(model.order == "$MQTT_msgs $MQTT_sess $MQTT_store $MQTT_rmsgs ");
}

TEST_CASE("backup order: a busy cycle ends if it has dead letters, and fails otherwise") {
  using enum moving_jobs::by;
  for (const auto back : {letter, source, redrive}) {
    moving_jobs model(1);
    model.connect("JOBS", "RETRY", letter);
    model.connect("RETRY", "JOBS", back);
    CHECK(model.back_up());
    CHECK(model.lost() == 0);
  }
  moving_jobs model(1);
  model.connect("EAST", "WEST", source);
  model.connect("WEST", "EAST", source);
  CHECK(!model.back_up());
}

TEST_CASE("backup order: a backup that succeeds has each job") {
  using enum moving_jobs::by;
  unsigned repeated = 0, failed = 0;
  for (unsigned seed = 0; seed < 400; ++seed) {
    std::mt19937 random(seed);
    moving_jobs model(seed);
    model.busy_percent = 1 + seed % 59;
    model.failover_percent = seed % 3;
    model.reports = seed % 4 != 0;
    for (unsigned n = 0; n <= seed % 5; ++n) {
      const auto from = random() % 4, to = (from + 1 + random() % 3) % 4;
      const auto how = static_cast<moving_jobs::by>(random() % 3);
      model.connect(std::to_string(from), std::to_string(to), how);
      if (how == redrive && !model.reports)
        model.connect(std::to_string(to), std::to_string(from), letter);
    }
    CAPTURE(seed);
    if (!model.back_up()) {
      ++failed;
      continue;
    }
    REQUIRE(model.lost() == 0);
    repeated += model.order.size() > 8 ? 1 : 0;
  }
  CHECK(repeated > 40);
  CHECK(failed > 0);
}

TEST_CASE("backup order: an origin that stops answering behind its copy is saved again") {
  moving_jobs model(1);
  model.connect("JOBS", "COPY", moving_jobs::by::source);
  model.stream("OTHER");
  REQUIRE(model.back_up());
  model.core.on_survey({});
  const auto steps = model.core.next_round();
  REQUIRE(steps.size() == 1);
  CHECK(steps[0].stream.name == "JOBS");
}

} // namespace
} // namespace troupe::jetstream

// What consumer_log promises, in the plainest form: the states of consumers in maps. And a driver
// that does the same random things to a log and to the model.
#pragma once

#include <algorithm>
#include <map>
#include <memory>
#include <random>
#include <string>
#include <utility>
#include <vector>

#include "storage/consumer_log.hpp"
#include "test/catch.hpp"

namespace troupe::storage::test {

struct model_consumer {
  std::string name;
  std::string config;
  int64_t created = 0;
  consumer_position delivered;
  consumer_position ack_floor;
  std::map<stream_seq, pending_message> pending;

  void deliver(const pending_message& m) {
    const auto [at, is_new] = pending.try_emplace(m.stream, m);
    at->second.time = m.time;
    at->second.deliveries = m.deliveries;
    raise(delivered, {m.consumer, m.stream});
  }
  void ack(stream_seq s) {
    if (!pending.contains(s)) return;
    const bool is_first = pending.begin()->first == s;
    pending.erase(s);
    if (pending.empty()) {
      ack_floor = delivered;
    } else if (is_first) {
      const pending_message& next = pending.begin()->second;
      ack_floor = {consumer_seq{value(next.consumer) - 1}, next.stream - 1};
    }
  }
  void ack_up_to(const consumer_position& floor) {
    raise(delivered, floor);
    raise(ack_floor, floor);
    pending.erase(pending.begin(), pending.upper_bound(floor.stream));
  }
  consumer_state state() const {
    consumer_state all{delivered, ack_floor, {}};
    for (const auto& [s, m] : pending)
      all.pending.push_back(m);
    return all;
  }

private:
  static void raise(consumer_position& position, const consumer_position& to) {
    position.consumer = std::max(position.consumer, to.consumer);
    position.stream = std::max(position.stream, to.stream);
  }
};

using consumer_model = std::map<consumer_number, model_consumer>;

inline std::vector<stored_consumer> as_stored(const consumer_model& model) {
  std::vector<stored_consumer> all;
  for (const auto& [number, c] : model)
    all.push_back({number, c.name, c.config, c.created, c.state()});
  return all;
}

class consumer_driver {
public:
  static constexpr stream_seq no_limit{~uint64_t{0}};

  consumer_driver(file_system& files, uint64_t seed) : files_(files), random_(seed) {}

  std::string directory = "s";
  data_key_ptr key;
  consumer_model model;
  std::unique_ptr<consumer_log> log;

  uint64_t pick(uint64_t below) { return random_() % below; }

  std::vector<stored_consumer> open(stream_seq last = no_limit) {
    log.reset();
    auto opened = consumer_log::open(files_, directory, last, key);
    INFO((opened ? "" : opened.error().context));
    REQUIRE(opened);
    log = std::move(*opened);
    return log->take_consumers();
  }

  /// Goes on with what the log has.
  void adopt(const std::vector<stored_consumer>& consumers) {
    model.clear();
    for (const stored_consumer& from : consumers) {
      const consumer_state& state = from.state;
      model_consumer& c = model[from.number];
      c = {from.name, from.config, from.created, state.delivered, state.ack_floor, {}};
      for (const pending_message& m : state.pending)
        c.pending[m.stream] = m;
    }
  }

  void create() {
    model_consumer c;
    c.name = "c" + std::to_string(pick(1000));
    c.config = "{\"name\":\"" + std::string(pick(100), 'x') + "\"}";
    c.created = now_;
    const consumer_number number = log->create(c.name, c.config, c.created);
    REQUIRE_FALSE(model.contains(number));
    model[number] = c;
    if (pick(2) == 0) reset(number);
  }

  void reset(consumer_number number) {
    model_consumer& c = model[number];
    c.ack_floor = {consumer_seq{pick(50)}, stream_seq{pick(1000)}};
    c.delivered = c.ack_floor;
    c.pending.clear();
    for (uint64_t n = pick(5); n > 0; --n)
      c.deliver(next(c));
    log->reset(number, c.state());
  }

  /// Something that happens to a consumer.
  void change() {
    now_ += static_cast<int64_t>(pick(3) * 1000);
    if (model.empty() || pick(60) == 0) return create();
    const auto of = std::next(model.begin(), static_cast<ptrdiff_t>(pick(model.size())));
    const consumer_number number = of->first;
    model_consumer& c = of->second;
    switch (const uint64_t what = pick(100); what) {
    case 0:
      log->remove(number);
      model.erase(of);
      break;
    case 1:
      c.config = std::to_string(pick(1000));
      log->update(number, c.config);
      break;
    case 2:
      reset(number);
      break;
    case 3:
    case 4: {
      const consumer_position to{c.delivered.consumer, c.delivered.stream};
      log->acked_up_to(number, to.stream, to.consumer);
      c.ack_up_to(to);
      break;
    }
    default:
      what < 60 ? deliver(number, c) : ack(number, c);
    }
  }

  std::shared_ptr<consumer_job> take_job() {
    return log->take_job(pick(3) == 0 ? stream_store::durability::later
                                      : stream_store::durability::now);
  }

private:
  pending_message next(const model_consumer& c) {
    return {c.delivered.stream + 1 + (pick(4) == 0 ? pick(20) : 0),
            consumer_seq{value(c.delivered.consumer) + 1}, now_, 1};
  }

  void deliver(consumer_number number, model_consumer& c) {
    pending_message m = next(c);
    if (!c.pending.empty() && pick(5) == 0) {
      const auto again =
          std::next(c.pending.begin(), static_cast<ptrdiff_t>(pick(c.pending.size())));
      m.stream = again->first;
      m.deliveries = again->second.deliveries + 1;
    }
    log->delivered(number, m.stream, m.consumer, m.time, m.deliveries);
    c.deliver(m);
  }

  void ack(consumer_number number, model_consumer& c) {
    for (uint64_t n = 1 + pick(4); n > 0 && !c.pending.empty(); --n) {
      const uint64_t at = pick(3) == 0 ? pick(c.pending.size()) : 0;
      const stream_seq s = std::next(c.pending.begin(), static_cast<ptrdiff_t>(at))->first;
      log->acked(number, s);
      c.ack(s);
    }
  }

  file_system& files_;
  std::mt19937_64 random_;
  int64_t now_ = 1'700'000'000'000'000'000;
};

} // namespace troupe::storage::test

// A stream without its actor: core and intake under virtual time, on a disk that can crash and
// whose reads sometimes have to wait.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "actors/jetstream/stream/stream_intake.hpp"
#include "test/catch.hpp"
#include "test/storage/faulty_file_system.hpp"

namespace troupe::jetstream::test {

inline void step_clock(stream_clock& clock, std::int64_t& now, std::chrono::nanoseconds by) {
  const std::chrono::nanoseconds monotonic{clock.steady(now)};
  clock.observe(now, monotonic);
  clock.observe(now += by.count(), monotonic);
}

struct stream_fixture {
  using texts = std::vector<std::string>;

  explicit stream_fixture(const std::function<void(stream_config&)>& change = {}, uint64_t seed = 1,
                          std::function<bool()> withholds = {})
      : files(seed), withholds_page(std::move(withholds)) {
    config.name = "S";
    config.subjects = {">"};
    config.max_msg_size = -1;
    config.storage = storage_type::memory;
    config.duplicate_window = std::chrono::seconds(10);
    config.allow_rollup_hdrs = true;
    if (change) change(config);
    facts.max_direct_bytes = 1'000'000;
    REQUIRE(files.make_directory("/s"));
    start();
  }

  opened_store open() {
    storage::store_options options;
    options.directory = "/s";
    options.kind = storage::medium::memory;
    options.withholds_page = withholds_page;
    auto store = open_store(files, options, config.duplicate_window, now);
    REQUIRE(store);
    return std::move(*store);
  }
  void start() {
    intake.reset();
    core.emplace(config, open(), std::make_unique<stream_usage>(server, account, config.storage));
    intake.emplace(*core, facts);
  }
  void restart(std::chrono::nanoseconds downtime = {}) {
    REQUIRE(core->store().commit_here());
    files.crash();
    now += downtime.count();
    start();
  }

  /// Wakes the intake only at the times that it asks for.
  void pass(std::chrono::nanoseconds span = {}) {
    const std::int64_t end = now + span.count();
    while (intake->next_due() <= end) {
      now = std::max(now, intake->next_due());
      if (const blocking_work work = intake->advance(now, out)) work();
    }
    now = end;
  }

  /// The wall clock jumps, and no time passes.
  void step_clock(std::chrono::nanoseconds by) { test::step_clock(core->clock(), now, by); }

  static std::string block(const std::string& lines) {
    return lines.empty() ? lines : "NATS/1.0\r\n" + lines + "\r\n\r\n";
  }
  /// The bodies of all that was to be published since the last call.
  std::string sent() {
    std::string all;
    std::exchange(out, {}).for_each([&](answer_kind, std::string_view, std::string_view,
                                        std::string_view body) { all += body; });
    return all;
  }
  std::string publish(const std::string& subject, const std::string& lines = {},
                      const std::string& body = {}, const std::string& reply = "r") {
    intake->publish({subject, reply, block(lines), body}, now, out);
    pass();
    return sent();
  }
  static int code_of(const std::string& text) {
    const size_t at = text.find("\"err_code\":");
    return at == std::string::npos ? 0 : std::stoi(text.substr(at + 11));
  }
  int refused(const std::string& subject, const std::string& lines = {}) {
    return code_of(publish(subject, lines));
  }

  /// Headers and body of each answer. Calls `between` after each step but the last.
  texts ask(api_call call, const std::string& body, const std::function<void()>& between = [] {}) {
    struct sink final : answer_sink {
      void answer(std::string_view headers, std::string_view text, stream_seq) override {
        all.push_back(std::string(headers).append(text));
      }
      texts all;
    } answers;
    stream_request request;
    request.call = call;
    request.body = body;
    while (!follow(serve(request, *core, facts, now, answers)))
      between();
    return answers.all;
  }
  /// Fetches what the step has missed. Returns whether it was the last one.
  bool follow(const request_step& step) {
    if (step.what == request_step::outcome::needs_read)
      REQUIRE(core->store().prefetch(step.sequence)());
    return step.what == request_step::outcome::done;
  }
  std::string last(const std::string& subject) {
    return ask(api_call::direct_get, R"({"last_by_subj":")" + subject + "\"}").at(0);
  }
  uint64_t messages(std::string_view filter = ">") const {
    return *core->store().messages_from(filter, {});
  }

  std::int64_t now = 1'767'225'600 * second_ns; // 2026-01-01
  stream_config config;
  stream_facts facts;
  std::shared_ptr<usage_meter> server = std::make_shared<usage_meter>();
  std::shared_ptr<usage_meter> account = std::make_shared<usage_meter>();
  storage::test::faulty_file_system files;
  std::function<bool()> withholds_page;
  std::optional<stream_core> core;
  std::optional<stream_intake> intake;
  held_answers out;
};

inline bool has(const std::string& text, std::string_view part) {
  UNSCOPED_INFO(text);
  return text.find(part) != std::string::npos;
}

} // namespace troupe::jetstream::test

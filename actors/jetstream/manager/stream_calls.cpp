#include "actors/jetstream/manager/stream_calls.hpp"

#include <memory>
#include <utility>

#include "actors/jetstream/manager/continuations.hpp"

namespace troupe::jetstream {

void stream_calls::call(const std::string& account, stream_handle stream, stream_call what,
                        on_answer then) {
  if (!stream) return then({});
  shared_places<open_call>& turns = turns_of(what);
  turns.push(account, {account, std::move(stream), std::move(what), std::move(then)});
  send_next(turns);
}

void stream_calls::send_next(shared_places<open_call>& turns) {
  while (std::optional<open_call> next = turns.pop()) {
    const auto& [number, one] = *sent_.emplace(++numbers_, std::move(*next)).first;
    try {
      send_(number, one.stream, one.what);
    } catch (const std::exception&) {
      answer(number, {.was_sent = false});
    }
  }
}

void stream_calls::answer(std::uint64_t number, const stream_answer& answer) {
  const auto ended = sent_.extract(number);
  if (!ended) return;
  const open_call& one = ended.mapped();
  turns_of(one.what).release(one.account);
  send_next(turns_of(one.what));
  contain_failure([&] { one.then(answer); });
}

void stream_calls::on_failed(caf::actor_id stream) {
  std::vector<std::uint64_t> numbers;
  for (const auto& [number, one] : sent_)
    if (one.stream.id() == stream) numbers.push_back(number);
  for (const std::uint64_t number : numbers)
    answer(number, {});
}

void stream_calls::report(const std::string& account, const std::vector<stream_handle>& streams,
                          const report_stream& wanted, on_reports then) {
  const auto all = std::make_shared<std::vector<stream_snapshot_ptr>>(streams.size());
  const continuation one_done =
      after_calls(streams.size(), [all, then = std::move(then)] { then(*all); });
  for (std::size_t i = 0; i < streams.size(); ++i)
    call(account, streams[i], wanted, [all, i, one_done](const stream_answer& answer) {
      (*all)[i] = answer.report;
      one_done();
    });
}

std::string consumers_beyond(const stream_snapshot_ptr& report, const stream_config& next) {
  if (!report) return {};
  const auto& limits = next.consumer_limits;
  const auto exceeds = [](auto value, auto limit) {
    return limit > decltype(limit){} && value > limit;
  };
  std::string names;
  for (const consumer_info& one : report->consumers)
    if (exceeds(one.config.inactive_threshold, limits.inactive_threshold)
        || exceeds(one.config.max_ack_pending, limits.max_ack_pending))
      names.append(names.empty() ? "" : ", ").append(one.name);
  return names;
}

} // namespace troupe::jetstream

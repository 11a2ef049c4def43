#include "actors/jetstream/migrate/foreign_api.hpp"

#include <algorithm>
#include <chrono>
#include <format>
#include <utility>

#include "actors/reactor/machine_port.hpp"
#include "actors/session/migration_border.hpp"

namespace troupe::jetstream {
namespace {

constexpr std::chrono::seconds foreign_patience{5};
constexpr std::chrono::milliseconds foreign_retry_pause{100};
/// nats-server drops its whole queue of calls at 10,000.
constexpr std::size_t pauses_at_once = 256;

template <class T>
result<T> of_nats_server(result<T> out) {
  if (out) return out;
  return error{out.error().code, "nats-server: " + out.error().context};
}

template <class T>
result<T> read_foreign(const result<std::string>& answer, result<T> (*read)(std::string_view)) {
  return of_nats_server<T>(answer ? read(*answer) : answer.error());
}

result<void> foreign_outcome(const result<std::string>& answer) {
  return of_nats_server<void>(answer ? api_response(*answer).outcome() : answer.error());
}

} // namespace

foreign_api::foreign_api(node_bus& port, const std::string& account)
    : port_(port), headers_(foreign_call_headers(account, port.identity().server_name,
                                                 port.identity().cluster)) {}

bus_request foreign_api::request(const api_query& query) const {
  return {port_.identity().system_account, query.subject(), headers_, query.body};
}

result<std::string> foreign_api::ask(const api_query& query) {
  const auto send = [&] { return port_.ask(request(query), foreign_patience); };
  const auto wait = [this, until = steady_now() + foreign_patience] {
    port_.pause(foreign_retry_pause);
    return !port_.is_stopping() && steady_now() < until;
  };
  return call_api(query, {send, wait});
}

result<api_response> foreign_api::account_info() {
  const auto answer = ask(account_info_query());
  if (auto ok = foreign_outcome(answer); !ok) return ok.error();
  return api_response(*answer);
}

result<std::vector<std::string>> foreign_api::names() {
  return of_nats_server(
      all_listed_names([this](std::uint64_t offset) { return ask(stream_names_query(offset)); }));
}

result<foreign_stream> foreign_api::info(const std::string& stream, bool with_deleted) {
  return read_foreign(ask(stream_info_query(stream, with_deleted)), read_foreign_stream);
}

result<std::vector<foreign_consumer>> foreign_api::consumers(const std::string& stream) {
  auto all = of_nats_server(read_foreign_consumers(
      [&](std::uint64_t offset) { return ask(consumer_list_query(stream, offset)); }));
  if (all) std::erase_if(*all, [](const foreign_consumer& one) { return one.config.direct; });
  return all;
}

result<void> foreign_api::update(const stream_config& config) {
  return foreign_outcome(ask(stream_update_query(config)));
}

result<void> foreign_api::await_proposals(const std::string& stream) {
  const auto answer = ask(message_delete_query(stream, 0));
  if (answer && api_response(*answer).found_nothing_to_delete()) return {};
  return foreign_outcome(answer);
}

result<void> foreign_api::pause(const std::string& stream, std::span<const pause_change> changes) {
  result<void> outcome;
  while (!changes.empty()) {
    std::vector<bus_request> calls;
    for (const pause_change& one : changes.first(std::min(changes.size(), pauses_at_once)))
      calls.push_back(request(consumer_pause_query(stream, one.consumer, one.until)));
    changes = changes.subspan(calls.size());
    for (const auto& answer : port_.ask_all(std::move(calls), foreign_patience))
      if (auto done = foreign_outcome(answer); !done && done.error().code != errc::not_found)
        outcome = std::move(done);
  }
  return outcome;
}

std::vector<result<foreign_message>>
foreign_api::next_messages(const std::string& stream, std::span<const std::uint64_t> sequences,
                           std::string_view filter) {
  std::vector<bus_request> calls;
  for (const std::uint64_t sequence : sequences)
    calls.push_back(request(next_message_query(stream, sequence, filter)));
  std::vector<result<foreign_message>> out;
  for (const auto& answer :
       port_.ask_privately(migration_inbox_prefix, std::move(calls), foreign_patience))
    out.push_back(read_foreign(answer, read_foreign_message));
  return out;
}

result<void> foreign_api::begin_snapshot(const std::string& stream,
                                         const std::string& deliver_subject) {
  const std::string body =
      std::format(R"({{"deliver_subject":"{}","no_consumers":true}})", deliver_subject);
  return foreign_outcome(ask({"STREAM.SNAPSHOT." + stream, body, after_silence::fail}));
}

} // namespace troupe::jetstream

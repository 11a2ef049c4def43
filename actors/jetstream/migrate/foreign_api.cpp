#include "actors/jetstream/migrate/foreign_api.hpp"

#include <fmt/core.h>

#include <algorithm>
#include <chrono>
#include <iterator>
#include <utility>

namespace troupe::jetstream {
namespace {

constexpr std::chrono::seconds foreign_patience{5};
/// nats-server drops its whole queue of calls at 10,000.
constexpr std::size_t pauses_at_once = 256;

template <class T>
result<T> read_foreign(const result<std::string>& answer, result<T> (*read)(std::string_view)) {
  result<T> out = answer ? read(*answer) : answer.error();
  if (out) return out;
  return error{out.error().code, "nats-server: " + out.error().context};
}

} // namespace

foreign_api::foreign_api(thread_port& port, const std::string& account)
    : port_(port), headers_(foreign_call_headers(account, port.identity().server_name,
                                                 port.identity().cluster)) {}

bus_request foreign_api::request(const std::string& call, std::string body) const {
  return {port_.identity().system_account, "$JS.API." + call, headers_, std::move(body)};
}

result<std::string> foreign_api::ask(const std::string& call, const std::string& body) {
  auto answer = port_.ask(request(call, body), foreign_patience);
  if (answer || answer.error().code != errc::io_failed) return answer;
  return port_.ask(request(call, body), foreign_patience);
}

template <class T>
result<std::vector<T>> foreign_api::all_pages(const std::string& call,
                                              result<foreign_page<T>> (*read)(std::string_view)) {
  std::vector<T> all;
  for (;;) {
    auto page = read_foreign(ask(call, fmt::format(R"({{"offset":{}}})", all.size())), read);
    if (!page) return page.error();
    std::ranges::move(page->items, std::back_inserter(all));
    if (page->items.empty() || all.size() >= page->total) return all;
  }
}

result<std::vector<std::string>> foreign_api::names() {
  return all_pages("STREAM.NAMES", read_foreign_names);
}

result<foreign_stream> foreign_api::info(const std::string& stream, bool with_deleted) {
  return read_foreign(
      ask("STREAM.INFO." + stream, with_deleted ? R"({"deleted_details":true})" : ""),
      read_foreign_stream);
}

result<std::vector<foreign_consumer>> foreign_api::consumers(const std::string& stream) {
  auto all = all_pages("CONSUMER.LIST." + stream, read_foreign_consumers);
  if (all) std::erase_if(*all, [](const foreign_consumer& one) { return one.config.direct; });
  return all;
}

result<void> foreign_api::update(const stream_config& config) {
  return read_foreign(ask("STREAM.UPDATE." + config.name, to_json(config)), read_foreign_success);
}

result<void> foreign_api::await_proposals(const std::string& stream) {
  return read_foreign(ask("STREAM.MSG.DELETE." + stream, R"({"seq":0,"no_erase":true})"),
                      read_vain_deletion);
}

result<void> foreign_api::pause(const std::string& stream, std::span<const pause_change> changes) {
  result<void> outcome;
  while (!changes.empty()) {
    std::vector<bus_request> calls;
    for (const pause_change& one : changes.first(std::min(changes.size(), pauses_at_once)))
      calls.push_back(request(
          "CONSUMER.PAUSE." + stream + '.' + one.consumer,
          one.until ? fmt::format(R"({{"pause_until":"{}"}})", to_text(*one.until)) : "{}"));
    changes = changes.subspan(calls.size());
    for (const auto& answer : port_.ask_all(std::move(calls), foreign_patience))
      if (auto done = read_foreign(answer, read_foreign_success);
          !done && done.error().code != errc::not_found)
        outcome = std::move(done);
  }
  return outcome;
}

std::vector<result<foreign_message>>
foreign_api::next_messages(const std::string& stream, std::span<const std::uint64_t> sequences) {
  std::vector<bus_request> calls;
  for (const std::uint64_t sequence : sequences)
    calls.push_back(request("STREAM.MSG.GET." + stream,
                            fmt::format(R"({{"seq":{},"next_by_subj":">"}})", sequence)));
  std::vector<result<foreign_message>> out;
  for (const auto& answer : port_.ask_all(std::move(calls), foreign_patience))
    out.push_back(read_foreign(answer, read_foreign_message));
  return out;
}

result<void> foreign_api::begin_snapshot(const std::string& stream,
                                         const std::string& deliver_subject) {
  const std::string body =
      fmt::format(R"({{"deliver_subject":"{}","no_consumers":true}})", deliver_subject);
  return read_foreign(port_.ask(request("STREAM.SNAPSHOT." + stream, body), foreign_patience),
                      read_foreign_success);
}

} // namespace troupe::jetstream

#include "actors/jetstream/operator/api_client.hpp"

#include <utility>

#include "actors/reactor/reactor.hpp"
#include "protocol/headers.hpp"

namespace troupe::jetstream {
namespace {

constexpr std::chrono::milliseconds retry_pause{200};
/// For a resolver, an election, or the end of an abandoned transfer.
constexpr std::chrono::seconds time_to_settle{8};

unsigned status_code_of(const bus_message& answer) {
  const auto status = parse_header_status(answer.headers);
  return status ? status->code : 0;
}

} // namespace

bool api_client::pause_before_retry(nanos until) {
  bus_.pause(retry_pause);
  return !is_broken() && steady_now() < until;
}

result<void> api_client::enter(const std::string& account) {
  for (const nanos until = steady_now() + time_to_settle;;)
    if (auto done = bus_.enter(account); done || !pause_before_retry(until)) return done;
}

result<bus_message> api_client::request(std::string subject, std::string headers,
                                        std::string body) {
  answers_ = bus_.request({std::move(subject), {}, std::move(headers), std::move(body)}, timeout_);
  return next_answer();
}

result<bus_message> api_client::next_answer() { return bus_.receive(*answers_, timeout_); }

result<std::string> api_client::call(const api_query& query) {
  return call(query, [&query] { return query.body; });
}

result<std::string> api_client::call(const api_query& query,
                                     const std::function<std::string()>& make_body) {
  const auto attempt = [&]() -> result<std::string> {
    auto answer = request(query.subject(), query.headers, make_body());
    if (!answer) return answer.error();
    if (status_code_of(*answer) != 0) return error{errc::unavailable, "JetStream does not answer"};
    return std::move(answer->body);
  };
  const auto wait = [this, until = steady_now() + time_to_settle] {
    return pause_before_retry(until);
  };
  auto body = call_api(query, {attempt, wait});
  if (body)
    if (const auto ok = api_response(*body).outcome(); !ok) return ok.error();
  return body;
}

result<std::vector<std::string>> api_client::stream_names() {
  return all_listed_names(
      [this](std::uint64_t offset) { return call(stream_names_query(offset)); });
}

result<foreign_stream> api_client::stream(const std::string& name) {
  const auto body = call(stream_info_query(name));
  return body ? read_foreign_stream(*body) : body.error();
}

result<storage::packed_archive::byte_source> api_client::snapshot(const std::string& stream,
                                                                  std::uint64_t from) {
  // An attempt whose answer was lost may send chunks too, so each has a subject of its own.
  command_bus::inbox_ptr chunks;
  const auto begun = call({"STREAM.SNAPSHOT." + stream, {}, after_silence::fail}, [&] {
    const std::string to = bus_.new_subject();
    chunks = bus_.listen(to);
    return R"({"deliver_subject":")" + to + R"(","troupe_from":)" + std::to_string(from) + "}";
  });
  if (!begun) return begun.error();
  return storage::packed_archive::byte_source([this, chunks]() -> result<std::string> {
    auto chunk = bus_.receive(*chunks, timeout_);
    if (!chunk) return chunk.error();
    if (const auto status = parse_header_status(chunk->headers); status && status->code >= 300)
      return error{errc::unavailable,
                   "the snapshot has ended: " + std::string(status->description)};
    if (!chunk->reply.empty()) bus_.publish({chunk->reply});
    return std::move(chunk->body);
  });
}

} // namespace troupe::jetstream

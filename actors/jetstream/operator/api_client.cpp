#include "actors/jetstream/operator/api_client.hpp"

#include <poll.h>

#include <algorithm>
#include <thread>
#include <utility>

#include "actors/observe/units.hpp"
#include "protocol/codec/field_codec.hpp"
#include "protocol/headers.hpp"

namespace troupe::jetstream {
namespace {

using bus_clock = std::chrono::steady_clock;

constexpr std::size_t most_early_chunks = 32 * 1024; // a snapshot's largest window
constexpr std::chrono::milliseconds retry_pause{200};
/// For a resolver, an election, or the end of an abandoned transfer.
constexpr std::chrono::seconds time_to_settle{8};

unsigned status_code_of(const bus_frame& answer) {
  const auto status = parse_header_status(answer.headers);
  return status ? status->code : 0;
}

/// `attempt` returns whether it is done.
template <class F>
void repeat_briefly(F attempt) {
  for (const auto until = bus_clock::now() + time_to_settle;
       !attempt() && bus_clock::now() < until;)
    std::this_thread::sleep_for(retry_pause);
}

} // namespace

error api_client::broken(const error& why) {
  is_broken_ = true;
  return why;
}

result<void> api_client::wait_for_socket(short events, bus_clock::time_point until) {
  const auto left = std::chrono::ceil<std::chrono::milliseconds>(until - bus_clock::now());
  if (left.count() <= 0)
    return error{errc::io_failed, "no answer within " + observe::format_span(patience_)};
  pollfd waiting{socket_.fd(), events, 0};
  ::poll(&waiting, 1, static_cast<int>(left.count()));
  return {};
}

result<void> api_client::send(const bus_frame& frame) {
  const std::string bytes = encode_frame(frame);
  const auto until = bus_clock::now() + patience_;
  for (std::string_view unsent = bytes;;) {
    if (const auto ok = socket_.send_some(unsent); !ok) return broken(ok.error());
    if (unsent.empty()) return {};
    if (const auto ok = wait_for_socket(POLLOUT, until); !ok) return broken(ok.error());
  }
}

result<bus_frame> api_client::await(const std::string& subject) {
  const auto wanted = subject.empty() ? bus_frame::kind::done : bus_frame::kind::message;
  for (const auto until = bus_clock::now() + patience_;;) {
    auto frame = socket_.receive();
    if (!frame) return broken(frame.error());
    if (*frame && (*frame)->what == wanted && (subject.empty() || (*frame)->subject == subject))
      return std::move(**frame);
    if (*frame && !transfer_.empty() && (*frame)->subject == transfer_
        && early_.size() < most_early_chunks)
      early_.push_back(std::move(**frame));
    if (*frame) continue;
    if (const auto ok = wait_for_socket(POLLIN, until); !ok)
      return subject.empty() ? broken(ok.error()) : ok.error();
  }
}

result<std::string> api_client::order(const bus_frame& frame) {
  if (auto ok = send(frame); !ok) return ok.error();
  auto answer = await({});
  if (!answer) return answer.error();
  if (!answer->subject.empty()) return error{errc::unavailable, answer->subject};
  return std::move(answer->body);
}

result<std::vector<std::string>> api_client::accounts() {
  const auto bytes = order({bus_frame::kind::accounts});
  if (!bytes) return bytes.error();
  auto names = decode_fields<std::vector<std::string>>(*bytes);
  if (!names) return broken({errc::io_failed, "the server runs another release of Troupe"});
  return std::move(*names);
}

result<void> api_client::enter(const std::string& account) {
  result<std::string> done = std::string();
  repeat_briefly([&] {
    done = order({.what = bus_frame::kind::enter, .subject = inbox_ + "*", .body = account});
    return done || is_broken_;
  });
  return done ? result<void>{} : done.error();
}

result<bus_frame> api_client::request(std::string subject, std::string headers, std::string body) {
  reply_ = new_inbox();
  const auto sent = send(
      {bus_frame::kind::message, std::move(subject), reply_, std::move(headers), std::move(body)});
  return sent ? next_answer() : sent.error();
}

result<bus_frame> api_client::next_answer() { return await(reply_); }

result<std::string> api_client::call(const api_query& query) {
  const auto attempt = [&]() -> result<std::string> {
    auto answer = request(query.subject(), {}, query.body);
    if (!answer) return answer.error();
    if (status_code_of(*answer) != 0) return error{errc::unavailable, "JetStream does not answer"};
    return std::move(answer->body);
  };
  const auto wait = [this, until = bus_clock::now() + time_to_settle] {
    std::this_thread::sleep_for(retry_pause);
    return !is_broken_ && bus_clock::now() < until;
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

result<std::vector<foreign_consumer>> api_client::consumers(const std::string& stream) {
  return read_foreign_consumers(
      [&](std::uint64_t offset) { return call(consumer_list_query(stream, offset)); });
}

result<storage::packed_archive::byte_source> api_client::snapshot(const std::string& stream,
                                                                  std::uint64_t from) {
  // The sender waits for a subscription without wildcards.
  const std::string to = new_inbox() + ".chunks";
  if (auto ok = order({bus_frame::kind::listen, to}); !ok) return ok.error();
  transfer_ = to;
  early_.clear();
  const auto begun =
      call({"STREAM.SNAPSHOT." + stream,
            R"({"deliver_subject":")" + to + R"(","troupe_from":)" + std::to_string(from) + "}",
            after_silence::fail});
  transfer_.clear();
  if (!begun) return begun.error();
  return storage::packed_archive::byte_source([this, to]() -> result<std::string> {
    auto chunk = early_.empty() ? await(to) : result<bus_frame>(std::move(early_.front()));
    if (!early_.empty()) early_.pop_front();
    if (!chunk) return chunk.error();
    if (const auto status = parse_header_status(chunk->headers); status && status->code >= 300)
      return error{errc::unavailable,
                   "the snapshot has ended: " + std::string(status->description)};
    if (!chunk->reply.empty())
      if (auto ok = send({bus_frame::kind::message, chunk->reply}); !ok) return ok.error();
    return std::move(chunk->body);
  });
}

} // namespace troupe::jetstream

#include "test/sim/jetstream/jetstream_client.hpp"

#include <format>
#include <utility>

#include "protocol/base64.hpp"
#include "protocol/headers.hpp"
#include "protocol/jetstream/ack_subject.hpp"

using namespace std::chrono_literals;

namespace troupe::test {
namespace {

// As clients know them, and not taken from the product.
constexpr uint64_t consumer_not_found = 10014, message_not_found = 10037, stream_not_found = 10059,
                   stream_name_in_use = 10058, wrong_last_sequence = 10071;
constexpr size_t jetstream_account = 1; // of `simulated_accounts`
constexpr nanos publish_again_after = 250ms;

std::string stream_json(const std::string& name, const std::string& more) {
  return std::format(R"({{"name":"{0}","subjects":["{0}.*"]{1}}})", name, more);
}

} // namespace

jetstream_client::jetstream_client(client_commons& commons, size_t number, nanos timeout,
                                   bool is_system)
    : connection(commons.world, number, is_system ? simulated_system_account : jetstream_account,
                 timeout),
      commons_(commons), world_(commons.world) {}

// -- requests -------------------------------------------------------------------------------------

uint64_t jetstream_client::api_response::number(std::string_view pointer) const {
  uint64_t found = 0;
  return json.at_pointer(pointer).get(found) == simdjson::SUCCESS ? found : 0;
}

std::string jetstream_client::api_response::text(std::string_view pointer) const {
  std::string_view found;
  return json.at_pointer(pointer).get(found) == simdjson::SUCCESS ? std::string(found) : "";
}

jetstream_client::api_response jetstream_client::call(const std::string& subject,
                                                      const std::string& body,
                                                      const std::string& headers) {
  api_response answer{{++commons_.clock}};
  connection.send(subject, body, headers);
  const std::optional<received_message> got = connection.receive();
  if (!got || got->is_status) return answer;
  const auto json = commons_.reader.read(got->body);
  if (!json) {
    world_.fail("the answer to " + subject + " is no JSON: " + got->body);
    return answer;
  }
  answer.span.ended = ++commons_.clock;
  answer.json = *json;
  answer.error = answer.number("/error/err_code");
  return answer;
}

jetstream_client::api_response jetstream_client::call_on(const stream_history& stream,
                                                         const std::string& what,
                                                         const std::string& body,
                                                         const std::string& suffix) {
  const api_response answer = call("$JS.API." + what + '.' + stream.name + suffix, body);
  if (answer.error == stream_not_found || answer.error == consumer_not_found)
    world_.fail("a stream or consumer was lost: " + what + " of " + stream.name + " says "
                + answer.text("/error/description"));
  return answer;
}

// -- streams and consumers ------------------------------------------------------------------------

bool jetstream_client::create_stream(const std::string& name, const std::string& more) {
  return call("$JS.API.STREAM.CREATE." + name, stream_json(name, more)).is_ok();
}

bool jetstream_client::update_stream(const std::string& name, const std::string& more) {
  return call("$JS.API.STREAM.UPDATE." + name, stream_json(name, more)).is_ok();
}

bool jetstream_client::order(catalog_history& stream, catalog_history::action what,
                             const std::string& more) {
  using enum catalog_history::action;
  const size_t which = stream.steps.size();
  const uint64_t label = what == remove ? catalog_history::absent : which + 1;
  stream.steps.push_back({what, label, {++commons_.clock}});
  const std::string limits = std::format(R"(,"max_msgs":{})", label);
  const api_response answer =
      what == remove ? call("$JS.API.STREAM.DELETE." + stream.name, {})
                     : call((what == create ? "$JS.API.STREAM.CREATE." : "$JS.API.STREAM.UPDATE.")
                                + stream.name,
                            stream_json(stream.name, more + limits));
  if (answer.is_ok()) stream.steps[which].span.ended = answer.span.ended;
  // A refusal does not end the order: it may have taken effect before an earlier one did.
  if (answer.error == stream_not_found)
    stream.steps.push_back({read, catalog_history::absent, answer.span});
  if (answer.error == stream_name_in_use)
    stream.steps.push_back({read, catalog_history::any_label, answer.span});
  return answer.is_ok();
}

bool jetstream_client::look_up(catalog_history& stream, bool is_settled) {
  using enum catalog_history::action;
  const api_response answer = call("$JS.API.STREAM.INFO." + stream.name, {});
  if (answer.error == stream_not_found)
    stream.steps.push_back({read, catalog_history::absent, answer.span});
  else if (answer.is_ok() && !answer.text("/cluster/leader").empty())
    stream.steps.push_back(
        {is_settled ? read : leader_read, answer.number("/config/max_msgs"), answer.span});
  else return false;
  return true;
}

bool jetstream_client::step_down(const stream_history& stream) {
  return call_on(stream, "STREAM.LEADER.STEPDOWN", {}).is_ok();
}

bool jetstream_client::step_down_meta_leader() {
  return call("$JS.API.META.LEADER.STEPDOWN", {}).is_ok();
}

bool jetstream_client::create_consumer(const stream_history& stream, const std::string& more) {
  const std::string body = R"({"stream_name":")" + stream.name + R"(","config":{"durable_name":)"
                           + R"("worker","ack_policy":"explicit","ack_wait":300000000)" + more
                           + "}}";
  return call_on(stream, "CONSUMER.CREATE", body, ".worker").is_ok();
}

// -- writes ---------------------------------------------------------------------------------------

std::string jetstream_client::add_write(stream_history& stream, const std::string& subject) {
  // Some span sectors, so that a power cut can tear them.
  std::string body = 'w' + std::to_string(++commons_.writes);
  body.append(world_.below(4) == 0 ? world_.below(1200) : 0, '-');
  stream.writes[body] = {subject, ++commons_.clock};
  return body;
}

jetstream_client::api_response jetstream_client::send_write(stream_history& stream,
                                                            const std::string& body,
                                                            const std::string& header) {
  stream_history::write& write = stream.writes.at(body);
  const api_response answer = call(write.subject, body, "NATS/1.0\r\n" + header + "\r\n\r\n");
  if (!answer.is_ok()) return answer;
  write.was_answered = true;
  stream.sightings.push_back({answer.number("/seq"), write.subject, body, answer.span.ended});
  if (answer.json["duplicate"].is_bool()) ++world_.paths[rare_path::duplicate];
  return answer;
}

bool jetstream_client::publish(stream_history& stream, const std::string& subject,
                               size_t attempts) {
  const std::string body = add_write(stream, subject);
  const std::string header = "Nats-Msg-Id: " + body.substr(0, body.find('-'));
  stream.writes.at(body).has_id = true;
  while (!send_write(stream, body, header).is_ok()) {
    if (--attempts == 0) return false;
    connection.sleep(publish_again_after);
  }
  return true;
}

void jetstream_client::repeat_publish(stream_history& stream) {
  if (stream.sightings.empty()) return;
  const std::string body = stream.sightings[world_.below(stream.sightings.size())].body;
  if (const auto write = stream.writes.find(body);
      write != stream.writes.end() && write->second.has_id)
    send_write(stream, body, "Nats-Msg-Id: " + body.substr(0, body.find('-')));
}

void jetstream_client::publish_run(stream_history& stream, const std::string& subject, size_t count,
                                   nanos longest_pause) {
  moment run = 0;
  for (size_t used = 0; count > 0; --count) {
    connection.sleep(world_.up_to(longest_pause));
    const std::string body = add_write(stream, subject);
    connection.send(subject, body);
    if (std::exchange(used, connection.connections()) != connection.connections())
      run = commons_.clock;
    stream.writes.at(body).run = run;
    connection.watch_answer([this, &stream, subject, body](const received_message& got) {
      if (!got.body.starts_with(R"({"stream")")) return;
      stream.writes.at(body).was_answered = true;
      const uint64_t sequence = std::stoull(got.body.substr(got.body.rfind(':') + 1));
      stream.sightings.push_back({sequence, subject, body, ++commons_.clock});
    });
  }
  connection.receive();
}

void jetstream_client::compare_and_set(stream_history& stream, const std::string& subject,
                                       uint64_t expected) {
  const std::string body = add_write(stream, subject);
  stream_history::write& write = stream.writes.at(body);
  write.expected = expected;
  const api_response answer =
      send_write(stream, body, "Nats-Expected-Last-Subject-Sequence: " + std::to_string(expected));
  if (answer.error != wrong_last_sequence) return;
  ++world_.paths[rare_path::failed_compare];
  write.was_answered = write.has_failed_compare = true;
  const std::string why = answer.text("/error/description");
  const uint64_t last = std::stoull(why.substr(why.rfind(' ')));
  if (last == expected) world_.fail("a compare-and-set was refused for no reason: " + why);
  stream.last_reads.push_back({subject, last, answer.span});
}

// -- reads ----------------------------------------------------------------------------------------

jetstream_client::api_response jetstream_client::get(stream_history& stream,
                                                     const std::string& body) {
  const api_response answer = call_on(stream, "STREAM.MSG.GET", body);
  if (answer.is_ok())
    stream.sightings.push_back({answer.number("/message/seq"), answer.text("/message/subject"),
                                base64_decode(answer.text("/message/data")).value_or(""),
                                answer.span.ended});
  return answer;
}

std::optional<uint64_t> jetstream_client::read_last(stream_history& stream,
                                                    const std::string& subject) {
  const api_response answer = get(stream, R"({"last_by_subj":")" + subject + "\"}");
  if (!answer.is_ok() && answer.error != message_not_found) return std::nullopt;
  stream.last_reads.push_back({subject, answer.number("/message/seq"), answer.span});
  return stream.last_reads.back().sequence;
}

std::optional<uint64_t> jetstream_client::read_last_directly(stream_history& stream,
                                                             const std::string& subject) {
  const moment began = ++commons_.clock;
  connection.send("$JS.API.DIRECT.GET." + stream.name + '.' + subject, {});
  const std::optional<received_message> got = connection.receive();
  if (!got || (got->is_status && !got->headers.starts_with("NATS/1.0 404"))) return std::nullopt;
  const uint64_t sequence =
      std::stoull(std::string(find_header(got->headers, "Nats-Sequence").value_or("0")));
  stream.last_reads.push_back({subject, sequence, {began, ++commons_.clock}});
  if (sequence != 0) stream.sightings.push_back({sequence, subject, got->body, commons_.clock});
  ++world_.paths[rare_path::direct_get];
  return sequence;
}

void jetstream_client::read(stream_history& stream, uint64_t sequence) {
  const api_response answer = get(stream, std::format(R"({{"seq":{}}})", sequence));
  if (answer.is_ok() || answer.error == message_not_found)
    stream.sequence_reads.push_back({sequence, answer.is_ok(), answer.span});
}

void jetstream_client::read_directly(stream_history& stream, uint64_t sequence) {
  connection.send("$JS.API.DIRECT.GET." + stream.name, std::format(R"({{"seq":{}}})", sequence));
  const std::optional<received_message> got = connection.receive();
  if (!got || got->is_status) return;
  const auto write = stream.writes.find(got->body);
  if (write == stream.writes.end()) return world_.fail("nobody has published " + got->body);
  ++world_.paths[rare_path::direct_get];
  stream.sightings.push_back({sequence, write->second.subject, got->body, ++commons_.clock});
}

bool jetstream_client::read_info(stream_history& stream) {
  const api_response answer = call_on(stream, "STREAM.INFO", {});
  // Any replica answers for a group without a leader, and promises nothing.
  if (!answer.is_ok() || answer.text("/cluster/leader").empty()) return false;
  stream.last_reads.push_back({{}, answer.number("/state/last_seq"), answer.span});
  return true;
}

bool jetstream_client::read_all(stream_history& stream) {
  stream.remaining.clear();
  for (uint64_t from = 1;; from = stream.sightings.back().sequence + 1) {
    const api_response answer =
        get(stream, std::format(R"({{"seq":{},"next_by_subj":">"}})", from));
    if (!answer.is_ok()) return answer.error == message_not_found;
    stream.remaining[stream.sightings.back().sequence] = stream.sightings.back().subject;
  }
}

// -- removals -------------------------------------------------------------------------------------

bool jetstream_client::remove(stream_history& stream, uint64_t first, uint64_t last,
                              const std::string& what, const std::string& body) {
  const size_t which = stream.removals.size();
  stream.removals.push_back({first, last, {++commons_.clock}});
  const api_response answer = call_on(stream, what, body);
  if (answer.is_ok()) stream.removals[which].span.ended = answer.span.ended;
  return answer.is_ok();
}

void jetstream_client::purge(stream_history& stream, uint64_t last) {
  if (remove(stream, 1, last, "STREAM.PURGE", std::format(R"({{"seq":{}}})", last + 1)))
    ++world_.paths[rare_path::purge];
}

void jetstream_client::delete_message(stream_history& stream, uint64_t sequence) {
  const bool erases = world_.below(2) == 0;
  if (remove(stream, sequence, sequence, "STREAM.MSG.DELETE",
             std::format(R"({{"seq":{},"no_erase":{}}})", sequence, !erases)))
    ++world_.paths[rare_path::message_delete];
}

// -- consuming ------------------------------------------------------------------------------------

void jetstream_client::consume(stream_history& stream, size_t batch, bool may_drop) {
  const moment began = ++commons_.clock;
  connection.send(
      "$JS.API.CONSUMER.MSG.NEXT." + stream.name + ".worker",
      std::format(R"({{"batch":{},"expires":{}}})", batch, 1'000'000 << world_.below(6)), {},
      batch);
  std::vector<std::pair<uint64_t, std::string>> to_acknowledge;
  for (; batch > 0; --batch) {
    const std::optional<received_message> got = connection.receive();
    if (!got || got->is_status) break;
    const ack_subject about = parse_ack_subject(got->reply).value_or(ack_subject{});
    const uint64_t sequence = about.stream_seq;
    if (about.deliveries > 1) ++world_.paths[rare_path::redelivery];
    stream.sightings.push_back({sequence, got->subject, got->body, ++commons_.clock});
    stream.deliveries.push_back({sequence, {began, commons_.clock}});
    if (!may_drop || world_.below(8) != 0) to_acknowledge.emplace_back(sequence, got->reply);
  }
  for (const auto& [sequence, subject] : to_acknowledge)
    acknowledge(stream, sequence, subject);
}

void jetstream_client::acknowledge(stream_history& stream, uint64_t sequence,
                                   const std::string& subject) {
  for (int attempts = 2; attempts > 0; --attempts) {
    const size_t which = stream.acks.size();
    stream.acks.push_back({sequence, {++commons_.clock}});
    connection.send(subject, "+ACK");
    if (const auto got = connection.receive(); got && !got->is_status) {
      stream.acks[which].span.ended = ++commons_.clock;
      return;
    }
    connection.sleep(publish_again_after);
  }
}

void jetstream_client::work_on(job_history& jobs, size_t batch, bool ends_each) {
  const moment began = ++commons_.clock;
  connection.send(
      "$JS.API.CONSUMER.MSG.NEXT.jobs.worker",
      std::format(R"({{"batch":{},"expires":{}}})", batch, 1'000'000 << world_.below(6)), {},
      batch);
  std::vector<std::pair<uint64_t, std::string>> taken;
  for (; batch > 0; --batch) {
    const std::optional<received_message> got = connection.receive();
    if (!got || got->is_status) break;
    const uint64_t sequence = parse_ack_subject(got->reply).value_or(ack_subject{}).stream_seq;
    jobs.queue.sightings.push_back({sequence, got->subject, got->body, ++commons_.clock});
    jobs.queue.deliveries.push_back({sequence, {began, commons_.clock}});
    taken.emplace_back(sequence, got->reply);
  }
  for (const auto& [sequence, subject] : taken) {
    const uint64_t choice = ends_each ? 3 + world_.below(5) : world_.below(8);
    if (choice == 0) continue;
    if (choice > 2)
      (choice == 3 ? jobs.terminations : jobs.acks).emplace(sequence, ++commons_.clock);
    connection.send(subject, choice < 3 ? "-NAK" : choice == 3 ? "+TERM" : "+ACK");
    connection.receive();
  }
}

bool jetstream_client::is_consumed(const stream_history& stream) {
  const api_response answer = call_on(stream, "CONSUMER.INFO", {}, ".worker");
  return answer.is_ok() && answer.number("/num_pending") + answer.number("/num_ack_pending") == 0;
}

} // namespace troupe::test

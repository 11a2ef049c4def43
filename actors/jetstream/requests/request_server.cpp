#include "actors/jetstream/requests/request_server.hpp"

#include "actors/jetstream/consumer/consumer_api.hpp"

namespace troupe::jetstream {
namespace {

constexpr std::size_t most_stream_requests = 64 * 1024, most_request_bytes = 64 << 20;
// A slice has so many direct gets, or fewer requests of other kinds.
constexpr int request_slice = 1024, weight_of_api_call = 16;

} // namespace

bool request_server::take_api_request(const api_request_ptr& request) {
  if (requests_.size() >= most_stream_requests || waiting_bytes_ > most_request_bytes) return false;
  stream_request& added = requests_.emplace_back();
  added.call = parse_api_subject(request->subject).call;
  added.reply = request->reply;
  added.headers = request->headers;
  added.body = request->body;
  added.key.clear();
  waiting_bytes_ += added.headers.size() + added.body.size();
  origins_.push_back(request);
  turns_.soon();
  return true;
}

void request_server::take_direct_get(const routing::message& m) {
  if (m.reply.empty()) return;
  if (requests_.size() >= most_stream_requests || waiting_bytes_ > most_request_bytes)
    return bus_.post({std::string(m.reply), status_headers({429, "Too Many Requests"})});
  stream_request& added = requests_.emplace_back();
  added.call = api_call::direct_get;
  added.reply = m.reply;
  added.headers = m.headers();
  added.body = m.payload.substr(m.headers().size());
  added.key = parse_api_subject(m.subject).rest;
  waiting_bytes_ += m.payload.size();
  origins_.emplace_back();
  turns_.soon();
}

void request_server::pop() {
  waiting_bytes_ -= requests_.front().headers.size() + requests_.front().body.size();
  requests_.pop_front();
  origins_.pop_front();
}

request_step request_server::serve_some(stream_core& core, consumer_set& consumers,
                                        commit_core& commits, std::int64_t now) {
  commits_ = &commits;
  for (int left = request_slice; !requests_.empty(); pop()) {
    left -= origins_.front() ? weight_of_api_call : 1;
    if (left < 0) return {request_step::outcome::again};
    const request_step step = serve_first(core, consumers, now);
    if (step.what != request_step::outcome::done) return step;
  }
  return {};
}

request_step request_server::serve_first(stream_core& core, consumer_set& consumers,
                                         std::int64_t now) {
  stream_request& request = requests_.front();
  setup_.facts.consumers = static_cast<std::int64_t>(consumers.public_count());
  if (!is_consumer_call(request.call)) {
    const bool purges = request.call == api_call::stream_purge;
    if (purges) consumers.begin_purge();
    const request_step step = serve(request, core, setup_.facts, now, *this);
    if (purges) consumers.end_purge(request.purge ? request.purge->removal.filter : "");
    return step;
  }
  const consumer_answer said =
      serve_consumer_call({parse_api_subject(origins_.front()->subject), request.headers,
                           request.body, setup_.facts, setup_.limits, now},
                          consumers);
  if (said.needs_read) return {request_step::outcome::needs_read, *said.needs_read};
  setup_.manager->set_consumers(consumers.public_count());
  setup_.manager->answered(origins_.front(), said.body);
  commits_->touch_log(turns_.home().now());
  held_answers& out =
      said.confirms_change ? commits_->after_consumers() : commits_->after_messages();
  if (!request.reply.empty()) out.add(answer_kind::plain, request.reply, said.headers, said.body);
  return {};
}

void request_server::answer(std::string_view headers, std::string_view body,
                            stream_seq depends_on) {
  stream_request& request = requests_.front();
  if (origins_.front()) setup_.manager->answered(origins_.front(), body);
  if (request.reply.empty()) return;
  request.is_held = request.is_held || depends_on > commits_->committed()
                    || request.call == api_call::stream_purge
                    || request.call == api_call::message_delete;
  if (request.is_held)
    commits_->after_messages().add(answer_kind::only_if_committed, request.reply, headers, body);
  else bus_.answer(request.reply, headers, body);
}

void request_server::refuse_all(const api_error& why) {
  for (; !requests_.empty(); pop()) {
    const stream_request& request = requests_.front();
    if (!origins_.front()) {
      bus_.post({request.reply, status_headers({500, "Stream Offline"})});
      continue;
    }
    const std::string response = error_response(request.call, why);
    setup_.manager->answered(origins_.front(), response);
    if (!request.reply.empty()) bus_.post({request.reply, {}, response});
  }
}

void request_server::give_back_all() {
  for (; !requests_.empty(); pop())
    if (origins_.front()) setup_.manager->give_back(origins_.front());
}

} // namespace troupe::jetstream

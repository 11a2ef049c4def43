#include "actors/jetstream/api/awaited_answers.hpp"

#include <iterator>
#include <utility>

#include "actors/jetstream/api/api_queue.hpp"

namespace troupe::jetstream {

std::optional<std::uint64_t> awaited_answers::add(api_request_ptr request, raft::node_id to,
                                                  raft::incarnation start, nanos now,
                                                  const routing::account* via) {
  if (!shares_.enter(*request)) return std::nullopt;
  if (via == nullptr) via = request->account.get();
  open_[next_number_] = {std::move(request), to, start, now + patience, via};
  return next_number_++;
}

api_request_ptr awaited_answers::extract(by_number::iterator at) {
  api_request_ptr request = std::move(at->second.request);
  open_.erase(at);
  shares_.leave(*request);
  return request;
}

api_request_ptr awaited_answers::take(std::uint64_t number, const routing::account* in) {
  const auto at = open_.find(number);
  return at == open_.end() || at->second.via != in ? nullptr : extract(at);
}

std::vector<api_request_ptr>
awaited_answers::take_lost(const std::function<bool(raft::node_id, raft::incarnation)>& is_gone) {
  std::vector<api_request_ptr> lost;
  for (auto at = open_.begin(); at != open_.end();) {
    const auto next = std::next(at);
    if (is_gone(at->second.to, at->second.start)) lost.push_back(extract(at));
    at = next;
  }
  return lost;
}

std::vector<api_request_ptr> awaited_answers::take_late(nanos now) {
  std::vector<api_request_ptr> late;
  while (!open_.empty() && next_due() <= now)
    late.push_back(extract(open_.begin()));
  return late;
}

bool may_pass_again(const api_request& request) {
  const request_purpose purpose = request.route.purpose;
  // The catalog has the change: only its description is missing.
  if (purpose == request_purpose::created || purpose == request_purpose::updated) return true;
  const api_call call = parse_api_subject(request.subject).call;
  return purpose == request_purpose::as_asked
         && (api_queue::is_info(call) || call == api_call::message_get);
}

} // namespace troupe::jetstream

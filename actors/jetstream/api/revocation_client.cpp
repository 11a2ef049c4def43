#include "actors/jetstream/api/revocation_client.hpp"

#include <chrono>
#include <utility>

#include "actors/observe/logger.hpp"
#include "protocol/client/go_quote.hpp"

namespace troupe::jetstream {
namespace {

constexpr std::chrono::milliseconds revocation_step{1}, revocation_retry{500};
constexpr std::chrono::seconds revocation_timeout{5};

} // namespace

revocation_client::revocation_client(reactor& home, client_id id)
    : home_(home), client_(routing::spawn_internal_client(home, "revocations", id)),
      alarm_(home, [this] { on_alarm(); }) {}

void revocation_client::add(const routing::account_ptr& account, routing::rights_change change) {
  const auto [at, is_new] =
      jobs_.try_emplace(account->name(), job{nullptr, revocation_core(account->name())});
  at->second.account = account;
  at->second.core.add(std::move(change));
  if (is_new) advance_after(at->second, revocation_step);
}

void revocation_client::close() {
  alarm_.cancel();
  client_.direct->forget();
  jobs_.clear();
  routing::run_on(client_.handle, [](routing::internal_client& client) {
    client.quit(caf::exit_reason::user_shutdown);
  });
}

void revocation_client::on_alarm() {
  for (auto at = jobs_.begin(); at != jobs_.end();) {
    job& one = (at++)->second;
    if (one.due <= home_.now()) advance(one);
    else alarm_.not_after(one.due);
  }
}

void revocation_client::advance_after(job& one, nanos pause) {
  one.due = home_.now() + pause;
  alarm_.not_after(one.due);
}

void revocation_client::advance(job& one) {
  if (one.core.is_idle()) {
    const std::string name = one.account->name();
    if (!one.core.failure().empty())
      log::warn("JetStream: account {} may still have consumers of users whose `read` has "
                "changed: {}",
                go_quote(name), one.core.failure());
    jobs_.erase(name);
    return;
  }
  const std::optional<api_query> query = one.core.next();
  if (!query) return advance_after(one, revocation_step);
  one.due = nanos::max();
  const auto then = [this, &one](const routing::internal_message* m) {
    if (one.core.on_answer(m != nullptr ? api_response(m->body()) : api_response())) advance(one);
    else advance_after(one, revocation_retry);
  };
  const std::string subject = query->subject();
  if (!client_.direct->request(one.account, {subject, {}, query->headers, query->body},
                               revocation_timeout, then))
    then(nullptr);
}

} // namespace troupe::jetstream

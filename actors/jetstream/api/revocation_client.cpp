#include "actors/jetstream/api/revocation_client.hpp"

#include <chrono>
#include <utility>

#include "actors/observe/logger.hpp"
#include "protocol/client/go_quote.hpp"
#include "protocol/subject/subject.hpp"

namespace troupe::jetstream {
namespace {

constexpr std::chrono::milliseconds revocation_step{1}, revocation_retry{500};
constexpr std::chrono::seconds revocation_timeout{5};
constexpr std::string_view rights_notice_subject = "$SYS.TROUPE.RIGHTS";

/// Carries no message. A node's subscription to it shows the others that the node is within reach.
std::string presence_subject_of(const std::string& node) {
  return std::string(rights_notice_subject) + '.' + node;
}

} // namespace

revocation_client::revocation_client(reactor& home, client_id id, routing::account_ptr system)
    : home_(home), client_(routing::spawn_internal_client(home, "revocations", id)),
      alarm_(home, [this] { on_alarm(); }), system_(std::move(system)) {}

template <class Step>
void revocation_client::step_withdrawals(watched_account& watched, Step step) {
  const routing::account_ptr account = watched.account.lock();
  if (!account) return;
  for (rights_notice& notice : account->scopes().with_ledger(step)) {
    notice.node = node_;
    if (system_)
      client_.direct->publish(*system_, {rights_notice_subject, {}, {}, to_json(notice)});
  }
  if (const auto due = watched.core.deadline()) {
    asking_.insert(account->name());
    alarm_.not_after(*due);
  }
}

revocation_client::watched_account& revocation_client::watch(const routing::account_ptr& account) {
  if (watched_.size() >= prune_at_) {
    std::erase_if(watched_, [](const auto& one) { return one.second.account.expired(); });
    prune_at_ = 2 * watched_.size() + 1;
  }
  watched_account& watched =
      watched_.try_emplace(account->name(), watched_account{{}, withdrawal_core(account->name())})
          .first->second;
  watched.account = account;
  return watched;
}

void revocation_client::add(const routing::account_ptr& account, routing::rights_change change) {
  if (!change.may_differ) {
    // A consumer that is stored without a user has the owner of the rights at its creation.
    for (const role_rights_ptr& earlier : account->scopes().known_rights(change.identity))
      if (earlier->streams != change.before->streams)
        revoke(account, {change.identity, earlier, change.after});
    return revoke(account, std::move(change));
  }
  if (system_ && !std::exchange(is_subscribed_, true)) {
    client_.direct->subscribe(system_, presence_subject_of(node_), {},
                              [](const routing::internal_message&) {});
    client_.direct->subscribe(system_, rights_notice_subject, {},
                              [this](const routing::internal_message& m) { on_notice(m.body()); });
  }
  watched_account& watched = watch(account);
  step_withdrawals(watched, [&](routing::rights_ledger& ledger) {
    return watched.core.on_change(change, ledger, home_.now());
  });
}

void revocation_client::on_notice(std::string_view json) {
  const rights_notice notice = read_rights_notice(json);
  const auto found = watched_.find(notice.account);
  if (found == watched_.end() || notice.node == node_) return;
  step_withdrawals(found->second, [&](routing::rights_ledger& ledger) {
    return found->second.core.on_notice(notice, ledger, home_.now());
  });
}

void revocation_client::revoke(const routing::account_ptr& account, routing::rights_change change) {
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
  watched_.clear();
  asking_.clear();
  routing::run_on(client_.handle, [](routing::internal_client& client) {
    client.quit(caf::exit_reason::user_shutdown);
  });
}

void revocation_client::forget_gone_peers(watched_account& watched) {
  watched.core.forget_peers([this](const std::string& node) {
    const std::string subject = presence_subject_of(node);
    return !is_valid_publish_subject(subject)
           || !system_->shard(home_.index()).core().has_interest(subject);
  });
}

void revocation_client::settle_questions(watched_account& watched) {
  const routing::account_ptr account = watched.account.lock();
  const auto deadline = watched.core.deadline();
  if (deadline && *deadline <= home_.now()) forget_gone_peers(watched);
  std::vector<routing::rights_change> due;
  step_withdrawals(watched, [&](routing::rights_ledger& ledger) {
    std::vector<rights_notice> notices;
    due = watched.core.take_due(ledger, home_.now(), notices);
    return notices;
  });
  for (routing::rights_change& change : due)
    revoke(account, std::move(change));
}

void revocation_client::on_alarm() {
  for (const std::string& name : std::exchange(asking_, {})) {
    const auto found = watched_.find(name);
    if (found == watched_.end()) continue;
    if (found->second.account.expired()) watched_.erase(found);
    else settle_questions(found->second);
  }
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
      log::warn("JetStream: account {} may still have consumers of users who have lost "
                "`read`: {}",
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

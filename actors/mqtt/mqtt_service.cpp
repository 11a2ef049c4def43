#include "actors/mqtt/mqtt_service.hpp"

#include <caf/actor_cast.hpp>
#include <caf/send.hpp>

#include <algorithm>
#include <future>
#include <tuple>
#include <utility>

#include "actors/mqtt/channel_actor.hpp"
#include "actors/mqtt/retained_keeper.hpp"
#include "actors/mqtt/store/store_inquiry.hpp"
#include "actors/mqtt/stream_tenants.hpp"
#include "actors/observe/logger.hpp"
#include "actors/reactor/machine_port.hpp"
#include "actors/routing/internal_client.hpp"
#include "protocol/client/go_quote.hpp"
#include "protocol/mqtt/store_subjects.hpp"

namespace troupe::mqtt {

mqtt_service::mqtt_service(std::shared_ptr<node_context> node, driver_pool& drivers,
                           link_test has_links)
    : node_(std::move(node)), drivers_(drivers), has_links_(has_links),
      memory_domain_("node-" + std::to_string(random_seed())), channels_(drivers.size()) {}

jetstream::tenant_factory mqtt_service::tenant_factory() const {
  return make_tenant_factory(board_, has_links_);
}

// -- actors

account_channel* mqtt_service::channel_of(const routing::account_ptr& account, reactor& home) {
  std::map<const routing::account*, channel_actor*>& here = channels_.at(home.index());
  if (const auto found = here.find(account.get()); found != here.end())
    return found->second->for_new_client();
  channel_actor* made = nullptr;
  {
    const std::lock_guard lock(mutex_);
    if (is_closing_) return nullptr;
    const agent_handle handle =
        spawn_pinned<channel_actor, caf::lazy_init>(home, shared_from_this(), account);
    made = static_cast<channel_actor*>(caf::actor_cast<caf::abstract_actor*>(handle));
    agents_.emplace(made,
                    running_agent{caf::actor_cast<caf::strong_actor_ptr>(handle), "mqtt channel",
                                  account->name(), home.index(), steady_now()});
    ++open_channels_;
  }
  here.emplace(account.get(), made);
  return made->for_new_client();
}

void mqtt_service::on_channel_end(const routing::account& account, reactor_index home,
                                  const void* actor) {
  channels_.at(home).erase(&account);
  board_->erase(actor);
  const std::lock_guard lock(mutex_);
  agents_.erase(actor);
  --open_channels_;
}

void mqtt_service::keep_retained(const routing::account_ptr& account) {
  const std::lock_guard lock(mutex_);
  if (is_closing_ || keepers_.contains(account.get())) return;
  const agent_handle handle = spawn_pinned<retained_keeper, caf::lazy_init>(
      drivers_.at(account->home()), shared_from_this(), account);
  const void* const made =
      static_cast<retained_keeper*>(caf::actor_cast<caf::abstract_actor*>(handle));
  agents_.emplace(made,
                  running_agent{caf::actor_cast<caf::strong_actor_ptr>(handle), "retained memory",
                                account->name(), account->home(), steady_now()});
  keepers_.emplace(account.get(), made);
  caf::anon_send(handle, agent_wake{});
}

void mqtt_service::on_keeper_end(const routing::account& account, const void* actor) {
  board_->erase(actor);
  const std::lock_guard lock(mutex_);
  keepers_.erase(&account);
  agents_.erase(actor);
}

void mqtt_service::close_clients() {
  const std::lock_guard lock(mutex_);
  is_closing_ = true;
  for (const auto& [address, agent] : agents_)
    caf::anon_send(caf::actor_cast<agent_handle>(agent.actor), close_devices{});
}

void mqtt_service::stop() {
  const std::lock_guard lock(mutex_);
  is_closing_ = true;
  for (const auto& [address, agent] : agents_)
    caf::anon_send_exit(caf::actor_cast<agent_handle>(agent.actor),
                        caf::exit_reason::user_shutdown);
}

// -- operators

std::vector<observe::actor_snapshot> mqtt_service::actors() const {
  std::vector<observe::actor_snapshot> all;
  const std::lock_guard lock(mutex_);
  for (const auto& [address, agent] : agents_) {
    observe::actor_snapshot& one = all.emplace_back();
    one.kind = agent.kind;
    one.name = one.kind + " of account " + agent.account;
    one.state = is_closing_ ? "stopping" : "running";
    one.uptime = steady_now() - agent.started;
    one.reactor = agent.home;
  }
  std::ranges::sort(all, {}, [](const auto& one) { return std::tie(one.name, one.reactor); });
  return all;
}

std::vector<observe::mqtt_account> mqtt_service::rows_for(const std::string& account) const {
  std::vector<observe::mqtt_account> rows = board_->read();
  if (account.empty()) return rows;
  std::erase_if(rows, [&](const observe::mqtt_account& row) { return row.name != account; });
  if (const routing::account_ptr known = node_->accounts->find(account); rows.empty() && known) {
    rows.emplace_back().name = account;
    rows[0].domain = terms_of(*known, *node_->policy(), *this).domain;
  }
  return rows;
}

std::vector<std::string>
mqtt_service::ask_stores(const std::vector<observe::mqtt_account>& accounts,
                         const inquiry& what) const {
  constexpr std::chrono::seconds patience{2};
  // The last request to end lets go of it.
  struct gathering {
    ~gathering() { done.set_value(std::move(answers)); }
    std::vector<std::string> answers;
    std::promise<std::vector<std::string>> done;
  };
  std::vector<std::pair<routing::account_ptr, std::string>> targets;
  targets.reserve(accounts.size());
  for (const observe::mqtt_account& row : accounts)
    targets.emplace_back(row.state == "none" ? nullptr : node_->accounts->find(row.name),
                         store_prefix_of(row.domain).append(inquiry_token));
  if (targets.empty()) return {};
  auto all = std::make_shared<gathering>();
  all->answers.resize(targets.size());
  auto answers = all->done.get_future();
  const auto asker =
      routing::spawn_internal_client(drivers_.at(0), "mqtt inquiry", client_id{}).handle;
  routing::run_on(asker, [all = std::move(all), targets = std::move(targets), patience,
                          body = encode_fields(what)](routing::internal_client& self) {
    for (size_t i = 0; i < targets.size(); ++i)
      if (const auto& [account, subject] = targets[i]; account)
        self.request(account, {subject, {}, {}, body}, patience,
                     [all, i](const routing::internal_message* answer) {
                       if (answer) all->answers[i] = answer->body();
                     });
  });
  const bool is_done = answers.wait_for(2 * patience) == std::future_status::ready;
  caf::anon_send_exit(asker, caf::exit_reason::user_shutdown);
  return is_done ? answers.get() : std::vector<std::string>(accounts.size());
}

std::vector<observe::mqtt_account> mqtt_service::report(const observe::mqtt_query& query) const {
  std::vector<observe::mqtt_account> rows = rows_for(query.account);
  if (query.limit == 0) return rows;
  const std::vector<std::string> answers =
      ask_stores(rows, {.client_id = query.client_id, .limit = query.limit});
  for (size_t i = 0; i < rows.size(); ++i) {
    auto answer = decode_fields<inquiry_answer>(answers[i]);
    if (answer) {
      rows[i].store = answer->figures;
      rows[i].sessions = std::move(answer->sessions);
    } else if (rows[i].reason.empty()) {
      rows[i].reason = "no session store answers";
    }
  }
  return rows;
}

result<std::string> mqtt_service::remove_session(const std::string& account,
                                                 const std::string& client_id) const {
  const std::vector<observe::mqtt_account> rows = rows_for(account);
  if (rows.empty()) return error{errc::not_found, "there is no account " + go_quote(account)};
  const auto answer = decode_fields<inquiry_answer>(
      ask_stores(rows, {.client_id = client_id, .limit = 1, .removes = true})[0]);
  if (!answer)
    return error{errc::io_failed,
                 "no session store of account " + go_quote(account)
                     + " answers: see /mqttz for whether the session is still there"};
  if (answer->sessions.empty())
    return error{errc::not_found, "account " + go_quote(account) + " has no session "
                                      + go_quote(client_id) + "; --account names another one"};
  const observe::mqtt_session_line& gone = answer->sessions[0];
  const std::string what = "the MQTT session " + go_quote(client_id) + " of account "
                           + go_quote(account) + ", with "
                           + std::to_string(gone.queued + gone.in_flight) + " messages";
  log::warn("The operator has deleted {}", what);
  return "Deleted " + what + '\n';
}

} // namespace troupe::mqtt

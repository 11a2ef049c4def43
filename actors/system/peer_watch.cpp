#include "actors/system/peer_watch.hpp"

#include <algorithm>
#include <utility>

#include "actors/observe/logger.hpp"
#include "actors/system/system_request.hpp"
#include "protocol/client/go_quote.hpp"
#include "protocol/json/writer.hpp"
#include "protocol/number_text.hpp"

namespace troupe {
namespace {

using namespace std::chrono_literals;

constexpr nanos answers_within = 500ms;
constexpr size_t most_polls = 1024;

} // namespace

peer_watch::peer_watch(std::string server_id, std::shared_ptr<node_context> context,
                       std::function<void()> on_new_server)
    : server_id_(std::move(server_id)), inbox_("$SYS._INBOX_." + server_id_),
      context_(std::move(context)), on_new_server_(std::move(on_new_server)),
      late_(late_fired, this) {}

void peer_watch::open(routing::internal_client& client, routing::account_ptr system,
                      std::vector<hub_handle> hubs) {
  client_ = &client;
  system_ = std::move(system);
  hubs_ = std::move(hubs);
  const auto hear = [&](const std::string& filter,
                        void (peer_watch::*handler)(const routing::internal_message&)) {
    client.subscribe(system_, filter, {},
                     [this, handler](const routing::internal_message& m) { (this->*handler)(m); });
  };
  hear("$SYS.SERVER.*.STATSZ", &peer_watch::on_word);
  hear("$SYS.SERVER.ACCOUNT.*.CONNS", &peer_watch::on_word);
  hear(inbox_, &peer_watch::on_word);
  hear("$SYS.SERVER.*.SHUTDOWN", &peer_watch::on_end);
  hear("$SYS.SERVER.*.LAMEDUCK", &peer_watch::on_end);
  hear(inbox_ + ".*", &peer_watch::on_count);
}

// -- connections ----------------------------------------------------------------------------------

void peer_watch::on_word(const routing::internal_message& m) {
  const auto word = read_remote_word(m.body());
  if (!word) {
    return log::debug("System account: a server's message on {} cannot be read",
                      go_quote(m.subject));
  }
  if (word->server_id == server_id_) return;
  const bool is_new = remote_.heard(word->server_id, client_->place().now());
  servers_ = static_cast<int64_t>(remote_.servers());
  if (remote_.knows(word->server_id) && note_jetstream(*word) && !is_new) on_new_server_();
  if (remote_.knows(word->server_id)) note_second_jetstream(*word);
  if (!word->account.empty() && context_->accounts->find(word->account)) {
    remote_.set(*word);
    settle(word->account);
  }
  if (!is_new) return;
  for (const routing::account_ptr& account : context_->accounts->all())
    if (is_in_use(*account) || account->rules()->limits.max_connections >= 0
        || account->rules()->limits.max_leafnodes >= 0)
      ask(account->name());
  on_new_server_();
}

/// Returns whether this server's STATSZ changes by it.
bool peer_watch::note_jetstream(const remote_word& word) {
  constexpr size_t longest_name = 256;
  const bool was_hidden = context_->census()->hides_jetstream;
  context_->roster.set_announced(
      word.server_id, announced_jetstream{word.jetstream, word.domain.substr(0, longest_name)});
  return context_->census()->hides_jetstream != was_hidden;
}

std::vector<std::string> peer_watch::second_jetstreams() const {
  std::unique_lock lock(behind_leafs_mutex_);
  std::vector<std::string> names = behind_leafs_.names();
  lock.unlock();
  // A server may have joined since its last message.
  std::erase_if(names, [&](const std::string& name) { return context_->roster.has_member(name); });
  return names;
}

void peer_watch::note_second_jetstream(const remote_word& word) {
  const nanos now = client_->place().now();
  const node_policy_ptr policy = context_->policy();
  const link_census_ptr census = context_->census();
  const cluster_view_ptr view = context_->cluster();
  const leaf_jetstreams::local_view here{*policy->options, *census, view->name,
                                         context_->roster.has_member(word.server_name)};
  const std::lock_guard lock(behind_leafs_mutex_);
  if (!behind_leafs_.heard(word, here, now) || now < warn_again_) return;
  warn_again_ = now + 1min;
  log::warn("JetStream is enabled both here and on server {}, behind a leaf connection. Streams "
            "are NOT replicated between them. Give each side of a leaf connection a jetstream "
            "{{ domain }} of its own, or set `extension_hint: no_extend` if this is intended",
            go_quote(word.server_name));
}

void peer_watch::on_end(const routing::internal_message& m) {
  constexpr std::string_view before = "$SYS.SERVER.";
  const std::string_view rest = std::string_view(m.subject).substr(before.size());
  forget(std::string(rest.substr(0, rest.find('.'))));
}

void peer_watch::forget(const std::string& server_id) {
  const std::vector<std::string> had = remote_.forget(server_id);
  servers_ = static_cast<int64_t>(remote_.servers());
  for (const std::string& account : had)
    settle(account);
  context_->roster.set_announced(server_id, std::nullopt);
  const std::lock_guard lock(behind_leafs_mutex_);
  behind_leafs_.forget(server_id);
}

void peer_watch::sweep(nanos now) {
  for (const std::string& server : remote_.silent(now)) {
    log::debug("Detected orphan remote server: {}", go_quote(server));
    forget(server);
  }
}

void peer_watch::settle(const std::string& name) {
  const routing::account_ptr account = context_->accounts->find(name);
  if (!account) return;
  account->set_connections_elsewhere(remote_.connections(name));
  account->set_leafs_elsewhere(remote_.leafnodes(name));
  close_surplus(hubs_, account);
}

void peer_watch::ask(const std::string& account) {
  const std::string subject = "$SYS.REQ.ACCOUNT." + account + ".CONNS";
  if (!is_one_word(subject)) return;
  std::string body;
  json_writer w(body);
  w.begin_object();
  w.member("acc", account);
  w.end_object();
  client_->publish(*system_, {.subject = subject, .reply = inbox_, .headers = {}, .body = body});
}

// -- subscribers ----------------------------------------------------------------------------------

void peer_watch::count_everywhere(const std::string& account, std::string_view request,
                                  uint64_t here, std::function<void(uint64_t)> done) {
  const size_t servers = remote_.servers_of(account);
  if (servers == 0 || polls_.size() >= most_polls) return done(here);
  const uint64_t number = ++last_poll_;
  const nanos ends = client_->place().now() + answers_within;
  polls_[number] = {.sum = here, .awaited = servers, .ends = ends, .done = std::move(done)};
  if (polls_.size() == 1) client_->place().timers().arm(late_, ends);
  const std::string reply = inbox_ + '.' + std::to_string(number);
  client_->publish(
      *system_,
      {.subject = "$SYS.REQ.ACCOUNT.NSUBS", .reply = reply, .headers = {}, .body = request});
}

void peer_watch::on_count(const routing::internal_message& m) {
  const std::string_view tail = std::string_view(m.subject).substr(inbox_.size() + 1);
  const auto it = polls_.find(leading_number<uint64_t>(tail).value_or(0));
  if (it == polls_.end()) return;
  it->second.sum += leading_number<uint32_t>(m.body()).value_or(0);
  if (--it->second.awaited == 0) finish(it);
}

void peer_watch::finish(std::map<uint64_t, poll>::iterator it) {
  const auto node = polls_.extract(it);
  node.mapped().done(node.mapped().sum);
}

void peer_watch::late_fired(void* self, nanos now) {
  auto& watch = *static_cast<peer_watch*>(self);
  while (!watch.polls_.empty() && watch.polls_.begin()->second.ends <= now)
    watch.finish(watch.polls_.begin());
  if (!watch.polls_.empty())
    watch.client_->place().timers().arm(watch.late_, watch.polls_.begin()->second.ends);
}

} // namespace troupe

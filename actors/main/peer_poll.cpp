#include "actors/main/peer_poll.hpp"

#include <algorithm>
#include <condition_variable>
#include <mutex>

#include "actors/system/system_service.hpp"
#include "protocol/text.hpp"

namespace troupe {

struct peer_poll::state : std::enable_shared_from_this<state> {
  static constexpr std::chrono::milliseconds reuse{500}, caller_patience{250},
      request_patience{3000};
  static constexpr size_t answer_bytes_max = 1024 * 1024;

  struct peer {
    std::string answer;
    std::chrono::steady_clock::time_point asked;
    bool pending = false, late = false;
  };

  /// On the reactor of the system account's client, as `on_answer`.
  void request(routing::internal_client& client, const routing::account_ptr& account,
               const std::string& id) {
    const auto done = [self = shared_from_this(), id](const routing::internal_message* m) {
      self->on_answer(id, m);
    };
    for (const char* page : {".STATUSZ", ".STATSZ"})
      if (client.request(account, {"$SYS.REQ.SERVER." + id + page, {}, {}, {}}, request_patience,
                         done))
        return;
    done(nullptr);
  }

  void on_answer(const std::string& id, const routing::internal_message* m) {
    const std::lock_guard lock(mutex);
    const auto it = peers.find(id);
    if (it == peers.end()) return;
    it->second.pending = false;
    it->second.late = m == nullptr;
    it->second.answer = m == nullptr ? std::string_view{} : m->body().substr(0, answer_bytes_max);
    answered.notify_all();
  }

  std::mutex mutex;
  std::condition_variable answered;
  std::map<std::string, peer> peers;
};

peer_poll::peer_poll() : state_(std::make_shared<state>()) {}

std::map<std::string, std::string> peer_poll::ask(const node_context& node,
                                                  const std::vector<std::string>& server_ids) {
  const auto service = std::dynamic_pointer_cast<system_service>(node.events);
  const routing::account_ptr account = node.accounts->find(node.policy()->system_account);
  if (!service || !account) return {};
  const auto now = std::chrono::steady_clock::now();
  std::unique_lock lock(state_->mutex);
  auto& peers = state_->peers;
  std::erase_if(peers, [&](const auto& p) { return std::ranges::count(server_ids, p.first) == 0; });
  for (const std::string& id : server_ids) {
    // The other server chose its id, and it becomes a token of a subject.
    if (!std::ranges::all_of(id, [](char c) { return is_letter(c) || is_digit(c); })) continue;
    state::peer& peer = peers[id];
    if (peer.pending || now - peer.asked < state::reuse) continue;
    peer.pending = true;
    peer.asked = now;
    routing::run_on(service->client(), [poll = state_, account, id](routing::internal_client& c) {
      poll->request(c, account, id);
    });
  }
  state_->answered.wait_for(lock, state::caller_patience, [&] {
    return std::ranges::none_of(peers,
                                [](const auto& p) { return p.second.pending && !p.second.late; });
  });
  std::map<std::string, std::string> out;
  for (auto& [id, peer] : peers) {
    peer.late = peer.late || peer.pending;
    if (!peer.answer.empty()) out[id] = peer.answer;
  }
  return out;
}

} // namespace troupe

#include "actors/leaf/leaf_opening.hpp"

#include <sodium.h>
#include <sys/epoll.h>

#include <array>
#include <cerrno>

#include "actors/reactor/reactor.hpp"
#include "actors/reactor/tls_transport.hpp"
#include "actors/session/websocket_stage.hpp"
#include "protocol/base64.hpp"
#include "protocol/host_port.hpp"
#include "protocol/websocket/client_handshake.hpp"

namespace troupe::leaf {
namespace {

constexpr std::string_view end_of_head = "\r\n\r\n";

bool asks_for_tls(std::string_view line) {
  const result<leaf_info> info =
      parse_leaf_info(line.substr(std::min(line.find('{'), line.size())));
  return info && info->tls_required;
}

} // namespace

io_result leaf_opening::handshake() {
  for (; !steps_.empty(); steps_.pop_front())
    if (const io_result done = steps_.front()(); done.status != io_status::ok) return done;
  return {};
}

uint32_t leaf_opening::wants() const {
  return top_->wants() | (writing_ ? uint32_t{EPOLLOUT} : 0U);
}

io_result leaf_opening::fail(std::string why) {
  failure_ = std::move(why);
  return {io_status::failed, 0, EPROTO};
}

void leaf_opening::plan_limit(nanos time) {
  steps_.emplace_back([this, time] {
    step_ends_ = reactor::current()->now() + time;
    return io_result{};
  });
}

void leaf_opening::plan_text(const char* doing, std::string text) {
  steps_.emplace_back([this, doing, rest = std::move(text)]() mutable {
    doing_ = doing;
    io_result sent;
    while (!rest.empty() && sent.status == io_status::ok) {
      const iovec piece{rest.data(), rest.size()};
      sent = top_->write(&piece, 1);
      rest.erase(0, sent.bytes);
    }
    writing_ = !rest.empty();
    return sent;
  });
}

void leaf_opening::plan_answer(const char* doing, std::string_view end,
                               std::function<result<void>(const std::string&)> judge) {
  steps_.emplace_back([this, doing, end, judge = std::move(judge), got = std::string()]() mutable {
    doing_ = doing;
    size_t at = std::string::npos;
    while (at == std::string::npos) {
      if (got.size() > websocket::max_head_bytes) return fail("the answer is too long");
      std::array<char, 4096> room;
      const iovec piece{room.data(), room.size()};
      const io_result more = top_->read(&piece, 1);
      if (more.status != io_status::ok) return more;
      const size_t seen = got.size() - std::min(got.size(), end.size());
      at = got.append(room.data(), more.bytes).find(end, seen);
    }
    at += end.size();
    if (at < got.size()) top_ = make_replay_transport(got.substr(at), std::move(top_));
    const result<void> good = judge(got.substr(0, at));
    return good ? io_result{} : fail(good.error().context);
  });
}

void leaf_opening::plan_tls(const tls_context_ptr& tls, const std::vector<std::string>& names) {
  plan_limit(tls->options().timeout);
  steps_.emplace_back([this, tls, names, begun = false]() mutable {
    doing_ = "TLS leafnode handshake error";
    if (!std::exchange(begun, true))
      top_ = names.empty()
                 ? make_tls_transport(tls, std::move(top_), tls_steps::elsewhere)
                 : make_tls_client_transport(tls, names, std::move(top_), tls_steps::elsewhere);
    const io_result done = top_->handshake();
    is_in_tls_ = done.status != io_status::ok;
    if (done.status != io_status::would_block) verdict_ = top_->take_peer_verdict();
    return done;
  });
}

void leaf_opening::plan_upgrade(const config::leaf_remote_options& remote, const leaf_url& url,
                                int64_t max_payload) {
  std::array<char, 16> key{};
  randombytes_buf(key.data(), key.size());
  const websocket::upgrade_offer offer{url.address, url.path + "/leafnode",
                                       base64_encode({key.data(), key.size()}),
                                       remote.ws_compression, remote.ws_no_masking};
  const char* const doing = "Error soliciting websocket connection";
  plan_text(doing, websocket::upgrade_request(offer));
  plan_answer(doing, end_of_head,
              [this, offer, max_payload](const std::string& head) -> result<void> {
                const auto agreed = websocket::judge_upgrade_answer(head, offer);
                if (!agreed) return agreed.error();
                top_ = make_websocket_client_stage(std::move(top_), *agreed, max_payload);
                return {};
              });
}

/// A remote with TLS never goes on in clear, whatever INFO says. The core reads that line again.
void leaf_opening::plan_info(const remote_rules& remote, const std::vector<std::string>& names) {
  plan_answer("Error waiting for the first INFO", "\n",
              [this, tls = remote.tls, always = remote.needs_tls, names](const std::string& line) {
                if (always || asks_for_tls(line)) plan_tls(tls, names);
                steps_.emplace_back([this, line] {
                  top_ = make_replay_transport(line, std::move(top_));
                  return io_result{};
                });
                return result<void>{};
              });
}

nanos leaf_opening::plan_dialed(const remote_rules& remote, const leaf_url& url,
                                const std::vector<std::string>& names, int64_t max_payload) {
  const config::leaf_remote_options& options = remote.options;
  nanos time = options.first_info_timeout + remote.tls->options().timeout;
  if (remote.proxy) {
    if (remote.proxy_tls) plan_tls(remote.proxy_tls, {host_of(remote.proxy->address)});
    plan_limit(options.proxy.timeout);
    const char* const doing = "Error connecting through the proxy";
    plan_text(doing,
              websocket::tunnel_request(url.address, options.proxy.user, options.proxy.pass));
    plan_answer(doing, end_of_head, websocket::judge_tunnel_answer);
    time +=
        options.proxy.timeout + (remote.proxy_tls ? remote.proxy_tls->options().timeout : nanos{});
  }
  const bool tls_first = remote.tls->options().order != config::handshake_order::after_info;
  if (remote.needs_tls && (tls_first || url.is_websocket())) plan_tls(remote.tls, names);
  plan_limit(options.first_info_timeout);
  if (url.is_websocket()) plan_upgrade(options, url, max_payload);
  else if (!tls_first) plan_info(remote, names);
  return time;
}

void leaf_opening::plan_greeting(const tls_context_ptr& tls, const std::string& greeting,
                                 bool tls_first) {
  if (tls && tls_first) plan_tls(tls, {});
  plan_text("Error sending INFO", greeting);
  if (tls && !tls_first) plan_tls(tls, {});
}

nanos leaf_opening::plan_accepted(const tls_context_ptr& tls, const std::string& greeting) {
  const config::tls_options usual;
  const config::tls_options& options = tls ? tls->options() : usual;
  if (options.order != config::handshake_order::first_within_delay) {
    plan_greeting(tls, greeting, options.order == config::handshake_order::first);
    return options.timeout;
  }
  waits_for_tls_ = true;
  steps_.emplace_back([this, tls, greeting] {
    unsigned char byte = 0;
    const io_result seen = top_->peek(byte);
    if (seen.status == io_status::would_block && waits_for_tls_) return seen;
    waits_for_tls_ = false;
    plan_greeting(tls, greeting, seen.status != io_status::would_block);
    return io_result{};
  });
  return options.first_delay + options.timeout;
}

} // namespace troupe::leaf

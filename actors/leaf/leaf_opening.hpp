// The stages of a leaf connection, put up in the order that its kind wants.
//
//   dialed:    [TLS to the proxy] [CONNECT]  then  INFO [TLS]  or  TLS  or  [TLS] WebSocket upgrade
//   accepted:  INFO [TLS]  or  TLS INFO  or  whichever fits the peer's silence
//
// `handshake` runs the steps; afterwards the topmost stage is the transport. On its link's reactor.
#pragma once

#include <functional>
#include <list>
#include <memory>
#include <string>
#include <vector>

#include "actors/leaf/leaf_rules.hpp"
#include "actors/reactor/transport.hpp"

namespace troupe::leaf {

class leaf_opening final : public transport {
public:
  explicit leaf_opening(std::unique_ptr<transport> socket) : top_(std::move(socket)) {}

  /// Both return the time that the steps may take together. `names`: as for
  /// `make_tls_client_transport`.
  nanos plan_dialed(const remote_rules& remote, const leaf_url& url,
                    const std::vector<std::string>& names, int64_t max_payload);
  nanos plan_accepted(const tls_context_ptr& tls, const std::string& greeting);
  /// The delay of `handshake_first` is over. True: the peer has been silent, and `handshake` goes
  /// on with INFO.
  bool stop_waiting_for_tls() { return std::exchange(waits_for_tls_, false); }
  /// When the step under way has had its time. Each kind of silence has a limit of its own.
  nanos deadline() const { return steps_.empty() ? nanos::max() : step_ends_; }
  /// After the handshake: the topmost stage, which takes this one's place.
  std::unique_ptr<transport> finish() { return std::move(top_); }
  /// The step under way, for the log.
  const char* doing() const { return doing_; }
  bool is_in_tls() const { return is_in_tls_; }

  io_result handshake() override;
  handshake_step take_step() override { return top_->take_step(); }
  peer_verdict_ptr take_peer_verdict() override { return std::exchange(verdict_, nullptr); }
  std::string failure() const override { return failure_.empty() ? top_->failure() : failure_; }
  uint32_t wants() const override;
  bool has_input() const override { return top_->has_input(); }
  io_result read(const iovec* iov, int count) override { return top_->read(iov, count); }
  io_result write(const iovec* iov, int count) override { return top_->write(iov, count); }
  const tls_session* tls() const override { return top_->tls(); }
  websocket_stage* websocket() override { return top_->websocket(); }
  void close() override { top_->close(); }
  int fd() const override { return top_->fd(); }

private:
  /// The steps up to the next limit may take so long together.
  void plan_limit(nanos time);
  void plan_text(const char* doing, std::string text);
  /// `judge` gets the input up to and with `end`; the rest is read again by the next stage.
  void plan_answer(const char* doing, std::string_view end,
                   std::function<result<void>(const std::string&)> judge);
  /// Without `names` as the side that accepts.
  void plan_tls(const tls_context_ptr& tls, const std::vector<std::string>& names);
  void plan_upgrade(const config::leaf_remote_options& remote, const leaf_url& url,
                    int64_t max_payload);
  void plan_info(const remote_rules& remote, const std::vector<std::string>& names);
  void plan_greeting(const tls_context_ptr& tls, const std::string& greeting, bool tls_first);
  io_result fail(std::string why);

  std::unique_ptr<transport> top_;
  std::list<std::function<io_result()>> steps_; // the last one may add more
  std::string failure_;
  peer_verdict_ptr verdict_;
  const char* doing_ = "Error sending INFO";
  nanos step_ends_ = nanos::max();
  bool waits_for_tls_ = false, writing_ = false, is_in_tls_ = false;
};

} // namespace troupe::leaf

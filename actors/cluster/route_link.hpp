// One connection of a cluster: joins a `link_socket` to its `route_core`.
#pragma once

#include <optional>
#include <string>

#include "actors/cluster/route_core.hpp"
#include "actors/cluster/route_permissions.hpp"
#include "actors/links/link_socket.hpp"

namespace troupe::cluster {

class route_link;

/// What a link tells of. Calls come from its reactor, never in the middle of an operation.
class link_owner {
public:
  /// A step of a TLS handshake is due: runs it on another thread, then calls `step_done`.
  virtual void run_elsewhere(route_link& link, std::function<void()> step) = 0;
  /// The two sides can speak: the link is to greet.
  virtual void on_open(route_link& link) = 0;
  /// After `pending`, `route_link::authorized` has to follow.
  virtual login_verdict authorize(route_link& link, const peer_connect& who) = 0;
  virtual void on_connect(route_link& link, const peer_connect& who) = 0;
  virtual void on_introduction(route_link& link, const peer_info& who) = 0;
  virtual void on_news(route_link& link, const peer_info& info) = 0;
  virtual void on_pong(route_link& link) = 0;
  /// `text` goes to the log too.
  virtual void on_error(route_link& link, std::string_view text) = 0;
  virtual void on_end(route_link& link, closed_reason why) = 0;

protected:
  ~link_owner() = default;
};

class route_link final : public links::link_socket, private route_port {
public:
  /// `socket`: connected. `host`: its other end.
  route_link(link_owner& owner, links::link_directory& directory, link_id id,
             std::unique_ptr<transport> socket, std::string host, const route_settings& settings)
      : link_socket(directory, std::move(socket), std::move(host), settings), owner_(owner),
        id_(id), core_(*this, settings) {}

  void authorized(bool accepted);
  /// The connection is a route; it reads on from the end of the turn.
  void admit(const route_slot& slot, const peer_info& self, links::link_role role);
  /// These subjects pass from now on.
  void apply(const route_permissions_ptr& rules);
  void end(closed_reason why, std::string_view err) { core_.end(why, err); }
  void log_error(std::string_view text) override;

  route_core& core() { return core_; }
  const route_core& core() const { return core_; }
  link_id id() const { return id_; }

private:
  // server_link
  bool may_announce(std::string_view filter, std::string_view) const override {
    return rules_->imports(filter);
  }
  bool may_send(std::string_view, std::string_view subject, std::string_view) override {
    return rules_->exports_message(subject);
  }
  bool may_trace_to(std::string_view subject) override { return rules_->imports(subject); }

  // link_socket
  void on_open() override { owner_.on_open(*this); }
  void on_stage_failure(const std::string& why) override {
    log_error("TLS route handshake error: " + why);
  }
  void run_elsewhere(std::function<void()> step) override {
    owner_.run_elsewhere(*this, std::move(step));
  }
  size_t on_bytes(std::string_view in) override { return core_.on_bytes(in, home_.now()); }
  size_t needed() const override { return core_.needed(); }
  bool is_waiting() const override { return core_.is_waiting(); }
  void after_input() override;
  nanos deadline() const override { return resumes_ ? home_.now() : core_.deadline(); }
  void on_deadline(nanos now) override;
  void on_slow_consumer() override { directory_.context().counters->slow_consumers.routes.add(1); }
  void on_end(closed_reason why) override { owner_.on_end(*this, why); }

  // route_port
  void send(std::string_view bytes) override { link_socket::send(bytes); }
  void close(closed_reason reason) override { link_socket::close(reason); }
  void compress(compression_mode how) override { link_socket::compress(how); }
  login_verdict authorize(const peer_connect& who) override { return owner_.authorize(*this, who); }
  void connected(const peer_connect& who) override { owner_.on_connect(*this, who); }
  void introduce(const peer_info& who) override { introduced_ = who; }
  void news(const peer_info& info) override { owner_.on_news(*this, info); }
  void answered() override { owner_.on_pong(*this); }
  void change_interest(const peer_op& change) override;
  void deliver(const peer_op& message) override {
    if (note_message(message)) directory_.on_message(*this, message);
  }
  uint64_t random(uint64_t bound) override { return random_below(bound); }

  link_owner& owner_;
  const link_id id_;
  route_core core_;
  route_permissions_ptr rules_;
  std::optional<peer_info> introduced_;
  bool resumes_ = false; // by the timer: an admission comes in the middle of the topology's work
};

} // namespace troupe::cluster

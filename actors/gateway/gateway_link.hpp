// One gateway connection: joins a `link_socket` to its `gateway_core` and to the `mesh_core`.
#pragma once

#include <map>
#include <memory>
#include <optional>
#include <string>

#include "actors/gateway/gateway_core.hpp"
#include "actors/gateway/mesh_core.hpp"
#include "actors/links/link_socket.hpp"

namespace troupe::gateway {

class gateway_link;

/// Calls come from the links' reactor.
class gateway_owner {
public:
  /// Runs a step of a TLS handshake on another thread, then calls `step_done`.
  virtual void run_elsewhere(link_id link, std::function<void()> step) = 0;
  /// After `pending`, `gateway_link::authorized` has to follow.
  virtual login_verdict authorize(const gateway_link& link, const peer_connect& who) = 0;
  virtual mesh_core& mesh() = 0;
  /// The deadline of the mesh may have changed.
  virtual void arm() = 0;
  virtual void on_end(link_id link) = 0;

protected:
  ~gateway_owner() = default;
};

struct gateway_link_parts {
  link_id id{};
  std::unique_ptr<transport> socket;
  std::string host;
  std::shared_ptr<const links::link_settings> settings;
  std::optional<dial_target> target; // none: inbound
};

class gateway_link final : public links::link_socket, private gateway_port {
public:
  gateway_link(gateway_owner& owner, links::link_directory& directory, gateway_link_parts parts);

  void authorized(bool accepted);
  /// Completes the handshake, and enters the link in the directory.
  void admit();
  void log_error(std::string_view text) override;

  gateway_core& core() { return core_; }
  const gateway_core& core() const { return core_; }
  link_id id() const { return id_; }

private:
  // server_link
  void send(std::string_view bytes) override { core_.send_line(bytes); }
  nanos round_trip() const override;
  bool may_send(std::string_view account, std::string_view subject,
                std::string_view queue) override;

  // link_socket
  void on_open() override { core_.start(owner_.mesh().self(), home_.now()); }
  void on_stage_failure(const std::string& why) override;
  void run_elsewhere(std::function<void()> step) override;
  void on_slow_consumer() override;
  void on_end(closed_reason why) override;
  size_t on_bytes(std::string_view in) override { return core_.on_bytes(in, home_.now()); }
  size_t needed() const override { return core_.needed(); }
  bool is_waiting() const override { return core_.is_waiting(); }
  nanos deadline() const override { return core_.deadline(); }
  void on_deadline(nanos now) override { core_.on_deadline(now); }

  // gateway_port
  void write(std::string_view bytes) override { link_socket::send(bytes); }
  void close(closed_reason reason) override { link_socket::close(reason); }
  login_verdict authorize(const peer_connect& who) override { return owner_.authorize(*this, who); }
  bool accepts_cluster(const std::string& name) override { return owner_.mesh().accepts(name); }
  void on_introduction(const peer_info& who) override;
  void on_news(const peer_info& info) override;
  void on_pong() override { owner_.mesh().on_pong(id_); }
  void on_interest(const peer_op& change) override;
  void on_message(const peer_op& message) override;

  std::string log_prefix() const;

  gateway_owner& owner_;
  const link_id id_;
  const std::shared_ptr<const links::link_settings> kept_settings_; // across reloads
  gateway_core core_;
  std::string last_error_;
};

using gateway_links = std::map<link_id, std::unique_ptr<gateway_link>>;

} // namespace troupe::gateway

// One leaf connection: handshake, then interest, messages and PINGs within its permissions.
//
// Pure: bytes and time come in, calls on `leaf_port` go out. After port.close() the core does
// nothing more.
//
//   accepting side                         dialing side
//   INFO                          ---->
//                                 <----    INFO             only if both agree on S2,
//   INFO, compressed              ---->                     which begins here
//   port.authorize()              <----    CONNECT
//   admit(): INFO, permissions    ---->    port.welcomed(), then admit()
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "actors/leaf/leaf_permissions.hpp"
#include "actors/links/heartbeat_core.hpp"
#include "protocol/client/encoder.hpp"
#include "protocol/client/error_text.hpp"
#include "protocol/limits.hpp"
#include "protocol/peer/compression.hpp"
#include "protocol/peer/leaf_documents.hpp"
#include "protocol/peer/parser.hpp"

namespace troupe::leaf {

using nanos = std::chrono::nanoseconds;

struct leaf_settings {
  uint32_t max_control_line = default_max_control_line_bytes;
  uint32_t max_connect_line = 0; // 0: as other lines
  nanos first_info_timeout = std::chrono::seconds(1);
  nanos login_timeout = std::chrono::seconds(2);
  nanos ping_interval = std::chrono::minutes(2);
  int64_t ping_max = 2;
  compression_settings compression{.mode = compression_mode::s2_auto};
  std::string min_version;
  bool isolate = false;
  // Of a remote.
  bool hub = false, request_isolation = false;
  bool extends = false; // it asks to join the hub's JetStream cluster
  std::vector<std::string> deny_imports, deny_exports;
};
using leaf_settings_ptr = std::shared_ptr<const leaf_settings>;

/// The other server, as the handshake has shown it.
struct leaf_peer {
  std::string id, name, version, cluster, domain, account;
  bool headers = false, traces = false, is_troupe = false;
  bool is_hub = false;
  bool isolated = false;        // it hears nothing of other leaf nodes
  bool takes_new_terms = false; // it has dialed, and applies the permissions of a later INFO
  bool limits_groups = false;   // it was dialed, and its rules for what it sends name queue groups
  bool extends = false;         // it has asked for one JetStream cluster, or has granted that
};
using leaf_peer_ptr = std::shared_ptr<const leaf_peer>;

struct leaf_refusal {
  closed_reason reason;
  std::string text;
};
/// Whether a peer's CONNECT fits this server. Asked once the login is right, so that strangers
/// learn nothing.
std::optional<leaf_refusal> fault_of(const leaf_peer& peer, std::string_view own_cluster,
                                     const std::string& min_version);

/// The terms on which a connection joins an account.
struct leaf_admission {
  std::string account;
  bool is_system = false;
  std::optional<config::permissions> user; // of an accepted connection
  domain_border border;
};

/// Bounds of the server, the account and the user together; they change while a connection lasts.
struct leaf_bounds {
  int64_t max_payload = default_max_payload_bytes;
  nanos user_expires = nanos::max(), account_expires = nanos::max();
};

class leaf_port {
public:
  virtual void send(std::string_view bytes) = 0;
  /// The PONG may wait until the operations before the PING have taken effect.
  virtual void answer_ping() { send(pong_line); }
  /// Ends the connection once what is queued has been flushed.
  virtual void close(closed_reason reason) = 0;
  /// As `route_port::compress`.
  virtual void compress(compression_mode how) = 0;
  /// This server's INFO for this connection, without the compression.
  virtual leaf_info own_info() = 0;
  /// Adds the local account and the login, with the nonce signed.
  virtual void sign(leaf_connect& login, std::string_view nonce) = 0;
  /// After either of these two, `admit` or `end` has to follow; nothing is read until then.
  virtual void authorize(const leaf_connect& who) = 0;
  virtual void welcomed() = 0;
  /// An INFO of a server that was dialed, for its URLs.
  virtual void news(const leaf_info& info) = 0;
  /// `shared_permissions` are new ones.
  virtual void permissions_changed() {}
  virtual void probe_answered(int32_t /*number*/) {}
  virtual void change_interest(const peer_op& change) = 0;
  virtual void deliver(const peer_op& message) = 0;
  virtual void log_error(std::string_view text) = 0;

protected:
  ~leaf_port() = default;
};

class leaf_core {
public:
  leaf_core(leaf_port& port, leaf_settings_ptr settings, bool dialed);

  /// The first INFO of the accepting side. The caller sends it: TLS may begin before or after it.
  std::string greeting();
  /// A stage below compresses already. Before `greeting` and `begin`.
  void forgo_compression() { compressed_below_ = true; }
  /// The two sides can speak. `round_trip`: a first estimate.
  void begin(nanos round_trip, nanos now);
  /// Ends the connection if the peer has a `fault_of`.
  bool check_peer();
  /// `jitter` delays the first PING.
  void admit(const leaf_admission& terms, nanos jitter, nanos now);
  /// The user of an accepted connection has new permissions, which take nothing away.
  void widen(const std::optional<config::permissions>& user);
  void bound(const leaf_bounds& bounds) { bounds_ = bounds; }
  /// Sends a PING. The port hears of its PONG, unless another probe comes first.
  void probe(int32_t number, nanos now);

  /// As `route_core::on_bytes`.
  size_t on_bytes(std::string_view in, nanos now);
  size_t needed() const { return needed_; }
  bool is_waiting() const { return state_ == state::waiting; }
  bool is_open() const { return state_ == state::open; }

  /// Takes up what a reload has set. Ends the connection if both servers have to agree anew.
  void renew(leaf_settings_ptr settings);
  /// Ends the connection, after `-ERR` unless the text is empty.
  void end(closed_reason why, std::string_view err);
  /// The same, with the text in the log.
  void refuse(closed_reason why, std::string_view text);
  void end_loop(std::string_view account);

  nanos deadline() const;
  void on_deadline(nanos now);
  void on_life_sign() { heartbeat_.on_input(); }

  const leaf_peer& peer() const { return *peer_; }
  /// For the supervisor.
  const leaf_peer_ptr& shared_peer() const { return peer_; }
  /// Empty before the admission.
  const std::string& account() const { return account_; }
  leaf_permissions& permissions() { return *permissions_; }
  const leaf_permissions& permissions() const { return *permissions_; }
  /// For another thread, after the admission.
  std::shared_ptr<const leaf_permissions> shared_permissions() const { return permissions_; }
  nanos round_trip() const { return heartbeat_.round_trip(); }
  compression_mode compression() const { return compression_; }
  /// After the end: how much longer than usual the next dial has to wait.
  nanos penalty() const { return penalty_; }

private:
  enum class state : uint8_t {
    silent,
    expects_connect,
    expects_info,
    expects_welcome,
    waiting,
    open,
    closed
  };

  void handle(const peer_op& op, nanos now);
  bool may_precede_login(std::string_view input) const;
  void on_error(std::string_view text);
  void on_connect(std::string_view json);
  void on_info(std::string_view json, nanos now);
  void on_first_info(const leaf_info& info, nanos now);
  void on_welcome(const leaf_info& info);
  void on_new_terms(const leaf_info& info);
  void apply_denies(leaf_permissions& to, domain_border border) const;
  void send_terms(const std::optional<config::permissions>& user);
  void on_interest(const peer_op& change);
  void on_message(const peer_op& message, nanos now);
  void violated(std::string_view action, std::string_view subject);
  compression_mode wanted_compression() const;
  bool negotiate(std::string_view theirs);
  void adapt_compression();

  leaf_port& port_;
  leaf_settings_ptr settings_;
  links::heartbeat_core heartbeat_;
  std::shared_ptr<leaf_permissions> permissions_ = std::make_shared<leaf_permissions>();
  leaf_peer_ptr peer_ = std::make_shared<leaf_peer>();
  leaf_bounds bounds_;
  std::string account_;
  std::vector<std::string> denied_by_peer_;
  state state_ = state::silent;
  const bool dialed_;
  bool is_of_system_ = false;
  bool negotiated_ = false, compressed_below_ = false;
  bool stream_changed_ = false; // what follows is not for this call of on_bytes
  compression_mode compression_ = compression_mode::not_supported;
  size_t needed_ = 0;
  uint32_t open_pings_ = 0, pongs_to_probe_ = 0;
  int32_t probe_ = 0;
  nanos first_round_trip_{}, penalty_{};
  nanos handshake_ends_ = nanos::max();
};

} // namespace troupe::leaf

// A migration from nats-server, as the manager and the meta actor see it. `../migrate` implements
// it, and the node plugs it in.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "actors/jetstream/meta/api_router.hpp"

namespace troupe::jetstream {

struct restore_job;

struct cluster_member {
  raft::node_id id{};
  std::string name;
  bool is_up = false;
};

/// The API of the streams that nats-server still has. Part of the meta actor.
class unmoved_streams {
public:
  using stream_infos = std::map<std::string, std::string>; // JSON by name; empty: no answer

  virtual ~unmoved_streams() = default;
  virtual bool is_on() const = 0;
  /// For a call that names a stream. Calls `here` if this cluster is to serve it.
  virtual void serve(const routed_ptr& r, const std::function<void()>& here) = 0;
  /// Calls `then` with the streams that match, or answers the request with an error.
  virtual void names(const routed_ptr& r, const std::string& subject,
                     std::function<void(std::vector<std::string>)> then) = 0;
  virtual void infos(const routed_ptr& r, const std::vector<std::string>& names,
                     std::function<void(stream_infos)> then) = 0;
};

/// Thread: any, except where a member names one.
class migration_port {
public:
  virtual ~migration_port() = default;
  virtual bool is_on() const = 0;
  /// The manager's thread, before the gates hear of the accounts.
  virtual void switch_to(bool is_on) = 0;
  /// The manager's thread, at its end. Waits for the command's thread.
  virtual void stop() = 0;
  /// On the gate's reactor. nullptr: the account has no JetStream.
  virtual void guard(api_gate& gate, const std::string& name,
                     const routing::account_ptr& account) const = 0;
  /// A transfer's thread: fills the job's files from nats-server.
  virtual void copy(restore_job& job) const = 0;
  virtual void set_members(std::vector<cluster_member> members) = 0;
  virtual std::unique_ptr<unmoved_streams> connect(const meta_context& context,
                                                   api_router& router) = 0;
};

} // namespace troupe::jetstream

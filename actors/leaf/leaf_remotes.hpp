// The remotes of a server: dials each one when its `remote_core` says so, and follows reloads.
//
// On the links' reactor. Accounts, credentials files, names and connects are waited for elsewhere.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <string>

#include "actors/fetch/wait_pool.hpp"
#include "actors/leaf/leaf_link.hpp"
#include "actors/leaf/remote_core.hpp"
#include "actors/observe/leaf_snapshot.hpp"

namespace troupe::leaf {

/// Has a function called on the links' reactor, unless the leaf actor has ended. Any thread.
using job_poster = std::function<void(std::function<void()>)>;

class leaf_remotes {
public:
  struct remote {
    const remote_rules* rules = nullptr; // within the rules in force
    remote_core dials;
    uint64_t ticket = 0; // of the dial under way
    leaf_link* link = nullptr;
    std::string last_error = {}, server_name = {};
  };
  /// Makes a link of the socket, sets `remote::link` and starts it.
  using link_starter = std::function<void(remote&, std::unique_ptr<transport>, leaf_origin)>;

  /// `threads` outlives the actor.
  leaf_remotes(wait_pool& threads, job_poster post, link_starter start)
      : threads_(threads), post_(std::move(post)), start_(std::move(start)) {}

  /// Adds, updates and removes remotes; the link of a removed one ends.
  void configure(leaf_rules_ptr rules);
  /// No remote is dialed any more.
  void stop() { post_ = nullptr; }
  nanos deadline() const;
  void on_deadline(nanos now);

  void on_news(const leaf_link& link, const leaf_info& info);
  void on_admitted(const leaf_link& link);
  void on_end(const leaf_link& link, closed_reason why);
  /// Adds the history of remotes to their links, and lists those without one.
  void complete(observe::leaf_snapshot& report) const;

private:
  struct dial_job;
  remote* remote_of(const leaf_link& link);
  void dial(const std::string& identity, remote& to);
  void on_dialed(dial_job& job);

  wait_pool& threads_;
  job_poster post_;
  link_starter start_;
  leaf_rules_ptr rules_;
  std::map<std::string, remote> remotes_; // by `config::identity_of`
  uint64_t tickets_ = 0;
};

} // namespace troupe::leaf

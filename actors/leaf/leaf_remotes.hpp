// The remotes of a server: dials each one when its `remote_core` says so, and follows reloads.
//
// On the supervisor's reactor. Accounts, credentials files, names and connects are waited for
// elsewhere.
#pragma once

#include <map>
#include <memory>
#include <string>
#include <vector>

#include "actors/leaf/leaf_member.hpp"
#include "actors/leaf/remote_core.hpp"
#include "actors/observe/leaf_snapshot.hpp"
#include "actors/session/cut_off_accounts.hpp"

namespace troupe::leaf {

/// One dial of a remote. Passes from thread to thread, and ends as a message to the supervisor.
struct remote_dial {
  std::string remote; // its `config::identity_of`
  uint64_t ticket = 0;
  leaf_url url;
  remote_login login;
  links::open_socket opened; // without a socket after a failure
  std::string failure;
};
using remote_dial_ptr = std::shared_ptr<remote_dial>;

class leaf_remotes {
public:
  struct remote {
    const remote_rules* rules = nullptr; // within the rules in force
    remote_core dials;
    uint64_t ticket = 0; // of the dial under way
    link_id link{};      // 0: none
    std::string last_error = {}, server_name = {};
  };

  /// `links` outlive it.
  leaf_remotes(const links::link_environment_ptr& env, leaf_links& links)
      : env_(env), links_(links) {}

  /// Adds, updates and removes remotes; the link of a removed one ends.
  void configure(leaf_rules_ptr rules);
  /// No remote is dialed any more.
  void stop() { is_stopped_ = true; }
  nanos deadline() const;
  cut_off_accounts::schedule cut_off() const;
  /// `supervisor` gets a `remote_dial_ptr` for each dial.
  void on_deadline(const caf::actor& supervisor, nanos now);
  /// The remote whose `link` the caller is to start on the socket; nullptr: none.
  remote* on_dialed(const remote_dial& dial, nanos now);

  void on_urls(const leaf_member& link, const std::vector<std::string>& urls);
  void on_admitted(const leaf_member& link);
  void on_end(const leaf_member& link, closed_reason why, nanos now);
  /// Adds the history of remotes to their links, and lists those without one.
  void complete(observe::leaf_snapshot& report) const;

private:
  remote* remote_of(const leaf_member& link);
  void dial(const caf::actor& supervisor, const std::string& identity, remote& to);

  const links::link_environment_ptr& env_;
  leaf_links& links_;
  leaf_rules_ptr rules_;
  std::map<std::string, remote> remotes_; // by `config::identity_of`
  uint64_t tickets_ = 0;
  bool is_stopped_ = false;
};

} // namespace troupe::leaf

CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::leaf::remote_dial_ptr)

// The subjects that may cross one leaf connection, in each direction.
//
// Three sets of rules apply: the permissions of the user that the connection logged in as, the deny
// lists of the remote, and the subjects that keep JetStream domains apart. Pure.
#pragma once

#include <chrono>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "actors/auth/permission_core.hpp"
#include "protocol/client/connect.hpp"
#include "protocol/subject/account_functions.hpp"

namespace troupe::leaf {

inline constexpr std::string_view loop_subject_prefix = "$LDS.";

/// An allow list and a deny list. A rule may name a queue group: "subject queue".
class subject_gate {
public:
  /// From now on only these subjects pass.
  void allow_only(const std::vector<std::string>& rules);
  void deny(const std::vector<std::string>& rules);

  bool passes(std::string_view subject, std::string_view queue) const {
    return !lists_ || judge(subject, queue);
  }
  /// Whether a subject within `filter` may pass for some subscriber.
  bool passes_some(std::string_view filter) const { return !lists_ || judge_some(filter); }
  bool has_rules() const { return lists_ != nullptr; }

private:
  struct lists {
    std::optional<filter_set> allowed;
    std::vector<std::string> allowed_subjects;
    filter_set denied;
  };
  bool judge(std::string_view subject, std::string_view queue) const;
  bool judge_some(std::string_view filter) const;

  std::unique_ptr<lists> lists_; // nullptr: everything passes
};

/// How much of JetStream stays on its own side of a connection.
struct domain_border {
  bool api = false;        // $JS.API.>, $KV.>, $OBJ.>, and the MQTT store without a domain
  bool cluster = false;    // $JSC.> and $NRG.>
  std::string own_api;     // "$JS.<domain>.API.": never sent; empty: none
  std::string own_store{}; // "$MQTT.store.<domain>.": likewise
  bool replicates = false; // both sides are one JetStream cluster: private subjects pass

  bool operator==(const domain_border&) const = default;
};

/// `violation`: the peer knew that it must not send this.
enum class passage : uint8_t { allowed, dropped, violation };

/// Whether `now` allows all that `before` does; in doubt it says no. Nothing allows everything.
bool takes_nothing_away(const std::optional<config::permissions>& before,
                        const std::optional<config::permissions>& now);

bool names_a_group(const std::vector<std::string>& allow, const std::vector<std::string>& deny);

class leaf_permissions {
public:
  using nanos = std::chrono::nanoseconds;

  /// The peer has logged in here as a user with these permissions. It may still answer the
  /// requests that it got under `earlier`, whose `allow_responses` must be the same or none.
  void restrict_peer(const config::permissions& user, const leaf_permissions* earlier = nullptr);
  /// This server has logged in at the peer, whose INFO has these.
  void restrict_self(const std::optional<subject_permission>& imports,
                     const std::optional<subject_permission>& exports);
  /// `names` are put in for the functions of accounts in the subjects.
  void deny_inbound(const std::vector<std::string>& subjects, const account_names& names);
  void deny_outbound(const std::vector<std::string>& subjects, const account_names& names);
  void set_border(domain_border border) { border_ = std::move(border); }
  const domain_border& border() const { return border_; }

  /// Whether the peer is to hear of interest here.
  bool may_announce(std::string_view filter) const;
  bool may_send(std::string_view subject, std::string_view queue) const;
  /// A message with this reply subject was sent: `allow_responses` lets the peer answer it.
  void on_request(std::string_view reply, nanos now) {
    if (responses_ && !reply.empty()) responses_->on_delivered(reply, now);
  }

  bool allows_responses() const { return responses_ != nullptr; }
  bool has_rules() const {
    return user_in_.has_rules() || user_out_.has_rules() || in_.has_rules() || out_.has_rules();
  }

  passage judge_interest(std::string_view filter) const;
  /// Uses up a response if the message is allowed as one.
  passage judge_message(std::string_view subject, nanos now);
  /// Without the exceptions for replies: for the destination of a trace.
  bool may_receive(std::string_view subject) const;

private:
  bool stops_at_border(std::string_view subject) const;

  subject_gate user_in_, user_out_, in_, out_;
  std::shared_ptr<permission_state> responses_;
  domain_border border_;
};

} // namespace troupe::leaf

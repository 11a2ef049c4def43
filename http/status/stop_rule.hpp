// The rule of "May I stop this node?": what the stop of one server does to each group that has a
// replica on it. `deploy/lib/faults/quorum.py` has the rule for servers without /stopz.
//
// Pure. Linear in the number of groups, apart from one sort of the objections.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

namespace troupe::http {

/// A group as its leader reports it.
struct led_group {
  std::vector<std::string> voters{}, learners{}; // server names; the leader is among the voters
  /// The voters that are up, not in doubt, without a hole, and near the leader's commit.
  std::vector<std::string> current{};
  bool is_changing = false; // a replica is joining or leaving

  bool has_member(const std::string& server) const;
};

/// A stream with a replica on the server, or the meta group.
struct hosted_group {
  std::string account{}, stream{}; // both empty for the meta group
  bool is_in_memory = false;
  std::optional<led_group> report{}; // nothing: no leader has reported
  bool is_pair = false;              // the catalog names two servers
};

struct stop_evidence {
  std::string server{}; // the one that is to stop
  std::vector<hosted_group> groups{};
  /// The servers that do not count although a leader may still call them current, with the reasons.
  std::map<std::string, std::string> ailing{};
  /// The server is in no JetStream cluster, so each of its stops takes all its streams offline.
  bool is_single = false;
  /// JetStream is enabled but does not run yet, so the groups are unknown.
  bool is_starting = false;
  /// Its peers count it as down already, so its pairs have no leader for that reason.
  bool is_unfit = false;
};

/// The worst comes first.
enum class stop_effect : std::uint8_t { lost, no_quorum, offline };
inline constexpr stop_effect all_stop_effects[] = {stop_effect::lost, stop_effect::no_quorum,
                                                   stop_effect::offline};
/// Returns the effect's word in the page and in its parameter `accept`.
std::string_view name_of_effect(stop_effect effect);

/// The order is that of the page's list.
enum class stop_verdict : std::uint8_t {
  no,   // the stop has an effect that it always has, and the caller has not accepted that
  wait, // not now: a replica is down or behind, or the state of a group is unknown
  yes
};
std::string_view name_of_verdict(stop_verdict verdict);

/// The effect of the stop on one group.
struct stop_objection {
  std::string account, stream;
  stop_effect effect = stop_effect::no_quorum;
  stop_verdict verdict = stop_verdict::wait; // `yes`: the effect is accepted
  std::string reason;                        // a clause that begins with the group's name
};

struct stop_judgement {
  stop_verdict verdict = stop_verdict::yes; // the first one among the objections
  std::vector<stop_objection> objections;   // by verdict, then by effect
};

/// Judges the stop. `accepted` covers only the effects that a group has at every stop, never those
/// that waiting may avoid.
stop_judgement judge_stop(const stop_evidence& evidence, const std::set<stop_effect>& accepted);

} // namespace troupe::http

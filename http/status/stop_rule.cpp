#include "http/status/stop_rule.hpp"

#include <algorithm>
#include <cstddef>
#include <format>
#include <utility>

namespace troupe::http {
namespace {

bool names_server(const std::vector<std::string>& servers, const std::string& server) {
  return std::ranges::find(servers, server) != servers.end();
}

/// The voters that remain without the stopping server.
struct remaining_voters {
  std::size_t current = 0;
  std::string absent; // "n2: down or behind, n3: ..."
};

remaining_voters count_remaining_voters(const led_group& group, const stop_evidence& evidence) {
  remaining_voters out;
  for (const std::string& voter : group.voters) {
    if (voter == evidence.server) continue;
    const auto ailing = evidence.ailing.find(voter);
    const bool is_current = names_server(group.current, voter);
    if (is_current && ailing == evidence.ailing.end()) {
      ++out.current;
      continue;
    }
    if (!out.absent.empty()) out.absent += ", ";
    out.absent += voter + ": " + (is_current ? ailing->second : std::string("down or behind"));
  }
  return out;
}

std::optional<stop_objection> object_to_stop(const hosted_group& group,
                                             const stop_evidence& evidence) {
  const auto objection = [&group](stop_effect effect, stop_verdict verdict,
                                  const std::string& text) {
    const std::string name = group.stream.empty()
                                 ? std::string("the meta group")
                                 : "the stream " + group.account + " > " + group.stream;
    return stop_objection{group.account, group.stream, effect, verdict, name + " " + text};
  };
  // Without a current copy elsewhere, this server may have the only whole one.
  const stop_effect at_worst = group.is_in_memory ? stop_effect::lost : stop_effect::no_quorum;
  if (!group.report && evidence.is_unfit && group.is_pair && !group.is_in_memory)
    return objection(at_worst, stop_verdict::no, "has no leader while this server is unfit");
  if (!group.report)
    return objection(at_worst, stop_verdict::wait, "has no leader, or its leader does not answer");
  const led_group& led = *group.report;
  if (!names_server(led.voters, evidence.server) && !led.is_changing) return std::nullopt;
  const remaining_voters others = count_remaining_voters(led, evidence);
  const stop_effect effect = others.current == 0 ? at_worst : stop_effect::no_quorum;
  // The next membership may need this server although the present one does not.
  if (led.is_changing) return objection(effect, stop_verdict::wait, "is changing its servers");
  if (led.voters.size() == 1)
    return group.is_in_memory
               ? objection(stop_effect::lost, stop_verdict::no, "has its only replica in memory")
               : objection(stop_effect::offline, stop_verdict::no, "has only one replica");
  const std::size_t majority = led.voters.size() / 2 + 1;
  if (others.current >= majority) return std::nullopt;
  std::string text = std::format("needs {} of its {} servers and would have {}", majority,
                                 led.voters.size(), others.current);
  if (others.absent.empty()) return objection(effect, stop_verdict::no, text);
  text += " (" + others.absent + ")";
  if (effect == stop_effect::lost) text += ", and no other copy in memory is known to be whole";
  return objection(effect, stop_verdict::wait, text);
}

} // namespace

bool led_group::has_member(const std::string& server) const {
  return names_server(voters, server) || names_server(learners, server);
}

std::string_view name_of_effect(stop_effect effect) {
  if (effect == stop_effect::lost) return "lost";
  return effect == stop_effect::no_quorum ? "no_quorum" : "offline";
}

std::string_view name_of_verdict(stop_verdict verdict) {
  if (verdict == stop_verdict::no) return "no";
  return verdict == stop_verdict::wait ? "wait" : "yes";
}

stop_judgement judge_stop(const stop_evidence& evidence, const std::set<stop_effect>& accepted) {
  stop_judgement out;
  if (evidence.is_starting)
    out.objections.push_back(
        {"", "", stop_effect::no_quorum, stop_verdict::wait, "JetStream has not started yet"});
  for (const hosted_group& group : evidence.groups) {
    std::optional<stop_objection> found = object_to_stop(group, evidence);
    if (!found) continue;
    const bool is_accepted = accepted.contains(found->effect)
                             || (evidence.is_single && found->effect == stop_effect::offline);
    if (found->verdict == stop_verdict::no && is_accepted) found->verdict = stop_verdict::yes;
    out.objections.push_back(std::move(*found));
  }
  std::stable_sort(out.objections.begin(), out.objections.end(),
                   [](const stop_objection& a, const stop_objection& b) {
                     return a.verdict != b.verdict ? a.verdict < b.verdict : a.effect < b.effect;
                   });
  if (!out.objections.empty()) out.verdict = out.objections.front().verdict;
  return out;
}

} // namespace troupe::http

#include "http/endpoints/stopz.hpp"

#include <algorithm>
#include <iterator>
#include <span>
#include <string_view>
#include <utility>

#include "http/render.hpp"
#include "protocol/text_list.hpp"

namespace troupe::http {
namespace {

void write_stop_objection(json_writer& w, const stop_objection& objection) {
  w.begin_object();
  w.member_if("account", objection.account);
  w.member_if("stream", objection.stream);
  w.member("effect", name_of_effect(objection.effect));
  w.member("verdict", name_of_verdict(objection.verdict));
  w.member("reason", objection.reason);
  w.end_object();
}

} // namespace

result<stopz_options> parse_stopz(const query& params) {
  stopz_options out;
  for (std::string_view rest = params.get("accept"); !rest.empty();) {
    const std::string_view word = take_field(rest, ',');
    const stop_effect* const effect = std::ranges::find(all_stop_effects, word, name_of_effect);
    if (effect == std::end(all_stop_effects))
      return error{errc::malformed, "accept takes a list of offline, no_quorum and lost"};
    out.accepted.insert(*effect);
  }
  return out;
}

stopz_page render_stopz(const stopz_options& options, const stop_evidence& evidence) {
  const stop_judgement judged = judge_stop(evidence, options.accepted);
  const std::span<const stop_objection> all(judged.objections);
  const bool may_stop = judged.verdict == stop_verdict::yes;
  std::string body = document([&](json_writer& w) {
    w.member("server_name", evidence.server);
    w.member("verdict", name_of_verdict(judged.verdict));
    w.member("total", all.size());
    w.key("effects");
    w.begin_object();
    for (const stop_effect effect : all_stop_effects)
      w.member(name_of_effect(effect), std::ranges::count(all, effect, &stop_objection::effect));
    w.end_object();
    w.key("groups");
    w.begin_array();
    for (const stop_objection& one : all.first(std::min(all.size(), max_listed_objections)))
      write_stop_objection(w, one);
    w.end_array();
  });
  return {std::move(body), may_stop};
}

} // namespace troupe::http

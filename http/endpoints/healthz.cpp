#include "http/endpoints/healthz.hpp"

#include <set>

#include "protocol/auth/operator_validity.hpp"
#include "protocol/client/go_quote.hpp"
#include "protocol/json/writer.hpp"
#include "protocol/service_url.hpp"

namespace troupe::http {

namespace {

void add_connection_faults(observe::health_snapshot& health, const health_request& request,
                           const std::set<std::string>& faults) {
  if (faults.empty()) return;
  health.status = request.details ? "error" : "unavailable";
  health.status_code = 503;
  if (!request.details) health.error = *faults.begin();
  else
    for (const std::string& text : faults) health.errors.push_back({"CONNECTION", "", "", "", text});
}

} // namespace

std::optional<observe::health_snapshot> check_healthz(const health_request& request) {
  std::string text;
  if (request.account.empty() && !request.stream.empty())
    text = "\"account\" must not be empty when checking stream health";
  else if (request.stream.empty() && !request.consumer.empty())
    text = "\"stream\" must not be empty when checking consumer health";
  else return std::nullopt;
  observe::health_snapshot out;
  out.status = "error";
  out.status_code = 400;
  if (request.details) out.errors.push_back({"BAD_REQUEST", "", "", "", text});
  else out.error = text;
  return out;
}

void add_leaf_health(observe::health_snapshot& health, const health_request& request,
                     const result<observe::node_snapshot>& node, const result<observe::leaf_snapshot>& leafs) {
  std::set<std::string> faults;
  if (!node || !leafs) {
    faults.insert((node ? leafs.error() : node.error()).context);
  } else {
    for (const observe::leaf_link_snapshot& missing : leafs->missing) {
      const auto& remotes = node->options->leafnodes.remotes;
      if (missing.remote_index >= remotes.size()) continue; // a reload has just removed it
      std::string urls;
      for (const std::string& url : remotes[missing.remote_index].urls)
        urls += (urls.empty() ? "" : " ") + go_quote(shown_url(url, config::default_leaf_port));
      faults.insert("leafnode remote for account " + go_quote(missing.account) + " (urls=[" + urls
                    + "]) is not connected");
    }
  }
  add_connection_faults(health, request, faults);
}

void add_operator_health(observe::health_snapshot& health, const health_request& request,
                         const std::vector<operator_claims>& operators, observe::wall_time now) {
  const int64_t now_s = std::chrono::floor<std::chrono::seconds>(now).time_since_epoch().count();
  std::set<std::string> faults;
  for (const operator_claims& one : operators) faults.insert(operator_time_fault(one.data, now_s));
  if (!faults.contains("")) add_connection_faults(health, request, faults);
}

std::string render_healthz(const observe::health_snapshot& health, bool with_code) {
  std::string out;
  json_writer w(out);
  w.begin_object();
  w.member("status", health.status);
  if (with_code) w.member_if("status_code", health.status_code);
  w.member_if("error", health.error);
  if (!health.errors.empty()) {
    w.key("errors");
    w.begin_array();
    for (auto& e : health.errors) {
      w.begin_object();
      w.member("type", e.type);
      w.member_if("account", e.account);
      w.member_if("stream", e.stream);
      w.member_if("consumer", e.consumer);
      w.member_if("error", e.error);
      w.end_object();
    }
    w.end_array();
  }
  w.end_object();
  return out;
}

} // namespace troupe::http

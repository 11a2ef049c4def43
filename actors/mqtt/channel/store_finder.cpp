#include "actors/mqtt/channel/store_finder.hpp"

#include <algorithm>
#include <utility>

#include "protocol/jetstream/stream_rules.hpp"
#include "protocol/json/writer.hpp"
#include "protocol/line_word.hpp"
#include "protocol/mqtt/store_subjects.hpp"

namespace troupe::mqtt {

namespace {

std::string creation_request(std::string_view stream, int64_t replicas) {
  const bool is_store = stream == session_stream;
  std::string json;
  json_writer w(json);
  w.begin_object();
  w.member("name", stream);
  w.member("subjects", std::vector{is_store ? std::string(session_stream_subject)
                                            : std::string(retained_prefix) + '>'});
  w.member("storage", "file");
  w.member("num_replicas", replicas);
  if (is_store) {
    w.member("description", "MQTT sessions and their messages");
    // A server that cannot run the store refuses this pair; one that can drops the second.
    w.member("deny_purge", true);
    w.member("allow_rollup_hdrs", true);
  } else {
    w.member("max_msgs_per_subject", 1);
  }
  w.end_object();
  return json;
}

} // namespace

void store_finder::search(nanos pause) {
  if (is_searching_ || (verdict_ != store_verdict::open && port_.now() - ended_at_ < pause)) return;
  is_searching_ = true;
  failures_ = 0;
  if (verdict_ == store_verdict::open) domain_ = port_.terms().domain;
  ask_account();
}

void store_finder::advance(nanos now) {
  if (again_at_ > now) return;
  again_at_ = nanos::max();
  ask_account();
}

void store_finder::ask_account() {
  const channel_terms& terms = port_.terms();
  if (terms.outlook == store_outlook::none) return decide(store_verdict::none, terms.why_none);
  // A subscriber to all subjects looks like a server that does not answer.
  constexpr nanos short_patience = std::chrono::milliseconds(750);
  api_.call(
      account_info_query(), [this](const api_response& answer) { on_account(answer); },
      terms.outlook == store_outlook::possible ? short_patience : api_calls::usual_patience);
}

void store_finder::on_account(const api_response& answer) {

  if (answer.is(api_errc::not_enabled_for_account) || answer.is(api_errc::not_enabled))
    return decide(store_verdict::none, "the account has no JetStream: enable it there");
  if (!answer.exists() && verdict_ != store_verdict::found
      && port_.terms().outlook != store_outlook::expected)
    return decide(store_verdict::none, port_.terms().why_none);
  if (!answer.is_ok()) return try_again(answer.why());
  const std::string_view domain = answer["domain"].text();
  // Another domain behind a gateway answers too.
  const channel_terms& terms = port_.terms();
  if (terms.outlook == store_outlook::expected && !terms.domain.empty() && domain != terms.domain)
    return try_again("JetStream of another domain answers");
  if (!domain.empty() && !(is_asset_name(domain) && is_line_word(domain)))
    return decide(store_verdict::none, "JetStream names a domain that is not valid");
  domain_ = domain;
  api_.call(stream_names_query(0, "$MQTT.>"),
            [this](const api_response& names) { on_names(names); });
}

void store_finder::on_names(const api_response& answer) {
  if (!answer.is_ok()) return try_again(answer.why());
  streams_.clear();
  for (const json_value name : answer["streams"].items())
    if (name.text().starts_with("$MQTT_")) streams_.emplace(name.text());
  replicas_ = port_.terms().replicas;
  create_missing();
}

void store_finder::create_missing() {
  for (const std::string_view stream : {session_stream, retained_stream})
    if (!streams_.contains(stream))
      return api_.call(stream_create_query(stream, creation_request(stream, replicas_)),
                       [this, stream](const api_response& answer) { on_created(stream, answer); });
  if (!has_go_messages()) {
    has_go_consumers_ = false;
    return decide(store_verdict::found, {});
  }
  api_.call(stream_info_query(go_message_stream), [this](const api_response& answer) {
    if (answer.is_transient()) return try_again(answer.why());
    has_go_consumers_ = answer["state"]["consumer_count"].number() > 0;
    decide(store_verdict::found, {});
  });
}

void store_finder::on_created(std::string_view stream, const api_response& answer) {
  constexpr unsigned most_waits_for_peers = 6;
  const channel_terms& terms = port_.terms();
  if (answer.is_ok() && replicas_ < terms.replicas && answer["cluster"]["replicas"].exists())
    port_.log_info("the stream " + std::string(stream) + " has only " + std::to_string(replicas_)
                   + " replicas: `nats stream edit --replicas` adds more");
  if (answer.is_ok() || answer.is(api_errc::stream_name_exist)) {
    streams_.emplace(stream);
    return create_missing();
  }
  if (answer.is_transient()
      || (answer.is(api_errc::cluster_no_peers) && terms.awaits_peers
          && failures_ < most_waits_for_peers))
    return try_again(answer.why());
  if (answer.lacks_session_stream())
    return decide(store_verdict::none, "JetStream runs on nats-server: move it to Troupe");
  if (!terms.may_have_fewer || replicas_ <= 1)
    return decide(store_verdict::none,
                  "the stream " + std::string(stream) + " cannot be created: " + answer.why());
  --replicas_;
  create_missing();
}

void store_finder::try_again(std::string why) {
  why_ = std::move(why);
  again_at_ = port_.now() + std::chrono::milliseconds(50 << std::min(failures_++, 4U));
}

void store_finder::decide(store_verdict verdict, std::string why) {
  verdict_ = verdict;
  why_ = std::move(why);
  is_searching_ = false;
  ended_at_ = port_.now();
  if (verdict == store_verdict::found) return;
  stale_after_ =
      std::clamp<nanos>(2 * stale_after_, std::chrono::milliseconds(250), std::chrono::seconds(60));
  streams_.clear();
  has_go_consumers_ = false;
}

} // namespace troupe::mqtt

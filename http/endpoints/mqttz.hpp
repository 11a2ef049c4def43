// /mqttz: the MQTT sessions of each account, the largest backlog first. Their store answers from
// whichever server leads it.
#pragma once

#include <string>
#include <vector>

#include "actors/observe/mqtt_snapshot.hpp"
#include "http/open_metrics.hpp"
#include "http/query.hpp"

namespace troupe::http {

result<observe::mqtt_query> parse_mqttz(const query& params);
std::string render_mqttz(const std::vector<observe::mqtt_account>& accounts);
/// A store's figures stand on the server that leads it, so that a sum over servers is right.
void write_mqtt_metrics(metrics_writer& w, const std::vector<observe::mqtt_account>& accounts);

} // namespace troupe::http

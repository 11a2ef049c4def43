// /historyz: the last hour of the node. /consumerz: one consumer, with its oldest message and the
// last hour of its backlog. Pure, but for the read of that message.
#pragma once

#include <deque>
#include <string>

#include "http/query.hpp"
#include "http/status/figure_history.hpp"
#include "http/status/stream_history.hpp"

namespace troupe::http {

std::string render_historyz(const std::deque<node_sample>& samples);

/// These three write members, without braces.
void write_job_figures(json_writer& w, const observe::stream_snapshot& stream,
                       const consumer_info& consumer);
void write_consumer_page(json_writer& w, const observe::stream_snapshot& stream,
                         const consumer_info& consumer, const std::deque<backlog_sample>& history);
void write_stream_page(json_writer& w, const observe::stream_snapshot& stream,
                       const std::deque<stream_sample>& history);

struct consumerz_options {
  figure_history::consumer_name name;
};

/// An error is the text of a 400.
result<consumerz_options> parse_consumerz(const query& params);
/// `all` may be nullptr. Error: `not_found`.
result<std::string> render_consumerz(const consumerz_options& options,
                                     const observe::jetstream_snapshot* all,
                                     const std::deque<backlog_sample>& history);

} // namespace troupe::http

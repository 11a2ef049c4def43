#include "protocol/jetstream/line_rules.hpp"

#include <string>

#include "protocol/jetstream/refusal.hpp"
#include "protocol/jetstream/stream_rules.hpp"
#include "protocol/json/syntax.hpp"
#include "protocol/line_word.hpp"
#include "protocol/subject/subject.hpp"
#include "protocol/subject/transform.hpp"

namespace troupe {
namespace {

bool fits_line(std::string_view text) {
  return text.size() <= max_configured_subject_bytes && is_line_word(text);
}

refusal unfit_field(std::string_view field, std::string_view text) {
  return invalid_config(std::string(field) + " " + quoted_excerpt(text)
                        + (is_line_word(text) ? " is too long" : " has a blank or a line end"));
}

bool is_origin_name(std::string_view name) {
  return is_asset_name(name) && name.size() <= max_asset_name_bytes;
}

refusal check_origin_filter(const std::string& filter, bool is_mirror) {
  if (filter.empty() || (is_valid_subject(filter) && fits_line(filter))) return std::nullopt;
  if (is_mirror)
    return make_api_error(api_errc::stream_create, "subject filter '" + raw_excerpt(filter)
                                                       + "' for the mirror invalid subject");
  return make_api_error(api_errc::source_invalid_subject_filter,
                        "invalid subject " + raw_excerpt(filter));
}

} // namespace

refusal check_origin_lines(const stream_source& origin, bool is_mirror) {
  if (!is_origin_name(origin.name))
    return make_api_error(is_mirror ? api_errc::mirror_invalid_stream_name
                                    : api_errc::source_invalid_stream_name);
  if (refusal e = check_origin_filter(origin.filter_subject, is_mirror)) return e;
  for (const transform_config& transform : origin.subject_transforms)
    if (refusal e = check_origin_filter(transform.src, is_mirror)) return e;
  if (origin.external && !fits_line(origin.external->api))
    return unfit_field("external api prefix", origin.external->api);
  if (origin.external && !fits_line(origin.external->deliver))
    return unfit_field("external deliver prefix", origin.external->deliver);
  if (origin.consumer
      && !(is_origin_name(origin.consumer->name) && fits_line(origin.consumer->deliver_subject)))
    return make_api_error(is_mirror ? api_errc::mirror_durable_consumer_cfg_invalid
                                    : api_errc::source_durable_consumer_cfg_invalid);
  return std::nullopt;
}

refusal check_stream_lines(const stream_config& config) {
  if (!fits_line(config.name)) return unfit_field("stream name", config.name);
  for (const std::string& subject : config.subjects)
    if (!fits_line(subject)) return unfit_field("subject", subject);
  if (config.mirror)
    if (refusal e = check_origin_lines(*config.mirror, true)) return e;
  for (const stream_source& source : config.sources)
    if (refusal e = check_origin_lines(source, false)) return e;
  if (!config.republish) return std::nullopt;
  const std::string& to = config.republish->dest;
  // A function call may have blanks.
  const bool is_transform = to.size() <= max_configured_subject_bytes
                            && subject_transform::make(config.republish->src, to);
  return fits_line(to) || is_transform ? std::nullopt : unfit_field("republish destination", to);
}

refusal check_consumer_lines(const consumer_config& config) {
  for (const std::string* name : {&config.name, &config.durable_name})
    if (!is_line_word(*name)) return unfit_field("consumer name", *name);
  if (!fits_line(config.deliver_subject))
    return make_api_error(api_errc::consumer_invalid_deliver_subject);
  if (config.is_push() && !fits_line(config.deliver_group))
    return unfit_field("deliver group", config.deliver_group);
  return std::nullopt;
}

} // namespace troupe

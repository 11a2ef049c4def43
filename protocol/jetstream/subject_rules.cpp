#include "protocol/jetstream/subject_rules.hpp"

#include <algorithm>
#include <span>

#include "protocol/jetstream/overlap_finder.hpp"
#include "protocol/jetstream/refusal.hpp"
#include "protocol/jetstream/request_bounds.hpp"
#include "protocol/jetstream/stream_rules.hpp"
#include "protocol/json/syntax.hpp"
#include "protocol/subject/subject.hpp"
#include "protocol/subject/transform.hpp"

namespace troupe {
namespace {

/// Subjects that the server itself uses need a stream that does not answer.
refusal check_reserved(std::string_view subject) {
  if (!subject.starts_with('$') && !subject.starts_with('*') && !subject.starts_with('>'))
    return std::nullopt;
  for (const std::string_view reserved : {"$JS.>", "$JSC.>", "$NRG.>"}) {
    if (subjects_collide(subject, reserved) && !is_subset_match(subject, "$JS.EVENT.>")) {
      return invalid_config("subjects that overlap with jetstream api require no-ack to be true");
    }
  }
  if (subjects_collide(subject, "$SYS.>") && !is_subset_match(subject, "$SYS.ACCOUNT.>")) {
    return invalid_config("subjects that overlap with system api require no-ack to be true");
  }
  return std::nullopt;
}

refusal check_stream_subject(std::string_view subject, const stream_config& config) {
  if (!is_valid_subject(subject)) return invalid_config("invalid subject");
  if (subject == any_tail && !config.no_ack) {
    return invalid_config("capturing all subjects requires no-ack to be true");
  }
  if (subject == any_tail && config.num_replicas != 1) {
    return invalid_config("capturing all subjects requires replicas of 1");
  }
  return config.no_ack ? std::nullopt : check_reserved(subject);
}

} // namespace

refusal check_stream_subjects(stream_config& config, const stream_config* existing,
                              size_t size_factor) {
  if (config.subjects.empty()) {
    if (!config.mirror && config.sources.empty()) config.subjects.push_back(config.name);
    return std::nullopt;
  }
  // Only a restore or a stored stream has a longer list, and no release has taken more pairs.
  constexpr std::ptrdiff_t max_pairs = 1'000'000;
  if (config.subjects.size() > max_listed_subjects
      && std::ranges::count_if(config.subjects, has_wildcard) * std::ssize(config.subjects)
             > max_pairs)
    return invalid_config("too many subjects with wildcards");
  comparison_budget budget(comparisons_for(config.subjects.size()) * size_factor);
  const auto overlap = existing != nullptr && existing->subjects == config.subjects
                           ? std::nullopt
                           : first_overlap(config.subjects, budget);
  if (!overlap && budget.is_spent()) return too_many_comparisons_error("subjects");
  for (size_t i = 0; i < config.subjects.size(); ++i) {
    const std::string& subject = config.subjects[i];
    if (refusal e = check_stream_subject(subject, config)) return e;
    if (overlap && overlap->first == i) {
      return invalid_config("subject " + quoted_excerpt(subject) + " overlaps with "
                            + quoted_excerpt(config.subjects[overlap->second]));
    }
  }
  return std::nullopt;
}

refusal check_subject_transform(const stream_config& config) {
  if (!config.subject_transform) return std::nullopt;
  const transform_config& transform = *config.subject_transform;
  if (!transform.src.empty() && !is_valid_subject(transform.src)) {
    return make_api_error(api_errc::stream_transform_invalid_source,
                          "invalid subject " + transform.src);
  }
  return check_mapping(transform, api_errc::stream_transform_invalid_destination);
}

refusal check_mapping(const transform_config& transform, api_errc code) {
  // Without a destination a transform is a filter.
  if (transform.dest.empty()) return std::nullopt;
  const result<void> valid = validate_mapping(transform.src, transform.dest);
  if (valid) return std::nullopt;
  return make_api_error(code, valid.error().context);
}

bool subjects_overlap(std::span<const std::string> subjects, std::span<const std::string> others) {
  comparison_budget unlimited(SIZE_MAX);
  return overlap_finder{subjects}.overlaps(others, unlimited);
}

} // namespace troupe

#include "protocol/jetstream/source_rules.hpp"

#include <algorithm>
#include <chrono>
#include <deque>
#include <iterator>
#include <set>
#include <string>
#include <vector>

#include "protocol/jetstream/asset_options.hpp"
#include "protocol/jetstream/confinement.hpp"
#include "protocol/jetstream/refusal.hpp"
#include "protocol/jetstream/request_bounds.hpp"
#include "protocol/jetstream/subject_rules.hpp"
#include "protocol/json/syntax.hpp"
#include "protocol/subject/collision_search.hpp"
#include "protocol/subject/subject.hpp"

namespace troupe {
namespace {

constexpr std::string_view api_prefix = "$JS.API";
/// Transforms of one source are compared with each other, and sources with the subjects of their
/// streams.
constexpr size_t max_transforms = 100;
constexpr size_t max_sources = 4'096;

refusal too_many_sources() { return beyond_bound_error("too many sources"); }

const stream_config* find_stream(const stream_rules_context& context, std::string_view name) {
  return context.find_stream ? context.find_stream(name) : nullptr;
}

/// The streams that this one takes messages from, and the places that other domains
/// send to.
struct origins {
  std::vector<const stream_config*> streams;
  std::vector<std::string> deliver_prefixes;
  std::vector<std::string> api_prefixes;

  void add(const stream_config& stream) { streams.push_back(&stream); }
  void add(const external_stream& external) {
    if (!external.deliver.empty()) deliver_prefixes.push_back(external.deliver);
    if (!external.api.empty()) api_prefixes.push_back(external.api);
  }
};

/// A consumer of one's own choice starts where it stands, and filters by itself.
bool is_valid_consumer(const stream_source& source) {
  const source_consumer& consumer = *source.consumer;
  return is_asset_name(consumer.name) && is_valid_publish_subject(consumer.deliver_subject)
         && source.opt_start_seq == 0 && !source.opt_start_time && source.filter_subject.empty();
}

bool has_larger_messages(const stream_config& origin, const stream_config& config) {
  return config.max_msg_size > 0 && origin.max_msg_size > 0
         && config.max_msg_size < origin.max_msg_size;
}

/// The same rules for a mirror and for a source, with different errors.
struct transform_errors {
  api_errc source;
  api_errc destination;
};

refusal check_transform(const transform_config& transform, const transform_errors& errors) {
  if (!transform.src.empty() && !is_valid_subject(transform.src)) {
    return make_api_error(errors.source, "invalid subject " + transform.src);
  }
  return check_mapping(transform, errors.destination);
}

/// Whether `related` holds for two of the transforms' sources.
template <class F>
bool any_related(const std::vector<transform_config>& transforms, F related) {
  for (const transform_config& a : transforms) {
    for (const transform_config& b : transforms) {
      if (&a != &b && related(a.src, b.src)) return true;
    }
  }
  return false;
}

refusal check_mirror_features(const stream_config& config) {
  if (config.first_seq > 0) return make_api_error(api_errc::mirror_with_first_seq);
  if (!config.subjects.empty()) return make_api_error(api_errc::mirror_with_subjects);
  if (!config.sources.empty()) return make_api_error(api_errc::mirror_with_sources);
  if (config.allow_msg_counter) return make_api_error(api_errc::mirror_with_counters);
  if (config.allow_atomic) return make_api_error(api_errc::mirror_with_atomic_publish);
  if (config.allow_batched) return make_api_error(api_errc::mirror_with_batch_publish);
  if (config.allow_msg_schedules) return make_api_error(api_errc::mirror_with_msg_schedules);
  if (config.mirror->consumer && !is_valid_consumer(*config.mirror)) {
    return make_api_error(api_errc::mirror_durable_consumer_cfg_invalid);
  }
  if (!config.mirror->filter_subject.empty() && !config.mirror->subject_transforms.empty()) {
    return make_api_error(api_errc::mirror_multiple_filters_not_allowed);
  }
  if (config.subject_delete_marker_ttl.count() > 0) {
    return make_api_error(api_errc::stream_invalid_config,
                          "subject delete markers forbidden on mirrors");
  }
  return std::nullopt;
}

refusal check_mirror_transforms(const std::vector<transform_config>& transforms) {
  constexpr transform_errors errors{api_errc::mirror_invalid_subject_filter,
                                    api_errc::mirror_invalid_transform_destination};
  if (transforms.size() > max_transforms)
    return make_api_error(api_errc::mirror_overlapping_subject_filters);
  for (const transform_config& transform : transforms) {
    if (refusal e = check_transform(transform, errors)) return e;
    const bool overlap =
        std::any_of(transforms.begin(), transforms.end(), [&](const transform_config& other) {
          return &other != &transform && subjects_collide(transform.src, other.src);
        });
    if (overlap) return make_api_error(api_errc::mirror_overlapping_subject_filters);
  }
  return std::nullopt;
}

refusal check_mirror(stream_config& config, const stream_rules_context& context, origins& from) {
  if (!config.mirror) return std::nullopt;
  if (refusal e = check_mirror_features(config)) return e;
  if (refusal e = check_mirror_transforms(config.mirror->subject_transforms)) return e;
  if (config.mirror->external) {
    from.add(*config.mirror->external);
    return std::nullopt;
  }
  if (!is_asset_name(config.mirror->name))
    return make_api_error(api_errc::mirror_invalid_stream_name);
  const bool only_reads = only_reads_origin(config, config.mirror->name);
  if (only_reads) config.mirror_direct = false;
  const stream_config* const origin = find_stream(context, config.mirror->name);
  if (origin == nullptr) return std::nullopt;
  from.add(*origin);
  if (has_larger_messages(*origin, config))
    return make_api_error(api_errc::mirror_max_message_size_too_big);
  if (only_reads) return check_read_origin(*origin);
  const bool shares_gets = origin->allow_direct && !is_linearizable(*origin);
  if (context.pedantic && config.mirror_direct != shares_gets) {
    return make_api_error(api_errc::pedantic,
                          "origin stream has direct get set, mirror has it disabled");
  }
  config.mirror_direct = shares_gets;
  return std::nullopt;
}

/// What tells two sources apart: stream, domain, consumer and filters.
std::string identity_of(const stream_source& source) {
  const auto or_tail = [](const std::string& subject) {
    return subject.empty() ? std::string{any_tail} : subject;
  };
  std::string id = source.name + '\n';
  if (source.external) id += source.external->api;
  id += '\n';
  if (source.consumer) id += "C=" + source.consumer->name;
  id += '\n';
  if (source.subject_transforms.empty())
    return id + or_tail(source.filter_subject) + '\n' + std::string{any_tail};
  for (const transform_config& transform : source.subject_transforms)
    id += or_tail(transform.src) + '\f' + or_tail(transform.dest) + '\f';
  return id;
}

refusal check_source_filters(const stream_source& source) {
  constexpr transform_errors errors{api_errc::source_invalid_subject_filter,
                                    api_errc::source_invalid_transform_destination};
  if (!source.filter_subject.empty() && !source.subject_transforms.empty()) {
    return make_api_error(api_errc::source_multiple_filters_not_allowed);
  }
  for (const transform_config& transform : source.subject_transforms) {
    if (refusal e = check_transform(transform, errors)) return e;
  }
  if (source.subject_transforms.size() > max_transforms
      || any_related(source.subject_transforms, is_subset_match)) {
    return make_api_error(api_errc::source_overlapping_subject_filters);
  }
  return std::nullopt;
}

refusal check_each_source(const stream_config& config, const stream_rules_context& context,
                          origins& from) {
  if (!config.sources.empty() && config.allow_msg_schedules) {
    return make_api_error(api_errc::source_with_msg_schedules);
  }
  if (config.sources.size() > max_sources) return invalid_config("too many sources");
  std::set<std::string> identities;
  std::set<std::string> consumers;
  for (const stream_source& source : config.sources) {
    if (!is_asset_name(source.name)) return make_api_error(api_errc::source_invalid_stream_name);
    if (!identities.insert(identity_of(source)).second)
      return make_api_error(api_errc::source_duplicate_detected);
    if (refusal e = check_source_filters(source)) return e;
    if (source.consumer) {
      if (!is_valid_consumer(source))
        return make_api_error(api_errc::source_durable_consumer_cfg_invalid);
      const std::string api = source.external ? source.external->api : std::string{};
      if (!consumers.insert(source.name + '\n' + api + '\n' + source.consumer->name).second) {
        return make_api_error(api_errc::source_durable_consumer_duplicate_detected);
      }
    }
    if (source.external) {
      from.add(*source.external);
    } else if (const stream_config* const origin = find_stream(context, source.name)) {
      from.add(*origin);
      if (has_larger_messages(*origin, config))
        return make_api_error(api_errc::source_max_message_size_too_big);
      if (!only_reads_origin(config, source.name)) continue;
      if (refusal e = check_read_origin(*origin)) return e;
    }
  }
  return std::nullopt;
}

refusal check_prefixes(const origins& from, comparison_budget& budget) {
  std::vector<std::string> wildcards; // literal subjects cannot collide with a prefix of theirs
  std::set<const stream_config*> seen;
  for (const stream_config* origin : from.streams)
    if (!from.deliver_prefixes.empty() && seen.insert(origin).second)
      std::ranges::copy_if(origin->subjects, std::back_inserter(wildcards), has_wildcard);
  const size_t weight = total_weight(wildcards);
  for (const std::string& prefix : from.deliver_prefixes) {
    if (!is_valid_publish_subject(prefix)) {
      return make_api_error(api_errc::stream_invalid_external_delivery_subj, prefix);
    }
    if (!budget.spend((subject_weight(prefix) - 1) * wildcards.size() + weight))
      return too_many_sources();
    for (const std::string& subject : wildcards) {
      if (subjects_collide(subject, (prefix + '.').append(subject))) {
        return make_api_error(api_errc::stream_external_del_prefix_overlaps, {prefix, subject});
      }
    }
  }
  for (const std::string& prefix : from.api_prefixes) {
    if (!is_valid_publish_subject(prefix)) {
      return make_api_error(api_errc::stream_invalid_config,
                            "stream external api prefix " + quoted_excerpt(prefix)
                                + " must be a valid subject without wildcards");
    }
    if (subjects_collide(prefix, api_prefix)) {
      return make_api_error(api_errc::stream_external_api_overlap, {prefix, api_prefix});
    }
  }
  return std::nullopt;
}

bool takes_from(const std::vector<std::string>& subjects, const std::string& filter) {
  return filter.empty()
         || std::any_of(subjects.begin(), subjects.end(), [&](const std::string& subject) {
              return subjects_collide(subject, filter);
            });
}

/// Follows mirrors and sources from stream to stream; messages must not come back to where they
/// were.
refusal check_cycles(const stream_config& config, const stream_rules_context& context,
                     comparison_budget& budget) {
  api_error cycle = make_api_error(api_errc::stream_invalid_config, "detected cycle");
  constexpr size_t comparisons_of_lookup = 4;
  std::deque<const stream_config*> to_visit{&config};
  std::set<std::string_view> visited;
  std::set<std::string_view> waiting;
  while (!to_visit.empty()) {
    const stream_config& stream = *to_visit.front();
    to_visit.pop_front();
    visited.insert(stream.name);
    if (!budget.spend(comparisons_of_lookup * (1 + stream.sources.size())))
      return too_many_sources();
    const auto visit_later = [&](std::string_view name) {
      const stream_config* const next = find_stream(context, name);
      if (next != nullptr && waiting.insert(next->name).second) to_visit.push_back(next);
    };
    for (const stream_source& source : stream.sources) {
      if (source.external) continue;
      if (!visited.contains(source.name)) {
        visit_later(source.name);
      } else if (!budget.spend(subject_weight(source.filter_subject) * stream.subjects.size()
                               + total_weight(stream.subjects))) {
        return too_many_sources();
      } else if (takes_from(stream.subjects, source.filter_subject)) {
        return cycle;
      }
    }
    if (!stream.mirror || stream.mirror->external) continue;
    if (visited.contains(stream.mirror->name)) return cycle;
    visit_later(stream.mirror->name);
  }
  return std::nullopt;
}

/// The transforms of one origin are compared with each other.
size_t comparisons_of(const stream_source& origin) {
  size_t weight = 0;
  for (const transform_config& transform : origin.subject_transforms)
    weight += subject_weight(transform.src);
  return weight * std::min(origin.subject_transforms.size(), max_transforms);
}

} // namespace

refusal check_sources(stream_config& config, const stream_rules_context& context) {
  if (!config.mirror && config.sources.empty()) return std::nullopt;
  comparison_budget budget(max_subject_comparisons * context.server.size_factor);
  if (config.mirror) budget.spend(comparisons_of(*config.mirror));
  for (const stream_source& source : config.sources)
    budget.spend(comparisons_of(source));
  if (budget.is_spent()) return beyond_bound_error("too many subject transforms");
  origins from;
  if (refusal e = check_mirror(config, context, from)) return e;
  if (refusal e = check_each_source(config, context, from)) return e;
  if (refusal e = check_prefixes(from, budget)) return e;
  return check_cycles(config, context, budget);
}

} // namespace troupe

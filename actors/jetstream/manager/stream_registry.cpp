#include "actors/jetstream/manager/stream_registry.hpp"

#include <algorithm>
#include <set>
#include <utility>

#include "protocol/jetstream/cold_rules.hpp"
#include "protocol/jetstream/overlap_finder.hpp"
#include "protocol/jetstream/request_bounds.hpp"

namespace troupe::jetstream {

namespace {

/// Bounds `names`, which may have to look at each subject. Streams have a limit of their own.
constexpr std::size_t max_account_subjects = 32'768, free_subjects_per_stream = 8;

/// Of its subjects, and of all its filters and transforms.
std::size_t weight_of_config(const stream_config& config) {
  std::size_t sum = total_weight(config.subjects);
  const auto add = [&sum](const auto& transform) {
    sum += std::max(subject_weight(transform.src), subject_weight(transform.dest));
  };
  const auto add_origin = [&](const stream_source& origin) {
    if (!origin.filter_subject.empty()) sum += subject_weight(origin.filter_subject);
    std::ranges::for_each(origin.subject_transforms, add);
  };
  if (config.subject_transform) add(*config.subject_transform);
  if (config.republish) add(*config.republish);
  if (config.mirror) add_origin(*config.mirror);
  std::ranges::for_each(config.sources, add_origin);
  return sum;
}

std::int64_t reservation_of(const stream_config* config, storage_type kind) {
  if (config == nullptr || config->storage != kind) return 0;
  return std::max<std::int64_t>(reserved_bytes_of(*config), 0);
}

/// The relations of subject.hpp take some tokens that merely begin with a wildcard for one.
bool may_match_others(std::string_view subject) {
  return std::ranges::any_of(subject, [](char c) { return c == '*' || c == '>'; });
}

void erase_subject_of(std::multimap<std::string, std::string>& index, const std::string& subject,
                      const std::string& stream) {
  auto entry = index.lower_bound(subject);
  while (entry->second != stream)
    ++entry;
  index.erase(entry);
}

} // namespace

void stream_registry::put(const stream_config& config) {
  erase(config.name);
  for (const std::string& subject : config.subjects) {
    subjects_.emplace(subject, config.name);
    if (may_match_others(subject)) wildcards_.emplace(subject, config.name);
  }
  weight_ += total_weight(config.subjects);
  reserved_memory_ += reservation_of(&config, storage_type::memory);
  reserved_storage_ += reservation_of(&config, storage_type::file);
  configs_.emplace(config.name, config);
}

void stream_registry::erase(const std::string& name) {
  const auto at = configs_.find(name);
  if (at == configs_.end()) return;
  for (const std::string& subject : at->second.subjects) {
    erase_subject_of(subjects_, subject, name);
    if (may_match_others(subject)) erase_subject_of(wildcards_, subject, name);
  }
  weight_ -= total_weight(at->second.subjects);
  reserved_memory_ -= reservation_of(&at->second, storage_type::memory);
  reserved_storage_ -= reservation_of(&at->second, storage_type::file);
  configs_.erase(at);
}

std::int64_t stream_registry::reserved(storage_type kind, std::string_view without) const {
  return (kind == storage_type::memory ? reserved_memory_ : reserved_storage_)
         - reservation_of(find(without), kind);
}

std::vector<std::string> stream_registry::names(std::string_view filter) const {
  std::set<std::string_view> found;
  comparison_budget unlimited(SIZE_MAX);
  collision_search(filter, unlimited).any_of(subjects_, [&found](const auto& entry) {
    found.insert(entry.second);
    return false;
  });
  return {found.begin(), found.end()};
}

stream_rules_context stream_registry::context_for(const stream_config& config, bool pedantic,
                                                  const rules& by) const {
  const auto room = [&](storage_type kind, std::int64_t server_reserved, std::int64_t limit) {
    storage_room out;
    out.account_reserved = reserved(kind, config.name);
    out.server_reserved = server_reserved - reserved(kind) + out.account_reserved;
    if (limit >= 0) out.server_limit = limit;
    return out;
  };
  stream_rules_context context;
  context.account = by.account;
  context.server = by.server;
  context.other_streams = static_cast<std::int64_t>(configs_.size() - configs_.count(config.name));
  context.memory = room(storage_type::memory, by.server_reserved_memory, by.server_memory);
  context.file = room(storage_type::file, by.server_reserved_storage, by.server_storage);
  if (by.in_cluster) {
    context.clustered = true;
    context.other_streams = by.in_cluster->streams;
    context.memory = {by.in_cluster->reserved_memory};
    context.file = {by.in_cluster->reserved_storage};
  }
  context.pedantic = pedantic;
  context.cold_obstacle = by.cold_obstacle;
  context.find_stream = [this](std::string_view name) { return find(name); };
  return context;
}

/// A stream that is beyond a limit already may stay as large as it is.
std::optional<api_error> stream_registry::check_size(const stream_config& config,
                                                     std::size_t size_factor) const {
  const stream_config* old = find(config.name);
  if (weight_of_config(config)
      > std::max(max_listed_subjects * size_factor, old != nullptr ? weight_of_config(*old) : 0))
    return too_many_subjects_error("subjects", size_factor);
  const std::size_t before = old != nullptr ? total_weight(old->subjects) : 0;
  const std::size_t after = total_weight(config.subjects);
  const std::size_t most = (max_account_subjects + free_subjects_per_stream * size()) * size_factor;
  if (after <= std::max(before, free_subjects_per_stream) || weight_ - before + after <= most)
    return std::nullopt;
  return beyond_bound_error("too many subjects in the account, maximum allowed is "
                            + std::to_string(most));
}

std::optional<api_error> stream_registry::check_others(const stream_config& config,
                                                       std::size_t size_factor) const {
  if (subjects_.empty()) return std::nullopt;
  api_error overlap = make_api_error(api_errc::stream_subject_overlap);
  const auto is_other = [&config](const auto& entry) { return entry.second != config.name; };
  comparison_budget forward(comparisons_for(config.subjects.size()) * size_factor);
  for (const std::string& subject : config.subjects) {
    const auto [first, last] = subjects_.equal_range(subject);
    if (std::any_of(first, last, is_other)) return overlap;
    const auto& candidates = may_match_others(subject) ? subjects_ : wildcards_;
    if (first != last || candidates.empty()) continue;
    if (collision_search(subject, forward).any_of(candidates, is_other)) return overlap;
  }
  if (!forward.is_spent()) return std::nullopt;
  // `dev.*.kind` visits each `dev.N.state`, while the other direction needs only a jump.
  comparison_budget backward(max_subject_comparisons * size_factor);
  const overlap_finder own(config.subjects);
  for (const auto& entry : subjects_) {
    if (is_other(entry) && own.overlaps({&entry.first, 1}, backward)) return overlap;
    if (backward.is_spent()) return too_many_comparisons_error("subjects");
  }
  return std::nullopt;
}

std::optional<api_error> stream_registry::check_create(std::string_view name, stream_config& config,
                                                       bool pedantic, const rules& by,
                                                       bool& exists) const {
  exists = false;
  if (auto why = check_size(config, by.server.size_factor)) return why;
  return check_new(name, config, pedantic, by, exists);
}

std::optional<api_error> stream_registry::check_new(std::string_view name, stream_config& config,
                                                    bool pedantic, const rules& by,
                                                    bool& exists) const {
  if (auto why = check_stream_create(name, config, context_for(config, pedantic, by))) return why;
  if (const stream_config* there = find(config.name)) {
    exists = is_same_stream(config, *there);
    if (exists) return std::nullopt;
    return make_api_error(api_errc::stream_name_exist);
  }
  return check_others(config, by.server.size_factor);
}

std::optional<api_error> stream_registry::check_update(std::string_view name, stream_config& config,
                                                       bool pedantic, const rules& by) const {
  if (auto why = check_size(config, by.server.size_factor)) return why;
  stream_rules_context context = context_for(config, pedantic, by);
  // The rules add only the growth of an update to the server's reservations.
  context.memory.server_reserved = by.server_reserved_memory;
  context.file.server_reserved = by.server_reserved_storage;
  if (auto why = check_stream_update(name, config, find(name), context)) return why;
  // An adopted stream may overlap another one.
  if (const stream_config* old = find(name); old != nullptr && old->subjects == config.subjects)
    return std::nullopt;
  return check_others(config, by.server.size_factor);
}

std::optional<api_error> stream_registry::check_restore(std::string_view name,
                                                        stream_config& config,
                                                        const rules& by) const {
  if (config.name.empty()) config.name = name;
  if (config.name == name && find(name) != nullptr)
    return make_api_error(api_errc::stream_name_exist_restore_failed);
  const bool sealed = std::exchange(config.sealed, false);
  bool exists = false;
  auto why = check_new(name, config, false, by, exists);
  config.sealed = sealed;
  return why;
}

} // namespace troupe::jetstream

#include "actors/jetstream/manager/stream_registry.hpp"

#include <algorithm>
#include <utility>

#include "protocol/subject/subject.hpp"

namespace troupe::jetstream {

namespace {

/// Bounds the work for a subject of many tokens.
constexpr std::size_t longest_stem = 256;

/// The tokens before the first wildcard, each with its dot. Of two subjects that collide, one's
/// stem is a prefix of the other's.
std::string stem_of(std::string_view subject) {
  std::string stem;
  for (const std::string_view token : subject_tokens{subject}) {
    if (stem.size() > longest_stem || token.starts_with(any_token) || token.starts_with(any_tail))
      break;
    stem.append(token).push_back(token_separator);
  }
  return stem;
}

std::int64_t reservation_of(const stream_config* config, storage_type kind) {
  return config != nullptr && config->storage == kind ? std::max<std::int64_t>(config->max_bytes, 0)
                                                      : 0;
}

} // namespace

void stream_registry::put(const stream_config& config) {
  erase(config.name);
  for (const std::string& subject : config.subjects)
    subjects_.insert({stem_of(subject), subject, config.name});
  reserved_memory_ += reservation_of(&config, storage_type::memory);
  reserved_storage_ += reservation_of(&config, storage_type::file);
  configs_.emplace(config.name, config);
}

void stream_registry::erase(const std::string& name) {
  const auto at = configs_.find(name);
  if (at == configs_.end()) return;
  for (const std::string& subject : at->second.subjects)
    subjects_.erase({stem_of(subject), subject, name});
  reserved_memory_ -= reservation_of(&at->second, storage_type::memory);
  reserved_storage_ -= reservation_of(&at->second, storage_type::file);
  configs_.erase(at);
}

std::int64_t stream_registry::reserved(storage_type kind, std::string_view without) const {
  return (kind == storage_type::memory ? reserved_memory_ : reserved_storage_)
         - reservation_of(find(without), kind);
}

std::vector<std::string> stream_registry::names(std::string_view filter) const {
  std::set<std::string> found;
  const std::string stem = stem_of(filter);
  // The shorter stems one by one, then all that begin with the whole stem.
  for (std::size_t end = 0;; end = stem.find(token_separator, end) + 1) {
    const std::string prefix = stem.substr(0, end);
    const bool whole = end == stem.size();
    auto at = subjects_.lower_bound({prefix, "", ""});
    if (at == subjects_.end() || !at->front().starts_with(prefix)) break;
    for (; at != subjects_.end(); ++at) {
      const auto& [other_stem, subject, stream] = *at;
      if (whole ? !other_stem.starts_with(prefix) : other_stem != prefix) break;
      if (subjects_collide(subject, filter)) found.insert(stream);
    }
    if (whole) break;
  }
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
  context.find_stream = [this](std::string_view name) { return find(name); };
  return context;
}

std::optional<api_error> stream_registry::check_others(const stream_config& config) const {
  for (const std::string& subject : config.subjects)
    for (const std::string& other : names(subject))
      if (other != config.name) return make_api_error(api_errc::stream_subject_overlap);
  return std::nullopt;
}

std::optional<api_error> stream_registry::check_create(std::string_view name, stream_config& config,
                                                       bool pedantic, const rules& by,
                                                       bool& exists) const {
  exists = false;
  if (auto why = check_stream_create(name, config, context_for(config, pedantic, by))) return why;
  if (const stream_config* there = find(config.name)) {
    exists = is_same_stream(config, *there);
    if (exists) return std::nullopt;
    return make_api_error(api_errc::stream_name_exist);
  }
  return check_others(config);
}

std::optional<api_error> stream_registry::check_update(std::string_view name, stream_config& config,
                                                       bool pedantic, const rules& by) const {
  stream_rules_context context = context_for(config, pedantic, by);
  // The rules add only the growth of an update to the server's reservations.
  context.memory.server_reserved = by.server_reserved_memory;
  context.file.server_reserved = by.server_reserved_storage;
  if (auto why = check_stream_update(name, config, find(name), context)) return why;
  return check_others(config);
}

std::optional<api_error> stream_registry::check_restore(std::string_view name,
                                                        stream_config& config,
                                                        const rules& by) const {
  if (config.name.empty()) config.name = name;
  if (config.name == name && find(name) != nullptr)
    return make_api_error(api_errc::stream_name_exist_restore_failed);
  const bool sealed = std::exchange(config.sealed, false);
  bool exists = false;
  auto why = check_create(name, config, false, by, exists);
  config.sealed = sealed;
  return why;
}

} // namespace troupe::jetstream

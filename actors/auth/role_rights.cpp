#include "actors/auth/role_rights.hpp"

#include <algorithm>
#include <optional>
#include <set>

#include "protocol/subject/subject.hpp"
#include "protocol/text_list.hpp"

namespace troupe {
namespace {

struct store_subject_parts {
  const store_prefixes* kind;
  std::string_view store, keys;

  /// `pattern` names streams.
  bool is_in(std::string_view pattern) const {
    return pattern.starts_with(kind->stream)
           && name_is_granted(store, pattern.substr(kind->stream.size()));
  }
};

/// "$KV.store.keys" or "$O.store.keys" in its parts.
std::optional<store_subject_parts> split_store_subject(std::string_view subject) {
  if (!subject.starts_with('$')) return std::nullopt;
  for (const store_prefixes* kind : {&bucket_prefixes, &object_prefixes}) {
    if (!subject.starts_with(kind->subject)) continue;
    const std::string_view rest = subject.substr(kind->subject.size());
    if (const size_t dot = rest.find(token_separator); dot != rest.npos)
      return store_subject_parts{kind, rest.substr(0, dot), rest.substr(dot + 1)};
  }
  return std::nullopt;
}

/// A `read` filter as it holds for one of the grant's streams: "$KV.app*.a" is "$KV.app1.a" there.
std::string read_filter_on(std::string_view stream, const stream_grant& grant,
                           const std::string& filter) {
  const auto parts = split_store_subject(filter);
  if (!parts || grant.stream != std::string(parts->kind->stream).append(parts->store))
    return filter;
  return std::string(parts->kind->subject)
      .append(stream.substr(parts->kind->stream.size()))
      .append(".")
      .append(parts->keys);
}

bool subject_is_granted(std::string_view subject, const std::vector<std::string>& grants) {
  const std::string_view prefix = protected_prefix_of(subject);
  return std::ranges::any_of(grants, [&](const std::string& grant) {
    return grant.starts_with(prefix) && is_subset_match(subject, grant);
  });
}

template <class Test>
bool any_grant_on(const role_rights& rights, std::string_view stream, Test test) {
  return std::ranges::any_of(rights.streams, [&](const stream_grant& grant) {
    return name_is_granted(stream, grant.stream) && (grant.manages || test(grant));
  });
}

} // namespace

std::string_view protected_prefix_of(std::string_view subject) {
  // `$SYS.` lists the inboxes of other connections; those after it carry answers and messages.
  static constexpr std::string_view prefixes[] = {"$JS.",  "$KV.",   "$O.",   "_INBOX.",
                                                  "$SYS.", "$MQTT.", "$JSC.", "$NRG.",
                                                  "$GR.",  "_GR_.",  "_R_.",  "_TROUPE."};
  if (!subject.starts_with('$') && !subject.starts_with('_')) return {};
  for (const std::string_view prefix : prefixes)
    if (prefix[0] == subject[0] && subject.starts_with(prefix)) return prefix;
  return {};
}

bool name_is_granted(std::string_view name, std::string_view pattern) {
  return pattern.ends_with('*') ? name.starts_with(pattern.substr(0, pattern.size() - 1))
                                : name == pattern;
}

bool role_rights::publishes(std::string_view subject) const {
  if (subject_is_granted(subject, publish)) return true;
  const auto asked = split_store_subject(subject);
  if (!asked) return false;
  for (const stream_grant& grant : streams) {
    if (!asked->is_in(grant.stream)) continue;
    for (const std::string& filter : grant.write) {
      const auto granted = split_store_subject(filter);
      if (granted && is_subset_match(asked->keys, granted->keys)) return true;
    }
  }
  return false;
}

bool role_rights::subscribes(std::string_view filter) const {
  return subject_is_granted(filter, subscribe);
}

bool role_rights::sees(std::string_view stream) const {
  return any_grant_on(*this, stream, [](const stream_grant&) { return true; });
}

bool role_rights::manages(std::string_view stream) const {
  return any_grant_on(*this, stream, [](const stream_grant&) { return false; });
}

bool role_rights::reads(std::string_view stream, std::string_view filter) const {
  return any_grant_on(*this, stream, [&](const stream_grant& grant) {
    return std::ranges::any_of(grant.read, [&](const std::string& granted) {
      if (granted == any_tail && !filter.empty()) return true;
      if (!grant.stream.ends_with('*')) return is_subset_match(filter, granted);
      return is_subset_match(filter, read_filter_on(stream, grant, granted));
    });
  });
}

bool role_rights::reads_some(std::string_view stream) const {
  return any_grant_on(*this, stream, [](const stream_grant& grant) { return !grant.read.empty(); });
}

bool role_rights::uses_consumer(std::string_view stream, std::string_view consumer) const {
  return any_grant_on(*this, stream, [&](const stream_grant& grant) {
    return std::ranges::any_of(grant.consumers, [&](const std::string& pattern) {
      return name_is_granted(consumer, pattern);
    });
  });
}

bool role_rights::covers(const role_rights& other) const {
  using std::ranges::all_of;
  using text = const std::string&;
  const auto may_publish = [&](text s) { return publishes(s); };
  const auto is_kept = [&](const stream_grant& g) {
    return (g.manages ? manages(g.stream) : sees(g.stream)) && all_of(g.write, may_publish)
           && all_of(g.read, [&](text filter) { return reads(g.stream, filter); })
           && all_of(g.consumers, [&](text name) { return uses_consumer(g.stream, name); });
  };
  if (other.monitors && !monitors) return false;
  // The usual case at a reload, in linear time.
  if (publish == other.publish && subscribe == other.subscribe && streams == other.streams)
    return true;
  return all_of(other.publish, may_publish) && all_of(other.streams, is_kept)
         && all_of(other.subscribe, [&](text filter) { return subscribes(filter); });
}

bool role_rights::covers_reads(const role_rights& other) const {
  return streams == other.streams || std::ranges::all_of(other.streams, [&](const stream_grant& g) {
           return (!g.manages || reads(g.stream, any_tail))
                  && std::ranges::all_of(g.read,
                                         [&](const std::string& f) { return reads(g.stream, f); });
         });
}

std::vector<std::string> role_rights::read_filters(std::string_view stream) const {
  if (reads(stream, any_tail)) return {std::string(any_tail)};
  std::set<std::string> filters;
  for (const stream_grant& grant : streams)
    if (name_is_granted(stream, grant.stream))
      for (const std::string& filter : grant.read)
        filters.insert(read_filter_on(stream, grant, filter));
  return {filters.begin(), filters.end()};
}

std::vector<std::string> role_rights::consumer_names(std::string_view stream) const {
  std::vector<std::string> found;
  for (const stream_grant& grant : streams)
    if (name_is_granted(stream, grant.stream))
      found.insert(found.end(), grant.consumers.begin(), grant.consumers.end());
  return found;
}

std::string role_rights::read_text(std::string_view stream) const {
  return joined(read_filters(stream), " ");
}

} // namespace troupe

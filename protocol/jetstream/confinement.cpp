#include "protocol/jetstream/confinement.hpp"

#include <algorithm>
#include <charconv>
#include <initializer_list>
#include <set>
#include <vector>

#include "protocol/client/go_quote.hpp"
#include "protocol/headers.hpp"
#include "protocol/jetstream/dead_letter.hpp"
#include "protocol/jetstream/scope_header.hpp"

namespace troupe {
namespace {

const std::string confined_key = "_nats.troupe.confined";
const std::string managed_origin_prefix = confined_key + ".manages.";
const std::string kept_subjects_key = "_nats.troupe.kept_subjects"; // in requests only

bool is_confinement_mark(const asset_metadata::value_type& one) {
  return one.first.starts_with(confined_key);
}

/// A new block, since an archive may bring a malformed one.
std::string finish_without(header_builder out, std::string_view block,
                           std::initializer_list<std::string_view> prefixes) {
  header_cursor fields(block);
  while (const auto field = fields.next())
    if (std::ranges::none_of(prefixes, [&](auto one) { return field->key.starts_with(one); }))
      out.add(field->key, field->value);
  return out.finish();
}

} // namespace

bool is_confined(const asset_metadata& metadata) {
  const auto found = metadata.find(confined_key);
  return found != metadata.end() && found->second == "true";
}

bool confine_stream(stream_config& asked, std::string_view headers) {
  const auto scope = request_scope::of(headers);
  if (!scope) return false;
  // A cluster passes the result on as JSON, which has no word for `unset`.
  if (asked.storage == storage_type::unset) asked.storage = storage_type::file;
  if (const std::string_view kept = scope->kept_subjects(); !kept.empty())
    asked.metadata[kept_subjects_key] = kept;
  if (scope->is_ownerless()) return true;
  std::erase_if(asked.metadata, is_confinement_mark);
  std::vector<std::string> origins;
  if (asked.mirror) origins.push_back(asked.mirror->name);
  for (const stream_source& one : asked.sources)
    origins.push_back(one.name);
  const std::size_t all = origins.size();
  keep_visible_streams(origins, headers);
  if (origins.size() == all && !asked.republish) return true;
  asked.metadata.emplace(confined_key, "true");
  for (const std::string& name : origins)
    asked.metadata.emplace(managed_origin_prefix + name, "true");
  return true;
}

bool has_kept_subjects(const stream_config& asked) {
  return asked.metadata.contains(kept_subjects_key);
}

std::optional<api_error> check_kept_subjects(stream_config& asked, const stream_config& existing) {
  const auto note = asked.metadata.extract(kept_subjects_key);
  if (!note) return std::nullopt;
  const std::set<std::string_view> before(existing.subjects.begin(), existing.subjects.end());
  const std::string& positions = note.mapped();
  for (std::size_t at = 0; at < positions.size();
       at = std::min(positions.find(',', at), positions.size()) + 1) {
    std::size_t position = 0;
    std::from_chars(positions.data() + at, positions.data() + positions.size(), position);
    // A stream without subjects takes its name.
    const std::string& subject =
        position < asked.subjects.size() ? asked.subjects[position] : asked.name;
    // Without `no_ack`, the stream would begin to answer the requests on that subject.
    if (!before.contains(subject) || (existing.no_ack && !asked.no_ack))
      return forbidden_error("the role lacks subscribe " + go_quote(subject.substr(0, 256))
                             + " for subjects, or the subject has a leading wildcard");
  }
  return std::nullopt;
}

void copy_confinement(stream_config& asked, const stream_config& existing) {
  std::erase_if(asked.metadata, is_confinement_mark);
  for (const auto& one : existing.metadata)
    if (is_confinement_mark(one)) asked.metadata.insert(one);
}

void keep_confinement(stream_config& asked, const stream_config& existing) {
  const auto target = [](const stream_config& of) {
    return of.republish ? of.republish->dest : std::string();
  };
  if (is_confined(existing.metadata) && !asked.metadata.contains(confined_key)
      && asked.mirror == existing.mirror && asked.sources == existing.sources
      && target(asked) == target(existing))
    copy_confinement(asked, existing);
}

bool only_reads_origin(const stream_config& config, const std::string& origin) {
  return is_confined(config.metadata) && !config.metadata.contains(managed_origin_prefix + origin);
}

std::optional<api_error> check_read_origin(const stream_config& origin) {
  if (origin.retention != retention_policy::workqueue) return std::nullopt;
  return forbidden_error("a copy takes the jobs of the work queue " + origin.name
                         + ", so a role needs manage there; with that right, set the metadata "
                         + confined_key + " to false");
}

void confine_consumer(consumer_config& asked, const consumer_config* old, bool is_scoped) {
  const bool is_kept = old != nullptr && old->deliver_subject == asked.deliver_subject;
  const bool publishes = asked.is_push() && !asked.deliver_subject.starts_with("_INBOX.");
  asked.metadata.erase(confined_key);
  if (publishes && (is_kept ? is_confined(old->metadata) : is_scoped))
    asked.metadata.emplace(confined_key, "true");
}

std::string confined_delivery_headers(std::string_view stored) {
  constexpr std::string_view key = "Nats-Expected-Stream";
  return finish_without(header_builder().add(key, "."), stored, {key}); // no stream has this name
}

std::string confined_republish_headers(std::string_view block) {
  return finish_without(header_builder(), block,
                        {"Nats-Rollup", "Nats-Schedule", "Nats-Expected-", "Nats-Trace-",
                         "Nmqtt-Response", dead_subject_header});
}

} // namespace troupe

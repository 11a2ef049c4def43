#include "actors/jetstream/operator/stream_mapping.hpp"

#include <algorithm>
#include <sstream>
#include <utility>

#include "protocol/headers.hpp"
#include "protocol/jetstream/counter.hpp"
#include "protocol/jetstream/dead_letter.hpp"
#include "protocol/jetstream/source_header.hpp"
#include "protocol/jetstream/source_state.hpp"
#include "protocol/jetstream/sourcing_name.hpp"
#include "protocol/json/decoder.hpp"
#include "protocol/json/syntax.hpp"
#include "storage/backup/archive_documents.hpp"
#include "storage/backup/part_chain.hpp"

namespace troupe::jetstream {
namespace {

constexpr std::string_view object_stream_prefix = "OBJ_", object_subject_prefix = "$O.";

/// `change(name, json)` may alter both. Anything but an object stays as it is.
template <class F>
std::string with_changed_members(std::string_view object, F change) {
  const json_extent found = find_whole_json_value(object);
  if (found.what != json_extent::kind::value || object[found.begin] != '{')
    return std::string(object);
  json_decoder d{object.substr(found.begin, found.end - found.begin), false};
  std::string out;
  json_writer w{out};
  w.begin_object();
  d.each_member([&](std::string_view key) {
    std::string name(key), json(d.take_raw());
    change(name, json);
    w.key(name);
    w.raw(json);
  });
  w.end_object();
  return out;
}

/// Anything but a string stays as it is.
template <class F>
void change_json_text(std::string& json, F changed) {
  if (!json.starts_with('"')) return;
  const std::string text = changed(json_decoder(json, false).take_string());
  json.clear();
  json_writer{json}.value(text);
}

/// "$KV.bucket." of a key's subject; empty if it has fewer than three tokens.
std::string_view bucket_prefix_of(std::string_view subject) {
  return subject.substr(0, subject.find('.', subject.find('.') + 1) + 1);
}

} // namespace

stream_mapping::stream_mapping(const restore_changes& changes, std::string account)
    : changes_(changes), saved_account_(std::move(account)) {
  using kind = std::pair<std::string_view, std::string_view>;
  for (const auto& [from, to] : changes.names)
    for (const auto& [stream, subject] :
         {kind{"KV_", "$KV."}, kind{object_stream_prefix, object_subject_prefix}})
      if (from.starts_with(stream) && to.starts_with(stream))
        prefixes_[std::string(subject) + from.substr(stream.size()) + '.'] =
            std::string(subject) + to.substr(stream.size()) + '.';
}

void stream_mapping::add(const stream_config& saved) {
  if (!saved.mirror && saved.sources.empty()) return;
  auto& keys = copies_[saved.name];
  keys[""]; // the only source of an origin goes without its key
  for (const stream_source& source : saved.sources) {
    const std::string before = source_key(source), after = source_key(source_of(source));
    keys[before] = after;
    if (before != after) source_keys_[before] = after;
  }
}

std::string stream_mapping::name_of(std::string_view saved) const {
  const auto found = changes_.names.find(saved);
  return found == changes_.names.end() ? std::string(saved) : found->second;
}

std::string stream_mapping::subject_of(std::string_view saved) const {
  const auto found = prefixes_.find(bucket_prefix_of(saved));
  if (found == prefixes_.end()) return std::string(saved);
  return std::string(found->second).append(saved.substr(found->first.size()));
}

stream_source stream_mapping::source_of(stream_source saved) const {
  for (transform_config& one : saved.subject_transforms)
    one = {saved.external ? one.src : subject_of(one.src), subject_of(one.dest)};
  if (saved.external) return saved;
  saved.name = name_of(saved.name);
  saved.filter_subject = subject_of(saved.filter_subject);
  return saved;
}

stream_config stream_mapping::config_of(stream_config saved) const {
  saved.name = name_of(saved.name);
  for (std::string& subject : saved.subjects)
    subject = subject_of(subject);
  if (auto& one = saved.subject_transform) *one = {subject_of(one->src), subject_of(one->dest)};
  if (auto& one = saved.republish)
    *one = {subject_of(one->src), subject_of(one->dest), one->headers_only};
  if (saved.mirror) saved.mirror = source_of(*saved.mirror);
  for (stream_source& source : saved.sources)
    source = source_of(source);
  if (!changes_.subjects.empty()) saved.subjects = changes_.subjects;
  if (changes_.replicas > 0) saved.num_replicas = changes_.replicas;
  if (changes_.placement) saved.placement = changes_.placement;
  if (saved.placement == stream_placement{}) saved.placement.reset();
  return saved;
}

/// A copy finds its consumer of a work queue by a hash of its own name and account. Under the old
/// name that consumer would keep the jobs from it.
void stream_mapping::follow_copy(consumer_config& consumer) const {
  auto labels = consumer.metadata;
  const bool is_mirror = labels.contains("_nats.mirror.stream");
  const std::string role = is_mirror ? "_nats.mirror." : "_nats.src.";
  const auto copy = copies_.find(labels[role + "stream"]);
  if (copy == copies_.end()) return;
  const sourcing_stream before{copy->first, saved_account_, labels[role + "domain"], is_mirror};
  const sourcing_stream after{name_of(before.name), account(), before.domain, is_mirror};
  for (const auto& [saved_key, key] : copy->second) {
    if (consumer.durable_name != sourcing_name(before, saved_key)) continue;
    consumer.name = consumer.durable_name = sourcing_name(after, key);
    consumer.metadata[role + "stream"] = after.name;
    consumer.metadata[role + "acc"] = after.account;
    return;
  }
}

consumer_config stream_mapping::consumer_of(consumer_config saved) const {
  saved.filter_subject = subject_of(saved.filter_subject);
  for (std::string& filter : saved.filter_subjects)
    filter = subject_of(filter);
  if (saved.sourcing) follow_copy(saved);
  return saved;
}

result<std::string> stream_mapping::documents_of(const std::string& stream,
                                                 std::string_view saved) const {
  if (changes_.names.empty() && changes_.account.empty() && !changes_.drops_consumers)
    return std::string(saved);
  std::string state, others;
  std::size_t consumers = 0;
  const auto walked = storage::walk_documents(saved, [&](const storage::archive_entry& entry) {
    if (!entry.subject.starts_with(storage::archive_consumer_prefix)) {
      if (entry.subject == storage::archive_state_name) state = entry.body;
      else storage::append_archive_entry(others, entry);
      return result<void>{};
    }
    if (changes_.drops_consumers) return result<void>{};
    const auto stored = storage::read_archived_consumer(entry.body);
    const auto config = stored ? read_consumer_config(stored->config) : stored.error();
    if (!config) return result<void>{config.error()};
    // It would deliver to a client that watches the original.
    if (config->is_push() && !config->is_durable() && name_of(stream) != stream)
      return result<void>{};
    const consumer_config changed = consumer_of(*config);
    std::string name(entry.subject);
    if (changed.name != config->name)
      name = std::string(storage::archive_consumer_prefix) + changed.name;
    const std::string body =
        with_changed_members(entry.body, [&](const std::string& member, std::string& json) {
          if (member == "config") json = to_json(changed);
        });
    storage::append_archive_entry(others, {{}, entry.time, name, {}, body});
    ++consumers;
    return result<void>{};
  });
  if (!walked) return walked.error();
  state = with_changed_members(state, [&](const std::string& name, std::string& json) {
    if (name == "consumer_count") json = std::to_string(consumers);
    if (name == "troupe_sources")
      change_json_text(json, [this](const std::string& lines) { return positions_of(lines); });
  });
  std::string out(storage::archive_magic);
  storage::append_archive_entry(out, {{}, 0, storage::archive_state_name, {}, state});
  return out + others;
}

std::string stream_mapping::source_header_of(std::string_view saved) const {
  constexpr int words_before_subject = 4;
  auto at = read_source_header(saved);
  if (!at) return std::string(saved);
  if (at->key.find(' ') == std::string::npos) // as nats-server 2.9 wrote it
    return name_of(at->key).append(saved.substr(at->key.size()));
  const auto key = source_keys_.find(at->key);
  if (key == source_keys_.end()) return std::string(saved);
  at->key = key->second;
  for (int word = 0; word < words_before_subject && !saved.empty(); ++word)
    saved.remove_prefix(std::min(saved.find(' '), saved.size() - 1) + 1);
  return write_source_header(*at, subject_of(saved.substr(0, saved.find(' '))));
}

std::string stream_mapping::source_line_of(const std::string& saved) const {
  const std::size_t prefix = saved.starts_with(replaced_source_prefix) ? 1 : 0;
  std::optional<source_state> state = read_source_state(saved.substr(prefix));
  if (!state || state->key.find(' ') == std::string::npos) return source_header_of(saved);
  const std::string name = state->key.substr(0, state->key.find(' '));
  const auto key = source_keys_.find(state->key);
  // A source that an edit has replaced is in no configuration.
  state->key =
      key != source_keys_.end() ? key->second : name_of(name) + state->key.substr(name.size());
  return saved.substr(0, prefix) + write_source_state(*state);
}

/// The lines of a source checkpoint: a position, `*` and the key of a source without one, or
/// others.
std::string stream_mapping::positions_of(std::string_view saved) const {
  std::string out;
  std::istringstream lines{std::string(saved)};
  for (std::string line; std::getline(lines, line);) {
    const auto key = line.starts_with(unplaced_source_prefix) ? source_keys_.find(line.substr(1))
                                                              : source_keys_.end();
    if (!out.empty()) out += '\n';
    if (key != source_keys_.end()) out += unplaced_source_prefix + key->second;
    else out += source_line_of(line);
  }
  return out;
}

/// The server reads these headers again: to resume a source, to count, and to redrive.
std::string stream_mapping::headers_of(std::string_view saved) const {
  std::string out(saved);
  const auto change = [&](std::string_view key, const auto& mapped) {
    const auto before = find_header(saved, key);
    if (!before) return;
    if (const std::string after = mapped(*before); after != *before)
      out = set_header(out, key, after);
  };
  change(stream_source_header, [this](std::string_view was) { return source_header_of(was); });
  change(dead_stream_header, [this](std::string_view was) { return name_of(was); });
  change(dead_subject_header, [this](std::string_view was) { return subject_of(was); });
  change(counter_sources_header, [this](std::string_view was) {
    return with_changed_members(
        was, [this](std::string& origin, const std::string&) { origin = name_of(origin); });
  });
  return out;
}

/// An object's info names its bucket, and under `options.link` that of a link's target.
std::string stream_mapping::object_info_of(std::string_view saved, unsigned depth) const {
  return with_changed_members(saved, [&](const std::string& name, std::string& json) {
    if (depth < 2 && (name == "options" || name == "link")) json = object_info_of(json, depth + 1);
    if (name != "bucket") return;
    change_json_text(json, [this](const std::string& bucket) {
      const std::string stream = name_of(std::string(object_stream_prefix) + bucket);
      return stream.starts_with(object_stream_prefix) ? stream.substr(object_stream_prefix.size())
                                                      : bucket;
    });
  });
}

storage::message_view stream_mapping::message_of(storage::message_view saved) {
  if (changes_.names.empty()) return saved;
  saved.headers = headers_ = headers_of(saved.headers);
  if (prefixes_.empty()) return saved;
  if (saved.subject.starts_with(object_subject_prefix)
      && saved.subject.substr(bucket_prefix_of(saved.subject).size()).starts_with("M."))
    saved.body = body_ = object_info_of(saved.body, 0);
  saved.subject = subject_ = subject_of(saved.subject);
  return saved;
}

} // namespace troupe::jetstream

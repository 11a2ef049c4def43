#include "storage/stream_metadata.hpp"

#include <algorithm>
#include <array>

#include "protocol/invariant.hpp"
#include "storage/consumer_log.hpp"

namespace troupe::storage {
namespace {

/// A text is stored as a consumer's configuration, and marks as its pending messages.
enum class metadata_type : std::uint8_t { text, marks };

struct metadata_rule {
  metadata_kind kind;
  std::string_view name; // a key follows a dot
  metadata_type type;
  bool outlasts_scaling, outlasts_backup, outlasts_import;

  bool names(std::string_view entry) const {
    return name.ends_with('.') ? entry.starts_with(name) : entry == name;
  }
};

constexpr std::array<metadata_rule, 8> metadata_rules{{
    // kind, name, type, scaling, backup, import
    {metadata_kind::config, ">config", metadata_type::text, false, false, false},
    {metadata_kind::sources, ">sources", metadata_type::text, true, true, true},
    {metadata_kind::kept, ">kept", metadata_type::text, true, false, false},
    {metadata_kind::sender, ">sender.", metadata_type::text, false, false, false},
    {metadata_kind::erased, ">erased", metadata_type::marks, false, false, false},
    {metadata_kind::active, ">active", metadata_type::marks, false, false, false},
    {metadata_kind::redriven, ">redriven.", metadata_type::marks, true, false, false},
    {metadata_kind::excluded, ">excluded.", metadata_type::marks, true, false, false},
}};

const metadata_rule& rule_of(metadata_kind kind, metadata_type type) {
  const metadata_rule& rule = metadata_rules.at(static_cast<std::size_t>(kind));
  invariant(rule.kind == kind && rule.type == type);
  return rule;
}

metadata_writer writer_of(const metadata_rule& rule, const stored_consumer& entry) {
  return metadata_writer(rule.kind, entry.name.substr(rule.name.size()), entry.created,
                         entry.number);
}

template <class T>
std::optional<T> last_entry_of(std::vector<T> all) {
  if (all.empty()) return std::nullopt;
  return std::move(all.back());
}

} // namespace

bool outlasts(const stored_consumer& entry, stream_passage way) {
  if (!is_metadata(entry.name)) return true;
  return std::ranges::any_of(metadata_rules, [&](const metadata_rule& rule) {
    return rule.names(entry.name)
           && (way == stream_passage::scaling  ? rule.outlasts_scaling
               : way == stream_passage::backup ? rule.outlasts_backup
                                               : rule.outlasts_import);
  });
}

stored_consumer make_metadata(metadata_kind kind, std::string text) {
  return {{}, std::string(rule_of(kind, metadata_type::text).name), std::move(text), 0, {}};
}

// Writing.

void metadata_writer::set_text(consumer_log& log, std::string_view text) {
  if (exists()) return log.update(number_, text);
  number_ =
      log.create(std::string(rule_of(kind_, metadata_type::text).name) + key_, text, created_);
}

void metadata_writer::put(consumer_log& log, const metadata_mark& mark) {
  if (!exists())
    number_ =
        log.create(std::string(rule_of(kind_, metadata_type::marks).name) + key_, {}, created_);
  log.delivered(number_, mark.key, consumer_seq{mark.count}, mark.value, 1);
}

void metadata_writer::erase(consumer_log& log, stream_seq key) const { log.acked(number_, key); }

void metadata_writer::erase_through(consumer_log& log, stream_seq key) const {
  log.acked_up_to(number_, key, consumer_seq{1});
}

void metadata_writer::remove(consumer_log& log) { log.remove(std::exchange(number_, {})); }

// Reading.

std::vector<metadata_text> stream_metadata::texts(metadata_kind kind) const {
  const metadata_rule& rule = rule_of(kind, metadata_type::text);
  std::vector<metadata_text> all;
  for (const stored_consumer& one : entries_)
    if (rule.names(one.name)) all.push_back({writer_of(rule, one), one.config});
  return all;
}

std::vector<metadata_marks> stream_metadata::marks(metadata_kind kind) const {
  const metadata_rule& rule = rule_of(kind, metadata_type::marks);
  std::vector<metadata_marks> all;
  for (const stored_consumer& one : entries_) {
    if (!rule.names(one.name)) continue;
    all.push_back({writer_of(rule, one), value(one.state.delivered.consumer)});
    all.back().marks.reserve(one.state.pending.size());
    for (const pending_message& m : one.state.pending)
      all.back().marks.push_back({m.stream, m.time, value(m.consumer)});
  }
  return all;
}

std::optional<metadata_text> stream_metadata::find_text(metadata_kind kind) const {
  return last_entry_of(texts(kind));
}

std::optional<metadata_marks> stream_metadata::find_marks(metadata_kind kind) const {
  return last_entry_of(marks(kind));
}

stream_metadata stream_metadata::outline(const consumer_replay& log, metadata_kind kind) {
  const metadata_rule& rule = rule_of(kind, metadata_type::marks);
  std::vector<stored_consumer> entries;
  log.visit([&](const stored_consumer& one) {
    if (rule.names(one.name)) entries.push_back(one);
  });
  return stream_metadata(std::move(entries));
}

log_content::log_content(std::vector<stored_consumer> entries) {
  std::vector<stored_consumer> others;
  for (stored_consumer& one : entries)
    (is_metadata(one.name) ? others : consumers).push_back(std::move(one));
  metadata = stream_metadata(std::move(others));
}

} // namespace troupe::storage

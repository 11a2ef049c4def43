#include "protocol/jetstream/asset_options.hpp"

#include <algorithm>
#include <bit>

#include "protocol/jetstream/asset_metadata.hpp"
#include "protocol/jetstream/cold_rules.hpp"
#include "protocol/jetstream/refusal.hpp"
#include "protocol/number_text.hpp"
#include "protocol/subject/subject.hpp"
#include "protocol/text.hpp"

namespace troupe {
namespace {

constexpr unsigned highest_key_token = 32;
constexpr std::size_t longest_dead_letter_subject = 1024;
constexpr std::string_view needs_explicit_acks = "needs the ack policy explicit";

/// `obstacle`: why it cannot be on, if so.
std::string_view take_switch(std::string_view value, std::string_view obstacle, bool& to) {
  if (value == "false") return {};
  if (value != "true") return "must be true or false";
  to = obstacle.empty();
  return obstacle;
}

/// `take(key, value)` returns what is wrong, an empty text, or nothing for an unknown key.
template <class F>
std::vector<ignored_option> read_options(const asset_metadata& metadata, F take) {
  std::vector<ignored_option> ignored;
  for (auto at = metadata.lower_bound(std::string(option_prefix));
       at != metadata.end() && at->first.starts_with(option_prefix); ++at) {
    bool is_pinned = false;
    const std::optional<std::string_view> why = at->first == pinned_key
                                                    ? take_switch(at->second, {}, is_pinned)
                                                    : take(at->first, at->second);
    if (!why) ignored.push_back({at->first, "is unknown", true});
    else if (!why->empty()) ignored.push_back({at->first, std::string(*why)});
  }
  return ignored;
}

std::string_view take_dead_letter(std::string_view value, const consumer_config& config,
                                  std::string& to) {
  if (value.size() > longest_dead_letter_subject || !is_valid_utf8_subject(value)
      || has_wildcard(value) || value.find_first_of("\x7f\v") != std::string_view::npos)
    return "must be a subject without wildcards, of at most 1024 bytes";
  if (is_closed_to_letters(value)) return "must not begin with $ or _";
  if (config.ack != ack_policy::explicit_acks) return needs_explicit_acks;
  to = value;
  return {};
}

std::optional<key_tokens> parse_key_tokens(std::string_view list) {
  if (list == "subject") return key_tokens{};
  std::uint32_t bits = 0;
  for (bool is_last = false; !is_last;) {
    const std::size_t comma = list.find(',');
    const std::string_view item = trim_blanks(list.substr(0, comma));
    const unsigned token = parse_number<unsigned>(item).value_or(0);
    if (token == 0 || token > highest_key_token) return std::nullopt;
    bits |= std::uint32_t{1} << (token - 1);
    is_last = comma == std::string_view::npos;
    list.remove_prefix(is_last ? 0 : comma + 1);
  }
  return key_tokens{bits};
}

std::string_view take_order(std::string_view value, const consumer_config& config,
                            std::optional<key_tokens>& to) {
  const std::optional<key_tokens> tokens = parse_key_tokens(value);
  if (!tokens) return "must be `subject`, or numbers of tokens from 1 to 32, such as 2 or 2,3";
  if (config.ack != ack_policy::explicit_acks) return needs_explicit_acks;
  if (config.deliver == deliver_policy::last_per_subject)
    return "does not go with the deliver policy last_per_subject";
  to = tokens;
  return {};
}

std::string_view check_sync_option(std::string_view value, const stream_config& config) {
  if (value != "lazy") return "must be `lazy`; leave it out for a sync before each PubAck";
  return config.storage == storage_type::memory ? "is not for a stream in memory" : "";
}

std::optional<std::string> first_malformed(const std::vector<ignored_option>& all) {
  const auto found = std::ranges::find(all, false, &ignored_option::is_unknown);
  if (found == all.end()) return std::nullopt;
  return "metadata " + found->key + " " + found->why;
}

asset_metadata without_ignored(const asset_metadata& metadata,
                               const std::vector<ignored_option>& ignored) {
  asset_metadata out;
  for (const std::string_view key : known_option_keys) {
    const auto found = metadata.find(std::string(key));
    if (found != metadata.end() && (found->second != "false" || key == dead_letter_key))
      out.insert(*found);
  }
  for (const ignored_option& one : ignored)
    out.erase(one.key);
  return out;
}

} // namespace

consumer_options options_of(const consumer_config& config) {
  consumer_options out;
  out.ignored = read_options(
      config.metadata,
      [&](std::string_view key, std::string_view value) -> std::optional<std::string_view> {
        if (key == dead_letter_key) return take_dead_letter(value, config, out.dead_letter);
        if (key == order_by_key) return take_order(value, config, out.order_by);
        if (key != nak_backoff_key) return std::nullopt;
        return take_switch(value, config.backoff.empty() ? "needs `backoff`" : "", out.nak_backoff);
      });
  return out;
}

stream_options options_of(const stream_config& config) {
  stream_options out;
  out.ignored = read_options(
      config.metadata,
      [&](std::string_view key, std::string_view value) -> std::optional<std::string_view> {
        if (key == sync_key) return check_sync_option(value, config);
        if (key == cold_after_key || key == local_bytes_key)
          return check_cold_option(key, value, config);
        if (key != linearizable_key) return std::nullopt;
        return take_switch(value, config.mirror ? "is not for a mirror, which may lag" : "",
                           out.linearizable);
      });
  return out;
}

asset_metadata options_in_force(const consumer_config& config) {
  return without_ignored(config.metadata, options_of(config).ignored);
}

asset_metadata options_in_force(const stream_config& config) {
  return without_ignored(config.metadata, options_of(config).ignored);
}

bool lacks_key_tokens(const consumer_config& config, const stream_config& stream) {
  const auto bits = static_cast<std::uint32_t>(options_of(config).order_by.value_or(key_tokens{}));
  const auto is_short = [bits](const std::string& filter) {
    return filter != any_tail && !filter.ends_with(".>")
           && token_buffer(filter).size() < static_cast<std::size_t>(std::bit_width(bits));
  };
  const auto are_short = [&](const std::vector<std::string>& filters) {
    return !filters.empty() && std::ranges::all_of(filters, is_short);
  };
  return are_short(config.filters())
         || (stream.sources.empty() && !stream.subject_transform && are_short(stream.subjects));
}

bool is_linearizable(const stream_config& config) {
  static const std::string key{linearizable_key};
  const auto found = config.metadata.find(key);
  return found != config.metadata.end() && found->second == "true" && !config.mirror;
}

bool is_lazy_stream(const stream_config& config) {
  static const std::string key{sync_key};
  const auto found = config.metadata.find(key);
  return found != config.metadata.end() && check_sync_option(found->second, config).empty();
}

bool stores_subject(const stream_config& stream, std::string_view subject) {
  return std::ranges::any_of(stream.subjects, [subject](const std::string& filter) {
    return matches_filter(subject, filter);
  });
}

std::string dead_letter_subject(const consumer_config& config, std::string_view from) {
  const std::vector<std::string> filters = config.filters();
  const auto takes = [from](const std::string& filter) { return matches_filter(from, filter); };
  if (!filters.empty() && std::ranges::none_of(filters, takes)) return {};
  return options_of(config).dead_letter;
}

refusal check_options(const consumer_config& config, const stream_config& stream) {
  const consumer_options options = options_of(config);
  std::optional<std::string> why = first_malformed(options.ignored);
  if (!why && !options.dead_letter.empty() && stores_subject(stream, options.dead_letter))
    why = "metadata " + std::string(dead_letter_key) + " must be a subject of another stream";
  if (!why) return std::nullopt;
  return make_api_error(api_errc::consumer_invalid_policy, *why);
}

refusal check_options(const stream_config& config) {
  const std::optional<std::string> why = first_malformed(options_of(config).ignored);
  return why ? invalid_config(*why) : std::nullopt;
}

} // namespace troupe

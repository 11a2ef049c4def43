#include "protocol/mqtt/topic.hpp"

#include <algorithm>
#include <array>

#include "protocol/mqtt/wire.hpp"
#include "protocol/subject/subject.hpp"
#include "protocol/text.hpp"

namespace troupe::mqtt {

namespace {

constexpr std::string_view share_prefix = "$share/";
constexpr std::string_view escaped_anywhere = " \t\r\n\f\x7F";
constexpr std::string_view refused_in_filters = "\t\r\n\f\x7F"; // as by nats-server

/// ASCII that is the same in a topic and in a subject, wherever it stands.
constexpr auto plain_bytes = [] {
  std::array<bool, 256> plain{};
  for (size_t c = '!'; c <= '~'; ++c)
    plain[c] = std::string_view("./+#*>").find(static_cast<char>(c)) == std::string_view::npos;
  return plain;
}();

bool is_escaped_anywhere(char c) { return escaped_anywhere.find(c) != std::string_view::npos; }

/// The usual name: no empty level, and plain bytes but for the separators.
bool swap_separators(std::string_view name, char from, char to, std::string& out) {
  out.assign(name);
  bool is_level_empty = true;
  for (char& c : out) {
    if (plain_bytes[static_cast<uint8_t>(c)]) {
      is_level_empty = false;
      continue;
    }
    if (c != from || is_level_empty) return false;
    c = to;
    is_level_empty = true;
  }
  return !is_level_empty;
}

void append_level(std::string& subject, std::string_view level) {
  if (level.empty()) subject += '/';
  const bool looks_wild = level == any_token || level == any_tail;
  for (const char c : level) {
    if (c == '.') subject += "//";
    else if (looks_wild || is_escaped_anywhere(c)) append_hex_escape(subject, '/', c);
    else subject += c;
  }
}

enum class wildcards : uint8_t { none, of_mqtt, of_nats_too };

bool convert_levels(std::string_view name, wildcards allowed, std::string& subject) {
  subject.clear();
  if (name.empty()) return false;
  for (size_t from = 0; from <= name.size();) {
    const size_t end = std::min(name.find('/', from), name.size());
    const std::string_view level = name.substr(from, end - from);
    const bool takes_nats = allowed == wildcards::of_nats_too;
    const bool is_any = level == "+" || (takes_nats && level == any_token);
    const bool is_tail = level == "#" || (takes_nats && level == any_tail);
    if (from > 0) subject += token_separator;
    if (is_any || is_tail) {
      if (allowed == wildcards::none || (is_tail && end != name.size())) return false;
      subject += is_any ? any_token : any_tail;
    } else if (level.find_first_of("+#") != std::string_view::npos) {
      return false;
    } else {
      append_level(subject, level);
    }
    from = end + 1;
  }
  return true;
}

/// The byte for which `rest`, which follows a `/`, begins with the two digits; else 0.
char unescaped(std::string_view rest) {
  for (const std::string_view some : {escaped_anywhere, std::string_view("*>")})
    for (const char c : some)
      if (rest.size() >= 2 && rest[0] == upper_hex_digits[c >> 4]
          && rest[1] == upper_hex_digits[c & 15])
        return c;
  return 0;
}

} // namespace

bool to_subject(std::string_view topic, std::string& subject) {
  return swap_separators(topic, '/', token_separator, subject)
         || (is_safe_text(topic) && convert_levels(topic, wildcards::none, subject));
}

bool to_topic(std::string_view subject, std::string& topic) {
  if (swap_separators(subject, token_separator, '/', topic)) return topic.size() <= max_text_bytes;
  topic.clear();
  for (size_t at = 0; at < subject.size(); ++at) {
    const char c = subject[at];
    const std::string_view rest = subject.substr(at + 1);
    if (c != '/') {
      topic += c == token_separator ? '/' : c;
    } else if (rest.starts_with('/')) {
      topic += '.';
      ++at;
    } else if (const char byte = unescaped(rest)) {
      topic += byte;
      at += 2;
    }
  }
  return !topic.empty() && topic.find_first_of("+#") == std::string::npos && is_safe_text(topic);
}

std::optional<converted_filter> convert_filter(std::string_view filter, version level) {
  converted_filter out;
  if (filter.starts_with(share_prefix)) {
    out.queue = percent_encoded(filter, is_escaped_anywhere);
    filter.remove_prefix(share_prefix.size());
    const size_t end = filter.find_first_of("/+#");
    if (end == 0 || end == std::string_view::npos || filter[end] != '/') return std::nullopt;
    filter.remove_prefix(end + 1);
  }
  if (filter.find_first_of(refused_in_filters) != std::string_view::npos) return std::nullopt;
  const auto allowed = level == version::v5 ? wildcards::of_mqtt : wildcards::of_nats_too;
  if (!convert_levels(filter, allowed, out.subject)) return std::nullopt;
  return out;
}

bool filter_matches(std::string_view filter, std::string_view subject) {
  if (subject.starts_with('$') && hides_dollar_topics(filter)) return false;
  const std::string_view parent = parent_of(filter);
  return matches_filter(subject, filter) || (!parent.empty() && matches_filter(subject, parent));
}

std::string_view share_name_of(std::string_view queue) {
  if (!queue.starts_with(share_prefix)) return queue;
  queue.remove_prefix(share_prefix.size());
  return queue.substr(0, queue.find('/'));
}

} // namespace troupe::mqtt

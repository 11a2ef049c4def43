#include "config/restore_flags.hpp"

#include <algorithm>

#include "protocol/jetstream/stream_rules.hpp"
#include "protocol/subject/subject.hpp"
#include "protocol/text.hpp"

namespace troupe::config {
namespace {

void append_comma_list(std::vector<std::string>& to, std::string_view text) {
  for (size_t at = 0; at <= text.size();) {
    const size_t end = std::min(text.find(',', at), text.size());
    to.emplace_back(trim_blanks(text.substr(at, end - at)));
    at = end + 1;
  }
}

} // namespace

std::optional<std::string> restore_flags::set(std::string_view flag, const std::string& text) {
  if (flag == "--to-account" || flag == "--cluster") {
    (flag == "--cluster" ? cluster : account) = text;
    return text.empty() ? "a name" : "";
  }
  if (flag == "--tag") {
    append_comma_list(tags, text);
    return std::ranges::count(tags, std::string()) > 0 ? "tags, parted by commas" : "";
  }
  if (flag == "--subjects") {
    append_comma_list(subjects, text);
    const auto is_valid = [](const std::string& one) { return is_valid_subject(one); };
    return std::ranges::all_of(subjects, is_valid) ? "" : "subjects, parted by commas";
  }
  if (flag != "--rename") return std::nullopt;
  const size_t equals = text.rfind('=');
  const std::string from = text.substr(0, equals), to = text.substr(equals + 1);
  if (equals == std::string::npos || !is_asset_name(from) || !is_asset_name(to))
    return "two names of streams as OLD=NEW";
  return names.emplace(from, to).second ? "" : "each stream once";
}

std::string restore_flags::check(bool has_stream) const {
  if (no_placement && has_placement()) return "--no-placement excludes --cluster and --tag";
  return !subjects.empty() && !has_stream ? "--subjects needs --stream" : "";
}

} // namespace troupe::config

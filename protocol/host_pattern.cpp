#include "protocol/host_pattern.hpp"

#include <algorithm>
#include <ranges>

#include "protocol/text.hpp"

namespace troupe {
namespace {

bool is_host_label(std::string_view label) {
  const auto is_allowed = [](char c) {
    return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') || c == '-'
           || c == '_';
  };
  return !label.empty() && label.front() != '-' && std::ranges::all_of(label, is_allowed);
}

bool is_host_name(std::string_view name) {
  return !name.empty() && std::ranges::all_of(name | std::views::split('.'), [](auto label) {
    return is_host_label(std::string_view(label.begin(), label.end()));
  });
}

} // namespace

bool matches_host(std::string_view pattern, std::string_view host) {
  const std::string_view name = host.substr(0, host.size() - (host.ends_with('.') ? 1 : 0));
  const bool has_star = pattern.starts_with("*.");
  const std::string_view fixed = pattern.substr(has_star ? 2 : 0);
  if (!is_host_name(name) || !is_host_name(fixed))
    return !name.empty() && same_ignoring_case(pattern, host);
  if (!has_star) return same_ignoring_case(fixed, name);
  const size_t dot = name.find('.');
  return dot != std::string_view::npos && same_ignoring_case(fixed, name.substr(dot + 1));
}

} // namespace troupe

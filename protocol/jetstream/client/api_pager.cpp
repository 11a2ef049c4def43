#include "protocol/jetstream/client/api_pager.hpp"

#include <algorithm>

#include "protocol/client/go_quote.hpp"

namespace troupe {
namespace {

constexpr std::size_t page_overlap = 32, most_list_restarts = 16, most_list_pages = 100'000;

std::string_view listed_name(json_value entry) {
  if (entry.is_text()) return entry.text();
  return entry["name"].exists() ? entry["name"].text() : entry["config"]["name"].text();
}

} // namespace

result<std::vector<json_value>> api_pager::take(const api_response& page) {
  if (const auto ok = page.outcome(); !ok) return ok.error();
  const bool has_streams = page["streams"].exists();
  if (const auto missing = page["missing"].items(); !missing.empty())
    return error{errc::unavailable, (has_streams ? "stream " : "consumer ")
                                        + go_quote(missing.front().text()) + " does not answer"};
  if (++pages_ > most_list_pages || restarts_ > most_list_restarts)
    return error{errc::unavailable, "the list changes faster than it can be read"};
  std::vector<json_value> entries = page[has_streams ? "streams" : "consumers"].items();
  std::ranges::sort(entries, {}, listed_name);
  if (expects_overlap_ && (entries.empty() || listed_name(entries.front()) > last_name_)) {
    ++restarts_;
    offset_ = 0;
    expects_overlap_ = false;
    return std::vector<json_value>();
  }
  is_done_ = entries.empty() || offset_ + entries.size() >= page["total"].number();
  const std::size_t overlap = std::min(page_overlap, entries.size() / 2);
  offset_ += entries.size() - overlap;
  expects_overlap_ = overlap > 0;
  std::erase_if(entries, [this](json_value one) { return listed_name(one) <= last_name_; });
  if (!entries.empty()) last_name_ = listed_name(entries.back());
  return entries;
}

result<void> for_each_listed(const page_source& fetch,
                             const std::function<result<void>(json_value)>& visit) {
  for (api_pager pager; !pager.is_done();) {
    const auto body = fetch(pager.offset());
    if (!body) return body.error();
    const api_response page(*body);
    const auto entries = pager.take(page);
    if (!entries) return entries.error();
    for (const json_value one : *entries)
      if (auto ok = visit(one); !ok) return ok;
  }
  return {};
}

result<std::vector<std::string>> all_listed_names(const page_source& fetch) {
  std::vector<std::string> names;
  const auto ok = for_each_listed(fetch, [&names](json_value one) {
    names.emplace_back(listed_name(one));
    return result<void>{};
  });
  if (!ok) return ok.error();
  return names;
}

} // namespace troupe

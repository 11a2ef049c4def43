#include "storage/cold/blob_store.hpp"

#include <algorithm>
#include <ranges>

#include "protocol/client/go_quote.hpp"
#include "protocol/text.hpp"

namespace troupe::storage {
namespace {

constexpr size_t max_blob_name_bytes = 200;

} // namespace

bool is_blob_name(std::string_view name) {
  const auto is_allowed = [](char c) {
    return is_letter(c) || is_digit(c) || c == '-' || c == '_' || c == '.';
  };
  const auto is_word = [&](const auto& word) {
    return !word.empty() && word.front() != '.' && std::ranges::all_of(word, is_allowed);
  };
  return !name.empty() && name.size() <= max_blob_name_bytes
         && std::ranges::all_of(std::views::split(name, '/'), is_word);
}

result<void> check_blob_name(std::string_view name) {
  if (is_blob_name(name)) return {};
  return error{errc::malformed,
               go_quote(name.substr(0, max_blob_name_bytes)) + " is not the name of an object"};
}

} // namespace troupe::storage

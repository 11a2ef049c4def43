#include "storage/backup/backup_key.hpp"

#include <algorithm>

#include "protocol/text.hpp"
#include "protocol/utf8.hpp"

namespace troupe::storage {

result<std::string> read_backup_key(std::string_view file) {
  constexpr std::size_t least_characters = 32;
  const auto refuse = [](const std::string& why) {
    return error{errc::malformed,
                 why + "; it has to hold only a key, such as `openssl rand -base64 32` prints"};
  };
  const auto is_of_key = [](char c) {
    return is_letter(c) || is_digit(c) || c == '+' || c == '/' || c == '=' || c == '-' || c == '_';
  };
  if (file.size() > max_key_file_bytes) return refuse("it has more than 4 KiB");
  const auto text = utf8_of_file(file);
  if (!text) return refuse(text.error().context);
  std::string key;
  std::size_t number = 1;
  for (std::string_view rest = *text; !rest.empty(); ++number) {
    const std::size_t end = std::min(rest.find_first_of("\r\n"), rest.size());
    const std::string_view line = trim_blanks(rest.substr(0, end));
    if (!std::ranges::all_of(line, is_of_key))
      return refuse("line " + std::to_string(number)
                    + " has other characters than letters, digits and + / = - _");
    key += line;
    rest.remove_prefix(end);
    if (!rest.empty()) rest.remove_prefix(rest.starts_with("\r\n") ? 2 : 1);
  }
  if (key.empty()) return refuse("it is empty");
  if (key.size() < least_characters) return refuse("it has fewer than 32 characters");
  return key;
}

} // namespace troupe::storage

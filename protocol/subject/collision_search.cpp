#include "protocol/subject/collision_search.hpp"

namespace troupe {
namespace {

constexpr size_t tokens_per_weight = 8, bytes_per_weight = 128;

// Most tokens have a few bytes, for which a call of memchr or memcmp costs more than its work.

inline std::string_view token_from(std::string_view key, size_t at) {
  constexpr size_t short_token = 8;
  size_t end = at;
  while (end < key.size() && key[end] != token_separator)
    if (++end - at == short_token) end = std::min(key.find(token_separator, end), key.size());
  return {key.data() + at, end - at};
}

inline char first_byte(std::string_view token) { return token.empty() ? '\0' : token.front(); }

/// The relations of subject.hpp take some tokens that merely begin with a wildcard for one.
inline bool may_be_wildcard(char first) { return first == '*' || first == '>'; }

inline bool sorts_before(std::string_view a, std::string_view b) {
  const auto x = static_cast<unsigned char>(first_byte(a));
  const auto y = static_cast<unsigned char>(first_byte(b));
  return x != y ? x < y : a < b;
}

struct shared_start {
  size_t tokens = 0, bytes = 0;
};

/// The tokens that both begin with, each with the dot behind it.
inline shared_start shared_start_of(std::string_view a, std::string_view b) {
  const size_t most = std::min(a.size(), b.size());
  size_t tokens = 0, bytes = 0;
  for (; bytes < most && a[bytes] == b[bytes]; ++bytes)
    tokens += static_cast<size_t>(a[bytes] == token_separator);
  while (bytes > 0 && a[bytes - 1] != token_separator)
    --bytes;
  return {tokens, bytes};
}

} // namespace

size_t subject_weight(std::string_view subject) {
  if (subject.empty()) return 1;
  return 1
         + std::max((num_tokens(subject) - 1) / tokens_per_weight,
                    (subject.size() - 1) / bytes_per_weight);
}

size_t total_weight(std::span<const std::string> subjects) {
  size_t sum = 0;
  for (const std::string& subject : subjects)
    sum += subject_weight(subject);
  return sum;
}

collision_search::verdict collision_search::look_at(std::string_view key) {
  budget_.spend(1 + key.size() / bytes_per_weight);
  if (how_ == reach::earlier && key >= filter_) return verdict::end;
  // Each token before a dot in the last jump's target fits the filter.
  constexpr size_t most_skipped_bytes = 64; // long tokens are quicker with memcmp
  auto [n, prefix] = shared_start_of(key.substr(0, most_skipped_bytes), target_);
  budget_.spend(n / tokens_per_weight);
  while (prefix <= key.size()) {
    if (n == tokens_.size()) return jump_behind(key.substr(0, prefix));
    const std::string_view own = tokens_[n++], theirs = token_from(key, prefix);
    const char own_first = first_byte(own), their_first = first_byte(theirs);
    const bool takes_any = how_ != reach::covering && may_be_wildcard(own_first);
    if ((their_first == '>' && theirs.size() == 1)
        || (own_first == '>' && own.size() == 1 && takes_any))
      return confirm(key);
    const bool differs = own_first != their_first || own.size() != theirs.size();
    if (!takes_any && !may_be_wildcard(their_first)
        && (differs || (own.size() > 1 && own != theirs)))
      return jump_within(key, prefix, own);
    if (n % tokens_per_weight == 0) budget_.spend(1);
    prefix += theirs.size() + 1;
  }
  return n == tokens_.size() ? confirm(key) : verdict::next;
}

collision_search::verdict collision_search::confirm(std::string_view key) {
  budget_.spend(weight_ + subject_weight(key));
  const bool holds =
      how_ == reach::covering ? is_subset_match(filter_, key) : subjects_collide(filter_, key);
  return holds ? verdict::found : verdict::next;
}

collision_search::verdict collision_search::jump_within(std::string_view key, size_t prefix,
                                                        std::string_view wanted) {
  const std::string_view rest = key.substr(prefix);
  // "a-b" sorts between "a" and "a.b".
  if (!wanted.empty() && rest.starts_with(wanted) && rest.substr(wanted.size()) < ".") {
    target_.assign(key.substr(0, prefix + wanted.size())).push_back(token_separator);
    return verdict::jump;
  }
  std::string_view nearest;
  for (const std::string_view start :
       {any_token, any_tail, wanted.substr(0, rest.size() + bytes_per_weight)})
    if (sorts_before(rest, start) && (nearest.empty() || sorts_before(start, nearest)))
      nearest = start;
  if (nearest.empty()) return jump_behind(key.substr(0, prefix));
  target_.assign(key.substr(0, prefix)).append(nearest);
  return verdict::jump;
}

collision_search::verdict collision_search::jump_behind(std::string_view prefix) {
  if (prefix.empty()) return verdict::end;
  ++target_.assign(prefix).back(); // its last dot
  return verdict::jump;
}

} // namespace troupe

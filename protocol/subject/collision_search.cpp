#include "protocol/subject/collision_search.hpp"

namespace troupe {
namespace {

constexpr size_t tokens_per_weight = 8, bytes_per_weight = 128;

/// The relations of subject.hpp take some tokens that merely begin with a wildcard for one.
bool may_be_wildcard(std::string_view token) {
  return token.starts_with('*') || token.starts_with('>');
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
  size_t n = 0, prefix = 0;
  for (const std::string_view theirs : subject_tokens{key}) {
    if (n == tokens_.size()) return jump_behind(key.substr(0, prefix));
    const std::string_view own = tokens_[n++];
    const bool takes_any = how_ != reach::covering && may_be_wildcard(own);
    if (theirs == any_tail || (takes_any && own == any_tail)) return confirm(key);
    if (!takes_any && !may_be_wildcard(theirs) && own != theirs)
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
    if (start > rest && (nearest.empty() || start < nearest)) nearest = start;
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

// Finds the subjects of a sorted map that may collide with a filter, with bounded work.
//
// Pure. The map serves as a trie: after a token that cannot match, the search jumps to the next key
// that can. Only a wildcard of the filter makes it visit all tokens at that place.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <span>
#include <string>
#include <string_view>

#include "protocol/subject/subject.hpp"

namespace troupe {

/// How many ordinary subjects it counts as: one for each 8 tokens or 128 bytes begun.
size_t subject_weight(std::string_view subject);
size_t total_weight(std::span<const std::string> subjects);

/// Counts comparisons of ordinary subjects.
class comparison_budget {
public:
  explicit comparison_budget(size_t comparisons) : left_(comparisons) {}
  /// False once it is spent.
  bool spend(size_t comparisons) {
    left_ -= std::min(comparisons, left_);
    return !is_spent();
  }
  /// A search has then ended early, so finding nothing proves nothing.
  bool is_spent() const { return left_ == 0; }

private:
  size_t left_;
};

class collision_search {
public:
  enum class reach : uint8_t {
    colliding, // by subjects_collide
    earlier,   // the same, among the keys that sort before the filter
    covering,  // the filter is a subset of the key, by is_subset_match
  };

  /// Both have to outlive the search.
  collision_search(std::string_view filter, comparison_budget& budget, reach how = reach::colliding)
      : filter_(filter), tokens_(filter), weight_(subject_weight(filter)), budget_(budget),
        how_(how) {}

  /// Calls `test` for each entry that it finds, until that returns true.
  template <class Map, class F>
  bool any_of(const Map& sorted, F test) {
    constexpr size_t comparisons_of_jump = 3;
    for (auto at = sorted.begin(); at != sorted.end() && !budget_.is_spent();) {
      const verdict seen = look_at(at->first);
      if (seen == verdict::end) break;
      if (seen == verdict::found && test(*at)) return true;
      if (++at == sorted.end() || seen != verdict::jump || at->first >= target_) continue;
      budget_.spend(comparisons_of_jump);
      at = sorted.lower_bound(target_);
    }
    return false;
  }

private:
  enum class verdict : uint8_t { found, next, jump, end };

  verdict look_at(std::string_view key);
  verdict confirm(std::string_view key);
  /// The key's token behind `prefix` bytes does not match `wanted`.
  verdict jump_within(std::string_view key, size_t prefix, std::string_view wanted);
  verdict jump_behind(std::string_view prefix);

  std::string_view filter_;
  token_buffer tokens_;
  size_t weight_;
  comparison_budget& budget_;
  reach how_;
  std::string target_; // of a jump
};

} // namespace troupe

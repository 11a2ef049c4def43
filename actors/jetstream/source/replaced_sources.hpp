// The last positions of the sources that edits have replaced, by their origins.
//
// A source's key has its filters and transforms, so an edit removes one source and adds another.
// The successor begins at the oldest position of those that it replaces. Its consumer may deliver
// messages that they have copied: those of a source that was further, and those that a work queue
// had not seen confirmed. The successor leaves out exactly these, and copies the others.
//
// Pure.
#pragma once

#include <algorithm>
#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "protocol/jetstream/source_state.hpp"

namespace troupe::jetstream {

class replaced_sources {
public:
  void add(const source_state& state) {
    // A successor that has not begun has copied nothing itself.
    if (state.at.sequence == 0 || state.edit == source_edit::pending || size_ == max_size) return;
    origin& of = origins_[std::string(origin_in_key(state.key))];
    const auto [known, is_new] = of.by_key.try_emplace(state.key, state);
    if (is_new) ++size_;
    else if (known->second.at.sequence < state.at.sequence) known->second = state;
    of.end = std::max(of.end, state.at.sequence);
  }
  /// Drops the origins for which `is_needed` returns false.
  void keep_only(const std::function<bool(std::string_view)>& is_needed) {
    std::erase_if(origins_, [&](const auto& one) {
      if (is_needed(one.first)) return false;
      size_ -= one.second.by_key.size();
      return true;
    });
  }
  bool empty() const { return origins_.empty(); }

  /// Returns up to `max` keys that have the origin of this one.
  std::vector<std::string> keys_beside(std::string_view key, std::size_t max) const {
    std::vector<std::string> keys;
    if (const auto of = origins_.find(origin_in_key(key)); of != origins_.end())
      for (auto it = of->second.by_key.begin(); it != of->second.by_key.end() && keys.size() < max;
           ++it)
        keys.push_back(it->first);
    return keys;
  }
  /// Returns the highest position in the origin of the source with this key.
  std::uint64_t end_for(std::string_view key) const {
    const auto of = origins_.find(origin_in_key(key));
    return of == origins_.end() ? 0 : of->second.end;
  }
  /// Returns whether this is the exact anchor of one that has the origin of the key.
  bool has_anchor(std::string_view key, const history_anchor& anchor) const {
    const auto of = origins_.find(origin_in_key(key));
    return of != origins_.end() && std::ranges::any_of(of->second.by_key, [&](const auto& one) {
             return one.second.at.has_exact_anchor() && one.second.at.anchor == anchor;
           });
  }

  /// Returns whether one of them has copied this message. Up to the sequence `checked`, the caller
  /// compares the histories; beyond it, a message that is newer than an anchor counts as new.
  bool has_copied(std::string_view key, const history_anchor& message, std::string_view subject,
                  std::uint64_t checked) const {
    const auto of = origins_.find(origin_in_key(key));
    if (of == origins_.end() || message.sequence > of->second.end) return false;
    return std::ranges::any_of(of->second.by_key, [&](const auto& one) {
      const history_position& at = one.second.at;
      const bool is_new = message.sequence > checked && message.sequence <= at.anchor.sequence
                          && message.time > at.anchor.time;
      return message.sequence <= at.sequence && !is_new && key_matches(one.first, subject);
    });
  }

  /// Returns the lines for the checkpoint, each with a line end before it.
  std::string lines() const {
    std::string text;
    for (const auto& [name, of] : origins_)
      for (const auto& [key, state] : of.by_key)
        text.append({'\n', replaced_source_prefix}).append(write_source_state(state));
    return text;
  }

private:
  /// Twice the sources that a stream can have. Beyond it, a successor may copy a message again.
  static constexpr std::size_t max_size = 8192;

  struct origin {
    std::map<std::string, source_state> by_key;
    std::uint64_t end = 0;
  };

  std::map<std::string, origin, std::less<>> origins_;
  std::size_t size_ = 0;
};

} // namespace troupe::jetstream

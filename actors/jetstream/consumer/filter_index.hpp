// Finds the items whose filters match a subject, without a look at the others: a trie of tokens,
// with one look-up for each token and wildcard branch. The last result is remembered. Pure.
#pragma once

#include <algorithm>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "protocol/subject/subject.hpp"

namespace troupe::jetstream {

template <class T>
class filter_index {
public:
  void add(const std::vector<std::string>& filters, T* item) {
    for (const std::string& filter : filters) {
      node_id at = root;
      for (const std::string_view token : subject_tokens{filter})
        at = add_child(at, token);
      nodes_[at].items.push_back(item);
    }
    last_subject_.clear();
  }

  /// The same filters as in add().
  void remove(const std::vector<std::string>& filters, T* item) {
    for (const std::string& filter : filters) {
      node_id at = root;
      for (const std::string_view token : subject_tokens{filter}) {
        const node_id next = child(at, token);
        if (--nodes_[next].filters == 0) {
          set_wildcard(at, token, root);
          nodes_[at].children.erase(nodes_[at].children.find(token));
          unused_.push_back(next);
        }
        at = next;
      }
      std::erase(nodes_[at].items, item);
    }
    last_subject_.clear();
  }

  /// Each item once. Valid until the next call. The empty subject matches `>` only.
  const std::vector<T*>& match(std::string_view subject) {
    if (subject == last_subject_ && !subject.empty()) return found_;
    last_subject_ = subject;
    return search(subject, [this](node_id at, std::string_view token) {
      const node& in = nodes_[at];
      collect(in.tail);
      if (token.empty()) return;
      if (in.any != root) next_.push_back(in.any);
      if (token == any_token || token == any_tail) return;
      if (const node_id same = child(at, token); same != root) next_.push_back(same);
    });
  }

  /// The same for a filter: at least the items with one for which subjects_collide() holds.
  const std::vector<T*>& colliding(std::string_view filter) {
    last_subject_.clear();
    return search(filter, [this](node_id at, std::string_view token) {
      const node& in = nodes_[at];
      if (token == any_tail) return collect_below(at);
      collect(in.tail);
      const bool takes_any = token.starts_with('*') || token.starts_with('>');
      for (const std::string_view start : {takes_any ? "" : "*", ">"}) {
        for (auto one = in.children.lower_bound(start);
             one != in.children.end() && one->first.starts_with(start); ++one, ++steps_)
          next_.push_back(one->second);
        if (takes_any) return;
      }
      if (const node_id same = child(at, token); same != root) next_.push_back(same);
    });
  }

  /// The nodes that all searches so far have looked at.
  std::uint64_t steps() const { return steps_; }

private:
  using node_id = std::uint32_t;
  static constexpr node_id root = 0; // as a child: none

  struct node {
    std::map<std::string, node_id, std::less<>> children;
    node_id any = root, tail = root; // the children `*` and `>`
    std::size_t filters = 0;         // that end here or below
    std::vector<T*> items;
  };

  node_id child(node_id at, std::string_view token) const {
    const auto found = nodes_[at].children.find(token);
    return found == nodes_[at].children.end() ? root : found->second;
  }

  void set_wildcard(node_id at, std::string_view token, node_id to) {
    if (token == any_token) nodes_[at].any = to;
    if (token == any_tail) nodes_[at].tail = to;
  }

  node_id add_child(node_id at, std::string_view token) {
    node_id next = child(at, token);
    if (next == root) {
      if (unused_.empty()) {
        nodes_.emplace_back();
        unused_.push_back(static_cast<node_id>(nodes_.size() - 1));
      }
      next = unused_.back();
      nodes_[at].children.emplace(token, next);
      unused_.pop_back();
      set_wildcard(at, token, next);
    }
    ++nodes_[next].filters;
    return next;
  }

  /// descend(node, token) collects items, and puts the children to follow into next_.
  template <class F>
  const std::vector<T*>& search(std::string_view subject, const F& descend) {
    found_.clear();
    level_.assign(1, root);
    for (const std::string_view token : subject_tokens{subject}) {
      next_.clear();
      steps_ += level_.size();
      for (const node_id at : level_)
        descend(at, token);
      level_.swap(next_);
      if (level_.empty()) break;
    }
    for (const node_id at : level_)
      collect(at);
    if (found_.size() > 1) {
      std::sort(found_.begin(), found_.end());
      found_.erase(std::unique(found_.begin(), found_.end()), found_.end());
    }
    return found_;
  }

  void collect(node_id at) {
    if (at != root) found_.insert(found_.end(), nodes_[at].items.begin(), nodes_[at].items.end());
  }

  void collect_below(node_id top) {
    for (std::vector<node_id> left{top}; !left.empty(); ++steps_) {
      const node_id at = left.back();
      left.pop_back();
      collect(at);
      for (const auto& [token, below] : nodes_[at].children)
        left.push_back(below);
    }
  }

  // Flat, since a filter may have any depth. A vector would move all nodes in one turn.
  std::deque<node> nodes_ = std::deque<node>(1);
  std::vector<node_id> unused_, level_, next_;
  std::string last_subject_;
  std::vector<T*> found_;
  std::uint64_t steps_ = 0;
};

} // namespace troupe::jetstream

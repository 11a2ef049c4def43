// The subjects of a stream, sorted, each with its number of messages, the first and the last one.
//
// Leaves of about 1 KiB hold the subjects one behind the other, each without what it has in common
// with the one before, followed by 16 bytes of state. Above them are two levels of separators. That
// takes 31 to 58 bytes per subject, a third of a tree with pointers, and subjects come in order.
//
// A leaf grows by 12 bytes for each subject when one of them first has messages in paged segments.
//
// Pure. Owned by its store.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "protocol/jetstream/sequence.hpp"

namespace troupe::storage {

/// How many bytes at the front are equal.
size_t common_bytes(std::string_view a, std::string_view b);

class subject_table {
  struct leaf;

public:
  struct entry {
    uint32_t messages = 0; // in its chain
    stream_seq first{};    // of those; 0 if it has only paged ones
    stream_seq last{};     // of all
    uint64_t paged = 0;    // the messages before its chain
    /// None of those is before it. From here on, each of its sequences that is no gap is counted.
    stream_seq paged_first{};

    uint64_t total() const { return messages + paged; }
  };

  subject_table();
  ~subject_table();
  subject_table(const subject_table&) = delete;
  subject_table& operator=(const subject_table&) = delete;

  size_t size() const { return size_; }
  std::optional<entry> find(std::string_view subject) const;
  /// Sequences of all entries lie within 2^48 of each other.
  void put(std::string_view subject, const entry& e);
  /// Puts an entry without paged messages only if the subject is new; otherwise returns what is
  /// there.
  std::optional<entry> insert(std::string_view subject, const entry& e);
  void erase(std::string_view subject);
  void clear();

  /// visit(subject, entry) -> bool for the subjects from `from` on, in the order of their bytes;
  /// false ends it. No subject may come or go meanwhile, or get its first paged messages.
  template <class F>
  void visit(std::string_view from, F&& visit) const;

  size_t memory() const;

  /// Fills an empty table with subjects in ascending order; ignores one that is out of order.
  class appender {
  public:
    /// No entry begins before `origin`.
    appender(subject_table& table, stream_seq origin) : table_(table) { table.origin_ = origin; }
    /// The subject of the next add(), which need not come.
    void name(std::string_view subject);
    void add(const entry& e);

  private:
    void begin_leaf();

    subject_table& table_;
    leaf* leaf_ = &table_.levels_.back().leaves.back();
    std::string buffer_;
    std::string_view subject_; // in the buffer
    size_t shared_ = 0;        // with the last one that was added
    bool is_named_ = false;
  };

private:
  static constexpr size_t leaf_bytes = 1024;
  static constexpr size_t narrow_bytes = 16, wide_bytes = 28; // of a state
  static constexpr size_t level_leaves = 1024;

  struct leaf {
    char* data = nullptr;
    uint32_t used = 0;
    uint32_t capacity : 24 = 0;
    uint32_t state_bytes : 8 = narrow_bytes;
  };
  struct level {
    std::vector<std::string> heads; // at or before the first subject of each leaf
    std::vector<leaf> leaves;
  };
  /// One subject as it stands in a leaf.
  struct item {
    size_t shared = 0; // bytes in common with the one before
    std::string_view rest;
    char* state = nullptr;
    size_t end = 0; // where the next one begins
  };
  struct spot {
    size_t level = 0;
    size_t leaf = 0;
    size_t at = 0;          // of the subject, or where it would be
    size_t shared = 0;      // bytes it has in common with the one before
    size_t next_shared = 0; // and with the one that stands at `at`
    bool found = false;
  };
  struct state_place {
    char* at = nullptr;
    size_t bytes = 0;
  };
  /// A subject that was looked up lately, while no subject has come or gone.
  struct recent {
    std::string subject;
    state_place state;
    uint64_t version = 0;
  };

  static size_t length_bytes(size_t n) { return n < 0xff ? 1 : 3; }
  static char* put_length(char* to, size_t n);
  static item read_item(const leaf& l, size_t at);
  static char* put_item(char* to, size_t shared, std::string_view rest);
  /// Without its state.
  static size_t text_bytes(size_t shared, size_t rest) {
    return length_bytes(shared) + length_bytes(rest) + rest;
  }
  static void resize(leaf& l, size_t bytes);

  leaf& leaf_at(const spot& s) { return levels_[s.level].leaves[s.leaf]; }
  spot locate(std::string_view subject) const;
  state_place find_state(std::string_view subject, spot& s) const;
  void insert_at(const spot& s, std::string_view subject, const entry& e);
  void split(size_t level, size_t leaf);
  void drop_leaf(size_t level, size_t leaf);
  void widen(leaf& l);
  entry load(state_place state) const;
  void store(state_place state, const entry& e) const;

  std::vector<std::string> firsts_; // head of each level
  std::vector<level> levels_;
  size_t size_ = 0;
  uint64_t version_ = 1; // changes whenever a subject comes or goes
  stream_seq origin_{};  // stored sequences count from here
  mutable std::array<recent, 64> recent_;
};

template <class F>
void subject_table::visit(std::string_view from, F&& visit) const {
  const spot begin = locate(from);
  std::string subject;
  size_t i = begin.leaf;
  for (size_t l = begin.level; l < levels_.size(); ++l, i = 0)
    for (; i < levels_[l].leaves.size(); ++i) {
      const leaf& in = levels_[l].leaves[i];
      const size_t skipped = l == begin.level && i == begin.leaf ? begin.at : 0;
      for (size_t at = 0; at < in.used;) {
        const item here = read_item(in, at);
        subject.resize(here.shared);
        subject.append(here.rest);
        if (at >= skipped && !visit(std::string_view{subject}, load({here.state, in.state_bytes})))
          return;
        at = here.end;
      }
    }
}

} // namespace troupe::storage

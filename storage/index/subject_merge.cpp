#include "storage/index/subject_merge.hpp"

#include <algorithm>
#include <bit>
#include <cstring>
#include <utility>

#include "storage/bytes.hpp"

namespace troupe::storage {
namespace {

constexpr size_t column_bytes = 5;
/// So many bytes are copied without a call.
constexpr size_t short_rest = 16;

/// The first column that differs (later ones sort first), its bytes, and how many it has.
uint64_t offset_value_code(const subject_cursor& of, size_t shared) {
  const uint64_t column = shared / column_bytes, at = column * column_bytes;
  const uint64_t bytes = std::byteswap(format::get<uint64_t>(&of.buffer[at])) >> 24;
  return (0x7fff - column) << 48 | bytes << 8 | std::min(column_bytes, of.subject.size() - at);
}

} // namespace

subject_merge::subject_merge(std::vector<subject_cursor> cursors)
    : cursors_(std::move(cursors)), tree_(cursors_.size()) {
  tree_[0] = winner_below(1);
}

subject_merge::contestant subject_merge::advance(uint32_t cursor) {
  subject_cursor& c = cursors_[cursor];
  format::byte_reader fields{{c.encoded.data() + c.at, c.encoded.size() - c.at}};
  // There are more cursors than the processor reads ahead for.
  __builtin_prefetch(c.encoded.data() + std::min(c.at + 128, c.encoded.size()));
  const uint64_t shared = fields.number();
  const std::string_view rest = fields.sized();
  c.entry.messages = static_cast<uint32_t>(fields.number());
  c.entry.first = c.first + fields.number();
  c.entry.last = c.entry.first + fields.number();
  const size_t size = shared + rest.size();
  if (!fields.ok() || shared > c.subject.size() || size > UINT16_MAX) {
    std::string().swap(c.encoded); // memory that the table can use without a page fault
    c.at = 0;
    return {exhausted, cursor};
  }
  // Zeros follow the subject, for its last column.
  if (c.buffer.size() < size + short_rest) c.buffer.resize(size + short_rest);
  if (rest.size() <= short_rest && fields.rest().size() >= short_rest)
    std::memcpy(&c.buffer[shared], rest.data(), short_rest);
  else rest.copy(&c.buffer[shared], rest.size());
  format::put(&c.buffer[size], uint64_t{0});
  c.subject = {c.buffer.data(), size};
  c.at = c.encoded.size() - fields.rest().size();
  return {offset_value_code(c, shared), cursor};
}

subject_merge::contestant subject_merge::play_by_text(contestant& node, contestant other) const {
  if (node.code == exhausted) return other;
  const subject_cursor &a = cursors_[node.cursor], &b = cursors_[other.cursor];
  const size_t shared = common_bytes(a.subject, b.subject);
  const uint64_t of_a = offset_value_code(a, shared), of_b = offset_value_code(b, shared);
  if (of_a < of_b || (of_a == of_b && node.cursor < other.cursor)) std::swap(node, other);
  node.code = std::max(of_a, of_b);
  return other;
}

inline subject_merge::contestant subject_merge::play(contestant& node, contestant other) const {
  if (node.code == other.code) return play_by_text(node, other);
  // A swap without a branch, which no processor could predict.
  const uint64_t swaps = uint64_t{0} - static_cast<uint64_t>(node.code < other.code);
  const uint64_t codes = (node.code ^ other.code) & swaps;
  const uint32_t cursors = (node.cursor ^ other.cursor) & static_cast<uint32_t>(swaps);
  node = {node.code ^ codes, node.cursor ^ cursors};
  return {other.code ^ codes, other.cursor ^ cursors};
}

subject_merge::contestant subject_merge::winner_below(size_t node) {
  if (node >= tree_.size()) return advance(static_cast<uint32_t>(node - tree_.size()));
  tree_[node] = winner_below(2 * node);
  return play(tree_[node], winner_below(2 * node + 1));
}

[[gnu::flatten]] bool subject_merge::step() {
  const uint64_t of_same = offset_value_code(*front(), front()->subject.size());
  contestant winner = advance(tree_[0].cursor);
  if (winner.code >= runner_up_) {
    uint64_t lowest = exhausted;
    for (size_t node = (tree_.size() + winner.cursor) / 2; node > 0; node /= 2) {
      winner = play(tree_[node], winner);
      lowest = std::min(lowest, tree_[node].code);
    }
    runner_up_ = winner.cursor == tree_[0].cursor ? lowest : 0;
  }
  tree_[0] = winner;
  return winner.code == of_same;
}

} // namespace troupe::storage

#include "storage/index/subject_table.hpp"

#include <algorithm>
#include <bit>
#include <cstdlib>
#include <cstring>
#include <new>
#include <string>
#include <string_view>
#include <utility>

#include "storage/bytes.hpp"

namespace troupe::storage {
namespace {

size_t read_length(const char*& at) {
  const auto first = static_cast<uint8_t>(*at++);
  if (first < 0xff) return first;
  uint16_t wide;
  std::memcpy(&wide, at, sizeof wide);
  at += sizeof wide;
  return wide;
}

/// Without a call for the usual length of what a subject does not share.
void copy_bytes(char* to, std::string_view bytes) {
  const size_t n = bytes.size();
  if (n >= 8 && n <= 16) {
    std::memcpy(to, bytes.data(), 8);
    std::memcpy(to + n - 8, bytes.data() + n - 8, 8);
  } else if (n > 0) {
    std::memcpy(to, bytes.data(), n);
  }
}

/// Cheap: only chooses a place among the recent ones.
size_t place_of(std::string_view subject) {
  uint64_t end = 0;
  const size_t n = std::min<size_t>(subject.size(), 8);
  if (n > 0) std::memcpy(&end, subject.data() + subject.size() - n, n);
  return ((end + subject.size()) * 0x9e3779b97f4a7c15) >> 58;
}

/// The first head is never after the subject.
size_t last_not_after(const std::vector<std::string>& heads, std::string_view subject) {
  const auto at = std::upper_bound(heads.begin() + 1, heads.end(), subject,
                                   [](std::string_view a, std::string_view b) { return a < b; });
  return static_cast<size_t>(at - heads.begin()) - 1;
}

} // namespace

size_t common_bytes(std::string_view a, std::string_view b) {
  const size_t n = std::min(a.size(), b.size());
  size_t i = 0;
  for (; i + 8 <= n; i += 8)
    if (const uint64_t differ = format::get<uint64_t>(&a[i]) ^ format::get<uint64_t>(&b[i]))
      return i + static_cast<size_t>(std::countr_zero(differ)) / 8;
  while (i < n && a[i] == b[i])
    ++i;
  return i;
}

[[gnu::flatten]] void subject_table::appender::name(std::string_view subject) {
  const size_t shared = common_bytes(subject_, subject);
  const bool is_greater =
      shared < subject.size()
      && (shared == subject_.size()
          || static_cast<uint8_t>(subject[shared]) > static_cast<uint8_t>(subject_[shared]));
  is_named_ = is_greater || subject_.data() == nullptr; // or the first
  if (!is_named_) return;
  if (buffer_.size() < subject.size()) buffer_.resize(subject.size());
  copy_bytes(&buffer_[shared], subject.substr(shared));
  subject_ = {buffer_.data(), subject.size()};
  shared_ = std::min(shared_, shared);
}

[[gnu::noinline]] void subject_table::appender::begin_leaf() {
  const std::string_view separator = subject_.substr(0, std::exchange(shared_, 0) + 1);
  if (table_.levels_.back().leaves.size() == level_leaves) {
    table_.levels_.emplace_back();
    table_.firsts_.emplace_back(separator);
  }
  table_.levels_.back().heads.emplace_back(separator);
  leaf_ = &table_.levels_.back().leaves.emplace_back();
  resize(*leaf_, leaf_bytes);
}

[[gnu::flatten]] void subject_table::appender::add(const entry& e) {
  if (!std::exchange(is_named_, false)) return;
  const auto end = [this] {
    return leaf_->used + text_bytes(shared_, subject_.size() - shared_) + narrow_bytes;
  };
  if (end() > leaf_bytes && leaf_->used > 0) begin_leaf();
  const size_t used = end();
  if (used > leaf_->capacity) resize(*leaf_, used);
  const size_t shared = std::exchange(shared_, subject_.size());
  char* const at = leaf_->data + std::exchange(leaf_->used, static_cast<uint32_t>(used));
  ++table_.size_;
  table_.store({put_item(at, shared, subject_.substr(shared)), narrow_bytes}, e);
}

subject_table::subject_table() { clear(); }

subject_table::~subject_table() {
  for (const level& l : levels_)
    for (const leaf& f : l.leaves)
      std::free(f.data);
}

void subject_table::clear() {
  for (const level& l : levels_)
    for (const leaf& f : l.leaves)
      std::free(f.data);
  levels_.assign(1, level{{std::string{}}, {leaf{}}});
  firsts_.assign(1, std::string{});
  size_ = 0;
  ++version_;
}

char* subject_table::put_length(char* to, size_t n) {
  if (n < 0xff) {
    *to = static_cast<char>(n);
    return to + 1;
  }
  const auto wide = static_cast<uint16_t>(n);
  *to = static_cast<char>(0xff);
  std::memcpy(to + 1, &wide, sizeof wide);
  return to + 3;
}

subject_table::item subject_table::read_item(const leaf& l, size_t at) {
  const char* from = l.data + at;
  item found;
  found.shared = read_length(from);
  const size_t rest = read_length(from);
  found.rest = {from, rest};
  found.state = l.data + (from - l.data) + rest;
  found.end = static_cast<size_t>(found.state - l.data) + l.state_bytes;
  return found;
}

/// Returns where the state goes.
char* subject_table::put_item(char* to, size_t shared, std::string_view rest) {
  to = put_length(put_length(to, shared), rest.size());
  copy_bytes(to, rest);
  return to + rest.size();
}

void subject_table::resize(leaf& l, size_t bytes) {
  constexpr size_t step = 64;
  const size_t capacity = (bytes + step - 1) / step * step;
  if (capacity == l.capacity) return;
  if (capacity == 0) {
    std::free(l.data);
    l.data = nullptr;
  } else {
    void* const moved = std::realloc(l.data, capacity);
    if (moved == nullptr) throw std::bad_alloc{};
    l.data = static_cast<char*>(moved);
  }
  l.capacity = capacity & 0xffffff;
}

void subject_table::widen(leaf& l) {
  std::string bytes;
  for (size_t at = 0, end = 0; at < l.used; at = end) {
    end = read_item(l, at).end;
    bytes.append(l.data + at, end - at).append(wide_bytes - narrow_bytes, '\0');
  }
  resize(l, bytes.size());
  l.used = static_cast<uint32_t>(bytes.copy(l.data, bytes.size()));
  l.state_bytes = wide_bytes;
  ++version_;
}

subject_table::entry subject_table::load(state_place state) const {
  uint32_t messages;
  uint64_t first = 0, last = 0, paged = 0, paged_first = 0;
  std::memcpy(&messages, state.at, 4);
  std::memcpy(&first, state.at + 4, 6);
  std::memcpy(&last, state.at + 10, 6);
  if (state.bytes == narrow_bytes) return {messages, origin_ + first, origin_ + last};
  std::memcpy(&paged, state.at + 16, 6);
  std::memcpy(&paged_first, state.at + 22, 6);
  return {messages, messages > 0 ? origin_ + first : stream_seq{}, origin_ + last, paged,
          paged > 0 ? origin_ + paged_first : stream_seq{}};
}

void subject_table::store(state_place state, const entry& e) const {
  const uint64_t first = e.first - origin_;
  const uint64_t last = e.last - origin_;
  std::memcpy(state.at, &e.messages, 4);
  std::memcpy(state.at + 4, &first, 6);
  std::memcpy(state.at + 10, &last, 6);
  if (state.bytes == narrow_bytes) return;
  const uint64_t paged_first = e.paged_first - origin_;
  std::memcpy(state.at + 16, &e.paged, 6);
  std::memcpy(state.at + 22, &paged_first, 6);
}

[[gnu::flatten, gnu::noinline]] subject_table::spot
subject_table::locate(std::string_view subject) const {
  spot s;
  s.level = last_not_after(firsts_, subject);
  s.leaf = last_not_after(levels_[s.level].heads, subject);
  const leaf& in = levels_[s.level].leaves[s.leaf];
  while (s.at < in.used) {
    const item here = read_item(in, s.at);
    // The one before is smaller than the subject and has `s.shared` bytes in common with it. Where
    // this one has more in common with the one before, it is smaller, too; where less, greater.
    if (here.shared < s.shared) {
      s.next_shared = here.shared;
      return s;
    }
    if (here.shared == s.shared) {
      const std::string_view rest = subject.substr(s.shared);
      const size_t same = common_bytes(here.rest, rest);
      s.found = same == here.rest.size() && same == rest.size();
      const bool is_smaller =
          same < rest.size()
          && (same == here.rest.size()
              || static_cast<uint8_t>(here.rest[same]) < static_cast<uint8_t>(rest[same]));
      if (!is_smaller) {
        s.next_shared = s.shared + same;
        return s;
      }
      s.shared += same;
    }
    s.at = here.end;
  }
  return s;
}

[[gnu::flatten]] subject_table::state_place subject_table::find_state(std::string_view subject,
                                                                      spot& s) const {
  recent& known = recent_[place_of(subject)];
  if (known.version == version_ && known.subject == subject) return known.state;
  s = locate(subject);
  if (!s.found) return {};
  const leaf& in = levels_[s.level].leaves[s.leaf];
  const state_place state{read_item(in, s.at).state, in.state_bytes};
  if (subject.size() < 64) {
    known.subject = subject;
    known.state = state;
    known.version = version_;
  }
  return state;
}

std::optional<subject_table::entry> subject_table::find(std::string_view subject) const {
  spot s;
  const state_place state = find_state(subject, s);
  return state.at == nullptr ? std::nullopt : std::optional{load(state)};
}

void subject_table::put(std::string_view subject, const entry& e) {
  spot s;
  state_place state = find_state(subject, s);
  if (e.paged > 0 && state.bytes != wide_bytes) {
    if (leaf& in = leaf_at(locate(subject)); in.state_bytes != wide_bytes) widen(in);
    state = find_state(subject, s);
  }
  if (state.at != nullptr) store(state, e);
  else insert_at(s, subject, e);
}

std::optional<subject_table::entry> subject_table::insert(std::string_view subject,
                                                          const entry& e) {
  spot s;
  if (const state_place state = find_state(subject, s); state.at != nullptr) return load(state);
  insert_at(s, subject, e);
  return std::nullopt;
}

void subject_table::insert_at(const spot& s, std::string_view subject, const entry& e) {
  if (size_ == 0) origin_ = e.paged > 0 ? e.paged_first : e.first;
  leaf& in = leaf_at(s);
  const std::string_view rest = subject.substr(s.shared);
  const size_t needed = text_bytes(s.shared, rest.size()) + in.state_bytes;
  size_t old_head = 0, new_head = 0; // what stands before the next one's state, without kept bytes
  item next;
  size_t cut = 0;
  if (s.at < in.used) {
    // The next one may have more in common with the subject than with the one before.
    next = read_item(in, s.at);
    cut = s.next_shared - next.shared;
    old_head = length_bytes(next.shared) + length_bytes(next.rest.size()) + cut;
    new_head = length_bytes(s.next_shared) + length_bytes(next.rest.size() - cut);
  }
  const size_t used = in.used + needed + new_head - old_head;
  const size_t next_rest = next.rest.size() - cut;
  if (used > in.capacity) resize(in, used);
  char* const at = in.data + s.at;
  std::memmove(at + needed + new_head, at + old_head, in.used - s.at - old_head);
  store({put_item(at, s.shared, rest), in.state_bytes}, e);
  if (new_head > 0) put_length(put_length(at + needed, s.next_shared), next_rest);
  in.used = static_cast<uint32_t>(used);
  ++size_;
  ++version_;
  if (used > leaf_bytes) split(s.level, s.leaf);
}

void subject_table::erase(std::string_view subject) {
  const spot s = locate(subject);
  if (!s.found) return;
  leaf& in = leaf_at(s);
  const item gone = read_item(in, s.at);
  --size_;
  ++version_;
  if (gone.end < in.used) {
    // What the next one had in common with this one alone has to stand in its own text now.
    const item next = read_item(in, gone.end);
    const size_t shared = std::min(gone.shared, next.shared);
    std::string rest{gone.rest.substr(0, next.shared - shared)};
    rest.append(next.rest);
    const size_t head = text_bytes(shared, rest.size());
    const size_t state = next.end - in.state_bytes; // moves to at + head, never to the right
    std::memmove(in.data + s.at + head, in.data + state, in.used - state);
    put_item(in.data + s.at, shared, rest);
    in.used = static_cast<uint32_t>(s.at + head + in.used - state);
  } else {
    in.used = static_cast<uint32_t>(s.at);
  }
  if (in.used == 0) drop_leaf(s.level, s.leaf);
  else if (in.capacity - in.used >= 128) resize(in, in.used);
}

void subject_table::drop_leaf(size_t at_level, size_t at_leaf) {
  level& l = levels_[at_level];
  std::free(l.leaves[at_leaf].data);
  if (l.leaves.size() == 1) {
    if (levels_.size() == 1) {
      l.leaves[0] = leaf{};
      return;
    }
    levels_.erase(levels_.begin() + static_cast<ptrdiff_t>(at_level));
    firsts_.erase(firsts_.begin() + static_cast<ptrdiff_t>(at_level));
  } else {
    l.leaves.erase(l.leaves.begin() + static_cast<ptrdiff_t>(at_leaf));
    // The first head stays, or subjects before the second one would have no place.
    l.heads.erase(l.heads.begin() + static_cast<ptrdiff_t>(at_leaf == 0 ? 1 : at_leaf));
  }
  firsts_[0].clear();
  levels_[0].heads[0].clear();
}

void subject_table::split(size_t at_level, size_t at_leaf) {
  level& l = levels_[at_level];
  leaf& left = l.leaves[at_leaf];
  std::string before, first;
  size_t at = 0;
  item here;
  while (at < left.used) {
    here = read_item(left, at);
    first.resize(here.shared);
    first.append(here.rest);
    if (at > 0 && here.end > left.used / 2) break;
    before = first;
    at = here.end;
  }
  if (at >= left.used) return; // one subject that is longer than a leaf

  leaf right;
  const size_t tail = left.used - here.end + left.state_bytes; // from the state of the first one on
  const size_t head = text_bytes(0, first.size());
  right.state_bytes = left.state_bytes;
  resize(right, head + tail);
  std::memcpy(put_item(right.data, 0, first), here.state, tail);
  right.used = static_cast<uint32_t>(head + tail);
  left.used = static_cast<uint32_t>(at);
  resize(left, at);

  // The head only has to tell the halves apart.
  std::string separator = first.substr(0, common_bytes(before, first) + 1);
  separator.shrink_to_fit();
  const auto place = static_cast<ptrdiff_t>(at_leaf) + 1;
  l.heads.insert(l.heads.begin() + place, std::move(separator));
  l.leaves.insert(l.leaves.begin() + place, right);
  if (l.leaves.size() <= level_leaves) return;

  level upper;
  constexpr auto half = static_cast<ptrdiff_t>(level_leaves / 2);
  upper.heads.assign(std::make_move_iterator(l.heads.begin() + half),
                     std::make_move_iterator(l.heads.end()));
  upper.leaves.assign(l.leaves.begin() + half, l.leaves.end());
  l.heads.resize(half);
  l.leaves.resize(half);
  firsts_.insert(firsts_.begin() + static_cast<ptrdiff_t>(at_level) + 1, upper.heads[0]);
  levels_.insert(levels_.begin() + static_cast<ptrdiff_t>(at_level) + 1, std::move(upper));
}

size_t subject_table::memory() const {
  size_t sum = 0;
  for (const level& l : levels_) {
    sum += l.heads.capacity() * sizeof(std::string) + l.leaves.capacity() * sizeof(leaf);
    for (const std::string& head : l.heads)
      sum += head.capacity() > 15 ? head.capacity() + 1 : 0;
    for (const leaf& f : l.leaves)
      sum += f.capacity;
  }
  return sum;
}

} // namespace troupe::storage

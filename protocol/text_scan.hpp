// Tokens, sizes and lines of the text protocols that clients and servers speak.
//
// Pure and inline: every message is read with it. Views point into the input.
#pragma once

#ifdef __SSE2__
#include <emmintrin.h>
#endif

#include <algorithm>
#include <bit>
#include <cstddef>
#include <cstdint>
#include <cstring>
#include <string_view>

namespace troupe {

inline constexpr size_t max_size_digits = 9; // sizes never overflow: 999 999 999 is the largest

constexpr bool is_blank(char c) { return c == ' ' || c == '\t'; }

/// The high bit of each byte below 0x21; borrows only disturb bytes above the first hit.
constexpr uint64_t blanks_and_controls_in(uint64_t word) {
  constexpr uint64_t ones = 0x0101010101010101;
  return (word - ones * 0x21) & ~word & (ones * 0x80);
}

template <class Word>
[[gnu::always_inline]] inline Word load_word(const char* at) {
  Word word;
  std::memcpy(&word, at, sizeof word);
  return word;
}

[[gnu::always_inline]] inline bool is_crlf_at(const char* at) {
  return load_word<uint16_t>(at) == load_word<uint16_t>("\r\n");
}

/// All bytes of a text of 1 to 8, some of them twice.
[[gnu::always_inline]] inline uint64_t short_text_at(const char* at, size_t n) {
  if (n >= 4) return uint64_t{load_word<uint32_t>(at)} << 32 | load_word<uint32_t>(at + n - 4);
  const uint64_t last = load_word<uint8_t>(at + n - 1);
  return (load_word<uint8_t>(at) | uint64_t{load_word<uint8_t>(at + n / 2)} << 8
          | last * 0x01010000)
         * 0x100000001;
}

/// For subjects and names, which are short: without a library call or a loop over single bytes.
[[gnu::always_inline]] inline bool is_same_text(std::string_view a, std::string_view b) {
  const size_t n = a.size();
  if (n != b.size()) return false;
  if (n <= 8) return n == 0 || short_text_at(a.data(), n) == short_text_at(b.data(), n);
  for (size_t at = 0; at + 8 < n; at += 8)
    if (load_word<uint64_t>(a.data() + at) != load_word<uint64_t>(b.data() + at)) return false;
  return load_word<uint64_t>(a.data() + n - 8) == load_word<uint64_t>(b.data() + n - 8);
}

[[gnu::always_inline]] inline bool has_blank_or_control(std::string_view text) {
  const size_t n = text.size();
  if (n <= 8) return n != 0 && blanks_and_controls_in(short_text_at(text.data(), n)) != 0;
  for (size_t at = 0; at + 8 < n; at += 8)
    if (blanks_and_controls_in(load_word<uint64_t>(text.data() + at)) != 0) return true;
  return blanks_and_controls_in(load_word<uint64_t>(text.data() + n - 8)) != 0;
}

/// First byte at or after `p` that is a blank or a control character; `end` if there is none.
[[gnu::always_inline]] inline const char* find_token_end(const char* p, const char* end) {
#ifdef __SSE2__
  for (; end - p >= 16; p += 16) {
    const __m128i above_blank = _mm_subs_epu8(load_word<__m128i>(p), _mm_set1_epi8(' '));
    const int hits = _mm_movemask_epi8(_mm_cmpeq_epi8(above_blank, _mm_setzero_si128()));
    if (hits != 0) return p + std::countr_zero(static_cast<unsigned>(hits));
  }
#else
  if constexpr (std::endian::native == std::endian::little) {
    while (end - p >= 8) {
      const uint64_t hits = blanks_and_controls_in(load_word<uint64_t>(p));
      if (hits != 0) return p + std::countr_zero(hits) / 8;
      p += 8;
    }
  }
#endif
  while (p != end && static_cast<unsigned char>(*p) > ' ')
    ++p;
  return p;
}

/// Reads digits at `p`; returns where they stop, nullptr if there are none or too many.
inline const char* read_size(const char* p, const char* end, size_t& size) {
  const char* const stop =
      end - p > static_cast<ptrdiff_t>(max_size_digits) ? p + max_size_digits : end;
  const char* const first = p;
  size_t n = 0;
  for (; p != stop; ++p) {
    const unsigned digit = static_cast<unsigned char>(*p) - unsigned{'0'};
    if (digit > 9) break;
    n = n * 10 + digit;
  }
  size = n;
  return p == first ? nullptr : p;
}

/// `[header_bytes ]total_bytes` and CRLF at `p`; returns where the CRLF is, nullptr if it is not
/// so.
template <bool with_headers>
inline const char* read_sizes(const char* p, const char* end, size_t& header, size_t& total) {
  if constexpr (with_headers) {
    p = read_size(p, end, header);
    if (p == nullptr || p == end || *p != ' ') return nullptr;
    ++p;
  }
  p = read_size(p, end, total);
  return p != nullptr && end - p >= 2 && is_crlf_at(p) ? p : nullptr;
}

/// A size as Go reads it: 1 to 9 digits and nothing else, otherwise -1.
inline int64_t parse_size(std::string_view text) {
  size_t size = 0;
  const char* const end = text.data() + text.size();
  return read_size(text.data(), end, size) == end && !text.empty() ? static_cast<int64_t>(size)
                                                                   : -1;
}

enum class name_match : uint8_t { none, partial, whole };

/// Whether `in` begins with an operation's name (upper case) in any case; partial: it ends inside.
constexpr name_match match_op_name(std::string_view in, std::string_view name) {
  const size_t n = std::min(in.size(), name.size());
  for (size_t i = 0; i < n; ++i) {
    const char c = in[i];
    if ((c >= 'a' && c <= 'z' ? static_cast<char>(c - 32) : c) != name[i]) return name_match::none;
  }
  return n == name.size() ? name_match::whole : name_match::partial;
}

/// What may stand between an operation's name and the end of its line.
enum class line_rule : uint8_t {
  spaced,  // one blank at least, then the argument
  loose,   // blanks may be missing: the first other byte starts the argument
  ignored, // whatever there is up to the newline has no meaning
};

enum class line_state : uint8_t { whole, incomplete, unknown_op, too_long };

struct control_line {
  std::string_view argument;
  size_t bytes = 0; // with the name and the line end
};

/// Reads the line whose operation's name has the first `name_bytes` of `in`; `out` is set when it
/// is whole. The bound holds for lines still without an end too, so that what a caller must keep is
/// bounded; blanks before the argument have the same bound. A CR counts only right before the LF.
inline line_state read_control_line(std::string_view in, size_t name_bytes, line_rule rule,
                                    size_t bound, control_line& out) {
  size_t start = name_bytes;
  size_t search = start;
  if (rule != line_rule::ignored) {
    if (start == in.size()) return line_state::incomplete;
    if (rule == line_rule::spaced && !is_blank(in[start])) return line_state::unknown_op;
    while (start < in.size() && is_blank(in[start]))
      ++start;
    if (start - name_bytes > bound) return line_state::too_long;
    if (start == in.size()) return line_state::incomplete;
    search = start + 1; // an argument's first byte is taken whatever it is
  }
  const size_t lf = in.find('\n', search);
  std::string_view argument = in.substr(start, std::min(lf, in.size()) - start);
  // A CR that is the argument's very first byte stays, as in Go.
  if (argument.size() > 1 && argument.back() == '\r') argument.remove_suffix(1);
  if (argument.size() > bound) return line_state::too_long;
  if (lf == std::string_view::npos) return line_state::incomplete;
  out.argument = rule == line_rule::ignored ? std::string_view{} : argument;
  out.bytes = lf + 1;
  return line_state::whole;
}

} // namespace troupe

#include "protocol/utf8.hpp"

#include "protocol/ascii_run.hpp"

namespace troupe {
namespace {

/// Bytes of the sequence that `lead` opens and the bits it contributes; 0 bytes: opens none.
struct lead_byte {
  uint8_t bytes;
  char32_t bits;
  char32_t least; // below it the form is overlong
};

lead_byte classify(unsigned char lead) {
  if (lead >= 0xC2 && lead <= 0xDF) return {2, lead & 0x1FU, 0x80};
  if (lead >= 0xE0 && lead <= 0xEF) return {3, lead & 0x0FU, 0x800};
  if (lead >= 0xF0 && lead <= 0xF4) return {4, lead & 0x07U, 0x10000};
  return {0, 0, 0};
}


result<std::string> utf8_of_utf16(std::string_view bytes, bool big_endian) {
  const auto broken = [](size_t at) {
    return error{errc::malformed, "broken UTF-16 at byte " + std::to_string(at) + ": save it as UTF-8"};
  };
  const auto unit_at = [&](size_t i) {
    const auto first = static_cast<unsigned char>(bytes[i]);
    const auto second = static_cast<unsigned char>(bytes[i + 1]);
    return static_cast<char32_t>(big_endian ? first << 8 | second : second << 8 | first);
  };
  if (bytes.size() % 2 != 0) return broken(bytes.size());
  std::string out;
  out.reserve(bytes.size() / 2 + 16);
  for (size_t i = 0; i < bytes.size(); i += 2) {
    char32_t rune = unit_at(i);
    if (is_high_surrogate(rune)) {
      const char32_t low = i + 2 < bytes.size() ? unit_at(i + 2) : 0;
      if (!is_low_surrogate(low)) return broken(i);
      rune = 0x10000 + ((rune - 0xD800) << 10) + (low - 0xDC00);
      i += 2;
    } else if (is_low_surrogate(rune)) {
      return broken(i);
    }
    append_rune(out, rune);
  }
  return out;
}

} // namespace

decoded_rune decode_rune(std::string_view text) {
  const auto first = static_cast<unsigned char>(text.front());
  if (first < 0x80) return {first, 1, true};
  const lead_byte lead = classify(first);
  if (lead.bytes == 0 || text.size() < lead.bytes) return {};
  char32_t rune = lead.bits;
  for (size_t i = 1; i < lead.bytes; ++i) {
    const auto c = static_cast<unsigned char>(text[i]);
    if ((c & 0xC0) != 0x80) return {};
    rune = rune << 6 | (c & 0x3FU);
  }
  const bool surrogate = rune >= 0xD800 && rune <= 0xDFFF;
  if (rune < lead.least || rune > 0x10FFFF || surrogate) return {};
  return {rune, lead.bytes, true};
}

std::string replace_invalid_utf8(std::string_view text) {
  const size_t ascii = end_of_ascii_run<>(text, 0);
  std::string out(text.substr(0, ascii));
  text.remove_prefix(ascii);
  size_t valid = 0; // bytes at the front of `text`
  while (valid < text.size()) {
    const decoded_rune r = decode_rune(text.substr(valid));
    if (r.valid) {
      valid += r.bytes;
      continue;
    }
    out.append(text.substr(0, valid)).append(replacement_utf8);
    text.remove_prefix(valid + r.bytes);
    valid = 0;
  }
  if (!text.empty()) out += text;
  return out;
}

void append_rune(std::string& out, char32_t rune) {
  const auto tail = [&](int shift) {
    out += static_cast<char>(0x80 | ((rune >> shift) & 0x3F));
  };
  if (rune < 0x80) {
    out += static_cast<char>(rune);
  } else if (rune < 0x800) {
    out += static_cast<char>(0xC0 | rune >> 6);
    tail(0);
  } else if (rune < 0x10000) {
    out += static_cast<char>(0xE0 | rune >> 12);
    tail(6);
    tail(0);
  } else {
    out += static_cast<char>(0xF0 | rune >> 18);
    tail(12);
    tail(6);
    tail(0);
  }
}

encoded_text detect_encoding(std::string_view bytes) {
  using enum text_encoding;
  using namespace std::string_view_literals;
  const auto begins = [&](std::string_view mark) { return bytes.starts_with(mark); };
  if (begins("\xEF\xBB\xBF"sv)) return {utf8, bytes.substr(3)};
  if (begins("\xFF\xFE\0\0"sv) || begins("\0\0\xFE\xFF"sv)) return {utf32, bytes.substr(4)};
  if (begins("\xFF\xFE"sv)) return {utf16_le, bytes.substr(2)};
  if (begins("\xFE\xFF"sv)) return {utf16_be, bytes.substr(2)};
  if (bytes.size() >= 4) {
    const bool zeros[] = {bytes[0] == 0, bytes[1] == 0, bytes[2] == 0, bytes[3] == 0};
    if (!zeros[0] && zeros[1] && !zeros[2] && zeros[3]) return {utf16_le, bytes};
    if (zeros[0] && !zeros[1] && zeros[2] && !zeros[3]) return {utf16_be, bytes};
  }
  return {utf8, bytes};
}

result<std::string> utf8_of_file(std::string_view bytes) {
  const auto [encoding, body] = detect_encoding(bytes);
  switch (encoding) {
  case text_encoding::utf8:
    return std::string(body);
  case text_encoding::utf32:
    return error{errc::malformed, "encoded as UTF-32: save it as UTF-8"};
  default:
    return utf8_of_utf16(body, encoding == text_encoding::utf16_be);
  }
}

} // namespace troupe

#include "protocol/utf8.hpp"

#include <iconv.h>

#include <cstdint>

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

bool has_utf16_mark(std::string_view bytes) {
  return bytes.starts_with("\xFF\xFE") || bytes.starts_with("\xFE\xFF");
}

result<std::string> utf8_of_utf16(std::string bytes) {
  const iconv_t converter = ::iconv_open("UTF-8", "UTF-16");
  if (reinterpret_cast<intptr_t>(converter) == -1)
    return error{errc::unavailable, "this system's iconv cannot read UTF-16: save it as UTF-8"};
  std::string text(bytes.size() / 2 * 3, '\0');
  char *in = bytes.data(), *out = text.data();
  size_t in_left = bytes.size(), out_left = text.size();
  ::iconv(converter, &in, &in_left, &out, &out_left);
  ::iconv_close(converter);
  if (in_left > 0)
    return error{errc::malformed, "broken UTF-16 at byte " + std::to_string(in - bytes.data())
                                      + ": save it as UTF-8"};
  text.resize(text.size() - out_left);
  return text;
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

std::string_view without_utf8_mark(std::string_view bytes) {
  return bytes.substr(bytes.starts_with("\xEF\xBB\xBF") ? 3 : 0);
}

bool is_wide_text(std::string_view bytes) {
  return has_utf16_mark(bytes) || bytes.substr(0, 2).contains('\0');
}

result<std::string> utf8_of_file(std::string_view bytes) {
  auto text = has_utf16_mark(bytes) ? utf8_of_utf16(std::string(bytes))
                                    : std::string(without_utf8_mark(bytes));
  if (text && is_wide_text(*text))
    return error{errc::malformed, "it begins with zero bytes, as UTF-32 and UTF-16 without a byte "
                                  "order mark do: save it as UTF-8"};
  return text;
}

} // namespace troupe

#include "protocol/ascii_run.hpp"
#include "protocol/utf8.hpp"

#include <string>

#include "protocol/client/escape.hpp"
#include "test/catch.hpp"

using namespace troupe;
using namespace std::string_literals;

namespace {

std::string utf16(std::u16string_view text, bool big_endian) {
  std::string out;
  for (const char16_t unit : text) {
    const char high = static_cast<char>(unit >> 8), low = static_cast<char>(unit & 0xFF);
    out += big_endian ? high : low;
    out += big_endian ? low : high;
  }
  return out;
}

} // namespace

TEST_CASE("utf8: a file is read as its editor saved it", "[protocol]") {
  const std::string text = "a \xC3\xB6 \xE2\x82\xAC \xF0\x9F\x98\x80\n";
  const std::u16string wide = u"a \u00F6 \u20AC \U0001F600\n";
  CHECK(*utf8_of_file(text) == text);
  CHECK(*utf8_of_file("\xEF\xBB\xBF" + text) == text);
  for (const bool big : {false, true}) {
    CHECK(*utf8_of_file(utf16(u"\uFEFF" + wide, big)) == text);
    CHECK(*utf8_of_file(utf16(u"\uFEFF\u20AC\u20AC", big)) == "\xE2\x82\xAC\xE2\x82\xAC");
    CHECK(utf8_of_file(utf16(wide, big)).error().context.contains("without a byte order mark"));
  }
  CHECK(utf8_of_file("")->empty());
  CHECK(*utf8_of_file("\xF6 latin") == "\xF6 latin");
}

TEST_CASE("utf8: what is no text in any known encoding is named", "[protocol]") {
  CHECK(utf8_of_file("\xFF\xFE\0\0a\0\0\0"s).error().context.contains("UTF-32"));
  CHECK(utf8_of_file("\xFF\xFE"
                     "a"s)
            .error()
            .context
        == "broken UTF-16 at byte 2: save it as UTF-8");
  for (const char16_t half : {char16_t{0xD800}, char16_t{0xDC00}})
    CHECK(utf8_of_file(utf16(u"\uFEFFab"s + half + u"c", false)).error().context
          == "broken UTF-16 at byte 6: save it as UTF-8");
}

TEST_CASE("utf8: a message shows what cannot be seen", "[protocol]") {
  CHECK(escape_unprintable("a \"b\" \\ \xC3\xB6\x1b[31m\xE2\x80\x8B\xFF")
        == "a \"b\" \\ \xC3\xB6\\x1b[31m\\u200b\\xff");
}

TEST_CASE("ascii run: ends at each special byte, at each place of a word") {
  for (int byte = 0; byte < 256; ++byte) {
    for (size_t at = 1; at < 20; ++at) {
      std::string text(20, ' ');
      text[at] = static_cast<char>(byte);
      const bool stops = byte < 0x20 || byte > 0x7F || byte == '<' || byte == '&';
      const size_t end = troupe::end_of_ascii_run<'<', '&'>(text, 1);
      REQUIRE(end == (stops ? at : text.size()));
    }
  }
}

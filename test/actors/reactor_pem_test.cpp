#include <string>

#include "actors/reactor/pem_blocks.hpp"
#include "test/catch.hpp"

using namespace troupe;

namespace {

const std::string certificate_pem =
    "-----BEGIN CERTIFICATE-----\nYWJj\nZGVm\n-----END CERTIFICATE-----\n";

/// Types, with their data or a question mark.
std::string shown_blocks(const std::string& text) {
  std::string out;
  for (const pem_block& block : read_pem(text))
    out += std::to_string(block.line) + " " + block.type + " "
           + (block.whole ? std::string(block.data) : "?") + (block.encrypted ? " locked" : "")
           + "\n";
  return out;
}

std::string replace_text(std::string text, const std::string& from, const std::string& to) {
  for (size_t at = 0; (at = text.find(from, at)) != text.npos; at += to.size())
    text.replace(at, from.size(), to);
  return text;
}

} // namespace

TEST_CASE("pem: blocks are read however people save them", "[reactor]") {
  CHECK(shown_blocks(certificate_pem) == "1 CERTIFICATE abcdef\n");
  CHECK(shown_blocks("subject=x\n\n" + certificate_pem + certificate_pem)
        == "3 CERTIFICATE abcdef\n7 CERTIFICATE abcdef\n");
  for (const char* end : {"\r\n", "\r", "\n\n", " \n\t"})
    CHECK(shown_blocks(replace_text(certificate_pem, "\n", end)).ends_with("abcdef\n"));
  CHECK(shown_blocks(replace_text(certificate_pem, "YWJj\nZGVm", "YWJjZGVm"))
        == "1 CERTIFICATE abcdef\n");
  CHECK(shown_blocks("\xEF\xBB\xBF" + certificate_pem) == "1 CERTIFICATE abcdef\n");
}

TEST_CASE("pem: broken blocks are told apart, and hurt no other", "[reactor]") {
  CHECK(shown_blocks(certificate_pem.substr(0, 32) + "\n" + certificate_pem)
        == "1 CERTIFICATE ?\n3 CERTIFICATE abcdef\n");
  CHECK(shown_blocks(replace_text(certificate_pem, "ZGVm", "ZG!m") + certificate_pem)
        == "1 CERTIFICATE ?\n5 CERTIFICATE abcdef\n");
  CHECK(shown_blocks(replace_text(certificate_pem, "END CERT", "END PERT")) == "1 CERTIFICATE ?\n");
  CHECK(shown_blocks("-----BEGIN RSA PRIVATE KEY-----\nProc-Type: 4,ENCRYPTED\n\nYWJj\n-----END "
                     "RSA PRIVATE KEY-----")
        == "1 RSA PRIVATE KEY abc locked\n");
  CHECK(shown_blocks("") == "");
  CHECK(find_mistyped_pem(certificate_pem) == 0);
  CHECK(find_mistyped_pem("x\n" + replace_text(certificate_pem, "-----", "\xE2\x80\x94")) == 2);
}

// The PEM blocks of a file as people and their tools save it: behind the byte order mark of
// UTF-8, with empty lines, blanks at both ends of a line, lines of any length.
//
// Memory that held a key is wiped.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "protocol/secret_bytes.hpp"

namespace troupe {

struct pem_block {
  std::string type;       // as "CERTIFICATE"
  int line = 0;           // where it begins, from 1
  bool encrypted = false; // asks for a passphrase
  bool whole = false;     // false: cut off, or no base64; then without data
  secret_bytes data;
};

/// All blocks of a text, broken ones too.
std::vector<pem_block> read_pem(std::string_view file);

/// The first line that was meant to begin a block but has other dashes than PEM's; 0: none.
int find_mistyped_pem(std::string_view file);

} // namespace troupe

// The entry of `stream_metadata` that says how far the sources of its stream have come.
//
// Pure.
#pragma once

#include <span>
#include <string>

#include "protocol/jetstream/sequence.hpp"
#include "protocol/jetstream/source_header.hpp"
#include "protocol/subject/subject.hpp"

namespace troupe::storage {

/// The entry's text. The positions hold at the stream's sequence `last`.
inline std::string write_source_checkpoint(stream_seq last,
                                           std::span<const source_position> positions) {
  std::string text = std::to_string(value(last));
  for (const source_position& at : positions)
    text.append("\n").append(write_source_header(at, any_tail));
  return text;
}

} // namespace troupe::storage

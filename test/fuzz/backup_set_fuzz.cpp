// The files of `troupe backup`: a manifest, and behind a line `--` each the parts 1.s2 and 2.s2 of
// the first run, not compressed.
//
// A saved stream gives ascending sequences, and is read to its end only with the manifest's count.
#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>

#include "storage/backup/part_chain.hpp"
#include "storage/files/memory_file_system.hpp"

namespace {

using namespace troupe;
using namespace troupe::storage;

void require(bool holds) {
  if (!holds) __builtin_trap();
}

std::string_view take_file(std::string_view& rest) {
  constexpr std::string_view separator = "\n--\n";
  const std::string_view file = rest.substr(0, rest.find(separator));
  rest.remove_prefix(std::min(rest.size(), file.size() + separator.size()));
  return file;
}

void check(const backup_set& set, const saved_stream& stream) {
  std::uint64_t messages = 0;
  stream_seq last{};
  const auto on_message = [&](const message_view& m) {
    require(m.sequence > last);
    last = m.sequence;
    ++messages;
    return result<void>{};
  };
  if (walk_chain(set, stream, {{}, on_message}, [] { return result<void>{}; }))
    require(messages == stream.messages);
}

} // namespace

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  static const auto s2 = std::make_unique<s2_writer>();
  std::string_view rest{reinterpret_cast<const char*>(data), size};
  memory_file_system files;
  const backup_set set(files, "/backups");
  require(set.lock() && set.begin(1));
  require(static_cast<bool>(replace_file(files, "/backups/1.run/manifest.json", take_file(rest))));
  for (const std::uint64_t number : {1U, 2U}) {
    std::string packed(s2_stream_start);
    s2->append(packed, take_file(rest), s2_writer::effort::none);
    require(static_cast<bool>(replace_file(files, set.path_of({1, number}), packed)));
  }
  if (const auto manifest = set.read(1))
    for (const saved_stream& stream : manifest->streams)
      check(set, stream);
  return 0;
}

// A restore ends the same way however its archive is cut, writes nothing outside its directory, and
// leaves a store that opens without damage, within the bytes that it has reserved.
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "storage/backup/stream_restore.hpp"
#include "storage/consumer_log.hpp"
#include "storage/files/memory_file_system.hpp"

namespace {

using namespace troupe;
using namespace troupe::storage;

void require(bool holds) {
  if (!holds) __builtin_trap();
}

std::string outcome_of(std::string_view archive, size_t piece) {
  memory_file_system files;
  store_options options;
  options.directory = "/store/stream";
  options.kind = medium::memory;
  require(static_cast<bool>(files.make_directory(options.directory)));
  uint64_t reserved = 0;
  const auto reserve = [&](uint64_t bytes) {
    reserved = bytes;
    return result<void>{};
  };
  stream_restore restore(files, options, {1 << 20, int64_t{1} << 61, reserve, [](stored_consumer&) {
                                            return result<void>{};
                                          }});
  result<void> done;
  for (size_t at = 0; at < archive.size() && done; at += piece)
    done = restore.add(archive.substr(at, piece));
  if (done) done = restore.finish();
  require(files.list("/store")->size() == 1);
  if (!done) return done.error().context;
  const auto store = stream_store::open(files, options);
  require(store && (*store)->recovery().notes.empty());
  const store_state state = (*store)->state();
  require(state.bytes <= reserved);
  const auto log = consumer_log::open(files, options.directory, state.last);
  require(log && (*log)->notes().empty());
  return std::to_string(state.bytes) + ' ' + std::to_string(value(state.last)) + ' '
         + std::to_string((*log)->take_entries().size());
}

} // namespace

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  const std::string_view archive{reinterpret_cast<const char*>(data), size};
  require(outcome_of(archive, size) == outcome_of(archive, size % 13 + 1));
  return 0;
}

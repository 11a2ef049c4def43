#include "actors/jetstream/manager/node_storage.hpp"

#include <algorithm>
#include <filesystem>
#include <utility>

#include "actors/observe/logger.hpp"
#include "storage/files/posix_file_system.hpp"

namespace troupe::jetstream {
namespace {

constexpr std::size_t reader_threads = 2;
constexpr std::size_t most_reads_waiting = std::size_t{64} * 1024;

std::string store_path_of(const config::server_options& o) {
  if (!o.store_dir.empty()) return o.store_dir;
  log::warn("Temporary storage directory used, data could be lost on system reboot: set store_dir");
  std::error_code ignored;
  const auto temporary = std::filesystem::temp_directory_path(ignored);
  return ((temporary.empty() ? std::filesystem::path("/tmp") : temporary) / "nats" / "jetstream")
      .string();
}

} // namespace

storage::store_keys store_keys_of(const config::jetstream_options& options) {
  const bool is_aes = options.cipher == config::store_cipher::aes;
  return {options.key, options.prev_key,
          is_aes ? storage::cipher_kind::aes : storage::cipher_kind::chacha};
}

result<std::shared_ptr<node_storage>> node_storage::open(const config::server_options& options) {
  auto out = std::make_shared<node_storage>();
  out->path = store_path_of(options);
  out->disk = std::make_shared<storage::posix_file_system>();
  auto directory = storage::store_directory::open(*out->disk, out->path, store_keys_of(options.js));
  if (!directory) return error{directory.error().code, "JetStream: " + directory.error().context};
  for (const std::string& note : (*directory)->notes())
    log::warn("JetStream: {}", note);
  out->directory = std::move(*directory);
  out->commits = std::make_unique<commit_thread>(
      std::make_unique<storage::journal>(*out->disk, out->directory->path()));
  out->readers = std::make_unique<wait_pool>(reader_threads, most_reads_waiting);
  out->compactors = std::make_unique<wait_pool>(1, most_reads_waiting);
  return out;
}

void node_storage::close() {
  readers->stop();
  compactors->stop();
  commits->stop();
  directory.reset();
}

} // namespace troupe::jetstream

#include "actors/jetstream/cold/cold_tools.hpp"

#include <algorithm>
#include <utility>

#include "actors/fetch/fetch_tls.hpp"
#include "actors/fetch/s3_store.hpp"
#include "actors/jetstream/cold/claim_format.hpp"
#include "actors/observe/logger.hpp"
#include "actors/reactor/processors.hpp"
#include "storage/cold/folder_store.hpp"
#include "storage/files/posix_file_system.hpp"

namespace troupe::jetstream {
namespace {

/// A share that hangs must not use up the descriptors of the node's own disk.
struct shared_folder {
  shared_folder(std::string path, bool is_read_only)
      : files(is_read_only ? storage::file_access::read_only : storage::file_access::read_write),
        store(files, std::move(path), std::string(claims_folder)) {}

  storage::posix_file_system files;
  storage::folder_store store;
};

/// Makes the store that the options name, without a request. Errors: those of its TLS files.
result<std::shared_ptr<storage::blob_store>> open_blob_store(const config::cold_options& options) {
  if (const auto* const folder = std::get_if<std::string>(&options.place)) {
    const auto owner = std::make_shared<shared_folder>(*folder, options.read_only);
    return std::shared_ptr<storage::blob_store>(owner, &owner->store);
  }
  const auto& bucket = std::get<config::s3_options>(options.place);
  const auto tls = bucket.tls ? make_fetch_tls(*bucket.tls) : std::shared_ptr<const fetch_tls>{};
  if (!tls) return tls.error();
  return std::shared_ptr<storage::blob_store>(std::make_shared<s3_store>(bucket, *tls));
}

} // namespace

result<std::shared_ptr<cold_tools>> cold_tools::open(const config::cold_options& options,
                                                     cold_setup setup) {
  const auto store = setup.store ? setup.store : open_blob_store(options);
  if (!store) return store.error();
  // Each upload holds one object, and the one that is being built a second copy.
  const std::size_t memory = fit_to_memory(static_cast<std::size_t>(options.memory), 4);
  setup.object_bytes = std::min(setup.object_bytes, memory / 8);
  setup.max_range_bytes =
      std::max(setup.least_range_bytes, std::min(setup.max_range_bytes, memory / 32));
  auto tools = std::make_shared<cold_tools>();
  tools->options = options;
  tools->store = tools->board.counting(*store);
  tools->cache =
      std::make_shared<storage::range_cache>(memory - (max_uploads + 1) * setup.object_bytes);
  tools->setup = std::move(setup);
  return tools;
}

void cold_tools::stop() {
  store->cancel();
  for (work_lane* lane : {&builders, &writers, &watchers, &readers})
    lane->stop();
}

std::optional<std::int64_t> cold_tools::share_of(const std::string& account) const {
  for (const std::string& name : {account, std::string("*")})
    if (const auto found = options.accounts.find(name); found != options.accounts.end())
      return found->second;
  return std::nullopt;
}

observe::cold_snapshot cold_tools::snapshot() const {
  observe::cold_snapshot out = board.snapshot();
  out.url = options.url;
  out.is_read_only = options.read_only;
  out.cache_bytes = cache->bytes();
  cold_claims::report known = claims.whole();
  out.missing_claim = std::move(known.missing_claim);
  out.foreign_claim = std::move(known.foreign_claim);
  out.actor_restarts = known.restarts;
  out.actor_error = std::move(known.last_error);
  return out;
}

std::shared_ptr<const storage::cold_access>
cold_access_for(const std::shared_ptr<cold_tools>& tools, const job_owner& stream) {
  // A job may hold an object, and must not become the last owner of its own lane.
  const std::weak_ptr<cold_tools> weak = tools;
  const auto run_ahead = [weak, stream](std::function<void()> work) {
    if (const auto node = weak.lock()) node->readers.run({stream, std::move(work), {}});
  };
  const auto on_condition = [weak, stream](const storage::cold_row& row, const result<void>& how) {
    const auto node = weak.lock();
    if (node && how) node->board.clear_bad_object(row.name);
    if (!node || how) return;
    const observe::bad_cold_object bad{row.name, how.error().context, value(row.first),
                                       value(row.end) - 1};
    if (node->board.set_bad_object(stream.account, stream.stream, bad))
      log::error("Stream '{} > {}' cannot read its messages {} to {} from the cold object {}: {}. "
                 "Their readers wait. Bring the object back, or run `troupe cold drop`",
                 stream.account, stream.stream, bad.first, bad.last, bad.name, bad.reason);
  };
  return std::make_shared<const storage::cold_access>(tools->store, tools->cache, run_ahead,
                                                      on_condition, tools->setup.least_range_bytes,
                                                      tools->setup.max_range_bytes);
}

} // namespace troupe::jetstream

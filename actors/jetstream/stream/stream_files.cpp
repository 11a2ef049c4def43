#include "actors/jetstream/stream/stream_files.hpp"

#include <utility>

#include "actors/observe/logger.hpp"
#include "actors/reactor/cluster_clock.hpp"
#include "protocol/client/go_quote.hpp"
#include "protocol/jetstream/line_rules.hpp"

namespace troupe::jetstream {

std::vector<storage::stored_consumer>
unfiled_state::complete(std::vector<storage::stored_consumer> logged, storage::medium kind) const {
  if (!entries) return logged;
  if (kind == storage::medium::memory) return *entries; // its log is that of an earlier group
  for (const storage::stored_consumer& one : *entries)
    if (one.number == storage::consumer_number{}) logged.push_back(one);
  return logged;
}

storage::extent_rule extent_rule_of(const stream_config& config, storage::medium kind,
                                    bool is_replica) {
  if (is_replica || kind != storage::medium::disk) return storage::extent_rule::none;
  return config.mirror ? storage::extent_rule::report : storage::extent_rule::skip;
}

result<opened_store> open_stream_store(storage::file_system& files, storage::store_options options,
                                       const stream_config& config, std::string_view label,
                                       bool is_replica, std::function<void()> on_segment) {
  if (is_replica) options.on_lost = nullptr; // a peer may have them
  options.extent = extent_rule_of(config, options.kind, is_replica);
  options.has_peers = is_replica;
  options.pages = may_page(config);
  const auto [trust, now] = cluster_clock::of_process().read();
  auto messages = open_store(files, std::move(options), config.duplicate_window, now, trust,
                             std::move(on_segment));
  if (!messages) return messages;
  for (const std::string& note : messages->store->recovery().notes)
    log::warn("{}: {}", label, note);
  if (const auto cut = messages->store->recovery().cut_bytes; cut > 0)
    log::info("{}: cut off {} bytes of an interrupted write", label, cut);
  return messages;
}

result<stream_files> open_stream_files(storage::file_system& files,
                                       const storage::store_options& options,
                                       const stream_config& config, std::string_view label,
                                       bool is_replica, prepared_store* prepared) {
  const storage::extent_rule rule = extent_rule_of(config, options.kind, is_replica);
  // A repair may replace a replica's files by shorter ones.
  if (is_replica) storage::remove_extent(files, options.directory);
  result<opened_store> messages =
      prepared != nullptr ? std::move(prepared->messages) : opened_store{};
  if (prepared == nullptr || prepared->is_replica != is_replica) {
    messages->store.reset();
    messages = open_stream_store(files, options, config, label, is_replica);
  }
  if (!messages) return messages.error();
  if (const auto why = check_stream_lines(config))
    log::error("{}: a part of its configuration does not work: {}. Correct it with `nats stream "
               "edit`",
               label, go_quote(why->description));
  messages->store->set_compression(config.compression == store_compression::s2);
  auto consumers =
      is_replica ? storage::consumer_log::open_replicated(files, options.directory, options.key)
                 : storage::consumer_log::open(files, options.directory,
                                               messages->store->state().last, options.key, rule);
  if (!consumers) return consumers.error();
  for (const std::string& note : (*consumers)->notes())
    log::warn("{}: {}", label, note);
  // See store_watch::listener.
  if (!(*consumers)->notes().empty() && options.on_lost) options.on_lost({});
  if (!is_replica) return stream_files{std::move(*messages), std::move(*consumers)};
  if (!(*consumers)->notes().empty())
    if (auto ok = storage::write_hole(files, options.directory, storage::hole_kind::consumers); !ok)
      return ok.error();
  const auto hole = storage::read_hole(files, options.directory);
  if (!hole) return hole.error();
  return stream_files{std::move(*messages), std::move(*consumers), *hole};
}

} // namespace troupe::jetstream

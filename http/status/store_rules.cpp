#include "http/status/store_rules.hpp"

#include <chrono>
#include <format>
#include <string>
#include <utility>

#include "actors/observe/store_snapshot.hpp"
#include "actors/observe/units.hpp"
#include "http/status/cold_status.hpp"
#include "protocol/client/go_quote.hpp"

namespace troupe::http {
namespace {

/// With longer syncs a publisher that awaits each PubAck stays below 500 messages a second.
constexpr std::chrono::milliseconds slow_sync{2};
constexpr std::chrono::seconds slow_disk_patience{30};

finding store_finding(problem_kind kind, std::string title, std::string reason) {
  finding f;
  f.kind = kind;
  f.title = std::move(title);
  f.reason = std::move(reason);
  return f;
}

finding loss_finding(const observe::stream_loss& loss) {
  std::string reason = "the report is " + loss.report;
  if (!loss.write_error.empty()) reason += ", which cannot be written: " + loss.write_error;
  if (loss.messages > 0)
    reason = std::format("damage on the disk has cost {} (sequence {}); {}",
                         observe::format_count(loss.messages, "message"), loss.sequences, reason);
  finding f = store_finding(problem_kind::messages_lost,
                            "Stream " + go_quote(loss.stream) + " has lost messages", reason);
  f.account = loss.account;
  f.stream = loss.stream;
  return f;
}

finding path_finding(problem_kind kind, const observe::stream_path& about, const char* title,
                     const char* reason) {
  finding f = store_finding(kind, "Stream " + go_quote(about.stream) + title, reason + about.path);
  f.account = about.account;
  f.stream = about.stream;
  f.variant = about.path;
  return f;
}

finding quarantine_finding(const std::string& path) {
  finding f = store_finding(problem_kind::stream_quarantined,
                            "A stream is in the quarantine and is not served",
                            "a start could not read it, or the cluster has another stream of its "
                            "name, another history of it, or has deleted it; it is in "
                                + path);
  f.variant = path;
  return f;
}

finding log_finding(const std::vector<std::string>& files) {
  return store_finding(problem_kind::log_damaged, "The log of this server's replicas was damaged",
                       std::format("the quarantine has {} of it, such as {}",
                                   observe::format_count(files.size(), "file"), files.front()));
}

finding import_finding(const observe::unimported_streams& streams) {
  constexpr problem_kind kind = problem_kind::streams_not_imported;
  if (!streams.error.empty())
    return store_finding(kind, "Streams of nats-server may not be served",
                         streams.folder + " cannot be compared with this store: " + streams.error);
  return store_finding(kind, "Streams of nats-server are not served",
                       std::format("{} has {} to import; store_dir is {}", streams.folder,
                                   observe::format_count(streams.count, "stream"),
                                   streams.store_dir));
}

void check_temporary_store(const observe::jetstream_snapshot& all, std::vector<finding>& found) {
  if (!all.is_temporary) return;
  bool has_file_streams = all.storage > 0; // the list leaves out some followers
  for (const observe::jetstream_account_snapshot& account : all.accounts)
    for (const observe::stream_snapshot& stream : account.streams)
      has_file_streams |= stream.info.config.storage == storage_type::file;
  if (!has_file_streams) return;
  found.push_back(store_finding(problem_kind::temporary_store,
                                "Streams are stored in a temporary folder",
                                "they are in " + all.directory
                                    + "; a reboot, or the end of the service or container, may "
                                      "delete them"));
}

void check_syncs(const storage::sync_figures& syncs, std::vector<finding>& found) {
  constexpr auto window = storage::sync_figures::window;
  if (syncs.recent_busy * 2 < window || syncs.recent.mean() < slow_sync) return;
  finding f = store_finding(
      problem_kind::disk_slow, "Publishers mostly wait for the disk",
      std::format("a sync takes {}, and the disk syncs {}% of the time; without a sync_interval "
                  "each PubAck waits for one",
                  observe::format_span(syncs.recent.mean()), syncs.recent_busy * 100 / window));
  f.patience = slow_disk_patience;
  found.push_back(std::move(f));
}

} // namespace

void find_store_problems(const survey& node, std::vector<finding>& found) {
  if (!node.jetstream) return;
  if (node.jetstream->options.sync_interval.count() == 0) check_syncs(node.process.syncs, found);
  check_temporary_store(*node.jetstream, found);
  if (node.jetstream->cold) find_cold_problems(*node.jetstream->cold, found);
  if (!node.jetstream->store) return;
  const observe::store_snapshot& store = *node.jetstream->store;
  for (const observe::stream_loss& loss : store.losses)
    found.push_back(loss_finding(loss));
  for (const observe::stream_path& copy : store.damaged_consumers)
    found.push_back(path_finding(problem_kind::consumers_damaged, copy,
                                 " has lost state of its consumers",
                                 "consumers may be missing or deliver messages again; the copy of "
                                 "their damaged file is "));
  for (const observe::stream_path& folder : store.stored_twice)
    found.push_back(path_finding(problem_kind::stream_stored_twice, folder, " is stored twice",
                                 "the older one is not served; its folder is "));
  for (const observe::stream_path& mark : store.empty_starts)
    found.push_back(path_finding(problem_kind::stream_started_empty, mark, " has started empty",
                                 "its only replica was on this server, whose store has lost it; "
                                 "the file that records this is "));
  for (const std::string& path : store.quarantined)
    found.push_back(quarantine_finding(path));
  if (!store.damaged_log.empty()) found.push_back(log_finding(store.damaged_log));
  if (store.unimported.any()) found.push_back(import_finding(store.unimported));
}

} // namespace troupe::http

// The work of `troupe backup`, `troupe restore` and `troupe redrive`.
//
// Each returns whether all has succeeded, or why it could not begin or go on. One thread, which
// waits.
#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "actors/jetstream/operator/api_client.hpp"
#include "actors/jetstream/operator/redrive_port.hpp"
#include "actors/jetstream/operator/stream_mapping.hpp"
#include "storage/backup/backup_set.hpp"

namespace troupe::jetstream {

struct run_line {
  std::string_view event; // "saved", "failed", "summary", ...
  std::string account, stream, text;
  /// The values in `text`, by their names in the output of `--json`.
  std::vector<std::pair<std::string_view, std::uint64_t>> numbers{};
  std::vector<std::pair<std::string_view, std::string>> words{};
};

struct run_output {
  std::function<void(const run_line&)> line;
  /// Called often, so the text is made on demand.
  std::function<void(const std::function<std::string()>&)> progress;

  void show(const char* verb, const storage::saved_stream& of, std::uint64_t sequence) const {
    const auto text = [&] {
      return verb + of.account + " > " + of.name + ": sequence " + std::to_string(sequence) + " of "
             + std::to_string(of.last_seq);
    };
    progress(std::cref(text));
  }
};

struct stream_choice {
  std::string account, stream; // empty: all

  bool is_all() const { return account.empty() && stream.empty(); }
  bool has_account(const std::string& name) const { return account.empty() || account == name; }
  bool has_stream(const std::string& name) const { return stream.empty() || stream == name; }
};

/// `keep`: as of `storage::free_old_runs`; 0: all runs stay.
result<bool> run_backup(api_client& server, const storage::backup_set& to,
                        const stream_choice& only, const run_output& out, std::uint64_t keep = 0);

/// Prints a line for each run that can be restored, and for a later one that has not ended. Reads
/// only manifests. Returns whether all of them are readable.
result<bool> list_backup_runs(const storage::backup_set& of, const run_output& out);

struct restore_wishes {
  stream_choice only;
  std::uint64_t run = 0; // 0: the last one
  restore_changes changes{};
};
/// Without a server it only reads the backup through.
result<bool> run_restore(api_client* server, const storage::backup_set& from,
                         const restore_wishes& wishes, const run_output& out);

result<bool> run_redrive(api_client& server, const redrive_wishes& wishes, const run_output& out);

} // namespace troupe::jetstream

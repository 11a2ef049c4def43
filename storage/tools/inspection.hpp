// Checks and prints a store. Reads every record and changes nothing. Waits for the disk.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "protocol/result.hpp"
#include "storage/consumer_state.hpp"
#include "storage/data_key.hpp"
#include "storage/files/file_system.hpp"
#include "storage/meta_format.hpp"
#include "storage/stream_store.hpp"
#include "storage/tools/dry_run_file_system.hpp"

namespace troupe::storage {

/// The counts in an event's text, by their names in the output of `--json`.
using tool_counts = std::vector<std::pair<std::string_view, uint64_t>>;

/// A result of a tool for one stream.
struct tool_event {
  std::string_view kind; // "checked", "imported", "present", "added" or "note"
  std::string account, stream, text;
  tool_counts counts{};
};

/// The store that a tool works on, and where its lines go.
struct tool_context {
  file_system* files = nullptr;
  std::string store_dir;
  store_keys keys;
  std::function<void(std::string_view)> print;
  std::function<void(std::string_view)> problem; // the tool goes on, and fails in the end
  std::function<void(std::string_view)> warn;    // it does not fail
  std::function<void(const tool_event&)> on_event{};

  /// Passes the event to `on_event` if that is set, and else prints it.
  void report(const tool_event& event) const {
    if (on_event) on_event(event);
    else print(event.account + " > " + event.stream + ": " + event.text);
  }
};

struct inspected_stream {
  stream_meta meta;
  std::string directory;
  std::unique_ptr<stream_store> store;
  std::vector<stored_consumer> consumers;
  std::vector<std::string> damage;
  bool has_source_checkpoint = false;

  std::string label() const { return meta.account + " > " + meta.name + ": "; }
};

/// Fills in what follows `directory`. `files` has to outlive the store.
result<void> open_inspected(dry_run_file_system& files, inspected_stream& stream);
/// The last part of it.
result<void> read_inspected_consumers(dry_run_file_system& files, inspected_stream& stream);
/// Of such a store, in their order. Returns errors unless all messages could be read.
std::vector<error> visit_messages(const stream_store& store,
                                  const std::function<void(const message_view&)>& visit);

/// A line for each stream, a problem for each damage.
result<void> check_store(const tool_context& tool);
/// A line of JSON for each stream, consumer and message; only of the streams with that name, unless
/// it is empty.
result<void> dump_store(const tool_context& tool, std::string_view stream);

} // namespace troupe::storage

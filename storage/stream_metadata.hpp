// The state of a stream that is neither a message nor a consumer.
//
// It is stored in the consumer log, as entries whose names begin with `>`. So it is committed,
// replicated and transferred together with the consumers. docs/internals/storage-format.md has the
// content of each kind.
//
// No I/O. Owned by the stream's reactor.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "storage/consumer_state.hpp"

namespace troupe::storage {

class consumer_log;
class consumer_replay;

enum class metadata_kind : std::uint8_t {
  config,   // the configuration in force
  sources,  // how far the sources have come
  kept,     // the catalog's revision of a memory stream's consumers
  sender,   // a record of held publishes; the key numbers the entries
  erased,   // the latest erased messages
  active,   // the consumers' last deliveries and acks, their resets and their fences
  redriven, // receipts of dead letters; entry n has the nth letter of each job
  excluded, // the jobs that a consumer passes over; the key is its name
};

/// The ways on which a stream gets new files.
enum class stream_passage : std::uint8_t { scaling, backup, import };

/// Returns whether an entry of the consumer log with this name is metadata, perhaps of a later
/// release.
constexpr bool is_metadata(std::string_view name) { return name.starts_with('>'); }
/// Returns whether the entry goes along on that way. A consumer always does.
bool outlasts(const stored_consumer& entry, stream_passage way);
/// Makes the entry of a text for files that are being written anew.
stored_consumer make_metadata(metadata_kind kind, std::string text);

/// Two numbers that an entry keeps under a key. Each kind gives them its own meaning. The log of a
/// stream without replicas forgets the marks whose keys lie behind its last message.
struct metadata_mark {
  stream_seq key{};
  std::int64_t value = 0;
  std::uint64_t count = 1; // at least 1
};

/// Stages the changes of one entry, which its first change creates.
class metadata_writer {
public:
  explicit metadata_writer(metadata_kind kind, std::string key = {}, std::int64_t created = 0,
                           consumer_number number = {})
      : kind_(kind), number_(number), created_(created), key_(std::move(key)) {}

  bool exists() const { return number_ != consumer_number{}; }
  const std::string& key() const { return key_; }
  std::int64_t created() const { return created_; }

  void set_text(consumer_log& log, std::string_view text);
  /// Adds a mark. If the key has one, only its value changes.
  void put(consumer_log& log, const metadata_mark& mark);
  void erase(consumer_log& log, stream_seq key) const;
  void erase_through(consumer_log& log, stream_seq key) const;
  void remove(consumer_log& log);

private:
  metadata_kind kind_;
  consumer_number number_;
  std::int64_t created_;
  std::string key_;
};

struct metadata_text {
  metadata_writer entry;
  std::string text;
};

struct metadata_marks {
  metadata_writer entry;
  std::uint64_t highest_count = 0;    // of all marks that it has had
  std::vector<metadata_mark> marks{}; // sorted by key
};

class stream_metadata {
public:
  stream_metadata() = default;
  explicit stream_metadata(std::vector<stored_consumer> entries) : entries_(std::move(entries)) {}

  // Each kind has either a text or marks. These take O(entries).

  std::vector<metadata_text> texts(metadata_kind kind) const;
  std::vector<metadata_marks> marks(metadata_kind kind) const;
  /// Returns the entry of a kind that has no keys.
  std::optional<metadata_text> find_text(metadata_kind kind) const;
  std::optional<metadata_marks> find_marks(metadata_kind kind) const;
  /// Returns the entries of that kind in a replicated log, without copying their marks.
  static stream_metadata outline(const consumer_replay& log, metadata_kind kind);

private:
  std::vector<stored_consumer> entries_;
};

/// All that a consumer log has.
struct log_content {
  /// Sorts the entries of a log.
  explicit log_content(std::vector<stored_consumer> entries = {});

  std::vector<stored_consumer> consumers; // in the order of their numbers
  stream_metadata metadata;
};

} // namespace troupe::storage

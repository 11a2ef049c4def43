// The ids whose segments are gone. The file `ids` has the latest ones, and lists the files
// `<n>.ids` with earlier ones. Each is written as a whole, so any flaw in them is damage.
//
// Waits for the disk. After load() it belongs to the thread that runs the stream's jobs.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "protocol/result.hpp"
#include "storage/ids/id_ledger.hpp"
#include "storage/ids/stored_id.hpp"
#include "storage/segment/segment_file.hpp"

namespace troupe::storage {

/// The share of one job in the files.
struct id_save {
  shared_id_pages ids;
  stream_seq forgotten{};    // the ids up to here may go
  bool is_first = false;     // the stream has never had these files
  bool replaces_all = false; // `ids` has all that are to stay
};

struct loaded_ids {
  std::vector<stored_id> ids;
  std::vector<std::string> damaged; // paths, also of missing files
  bool has_files = false;
  bool lacks_encryption = false;
};

class id_files {
public:
  explicit id_files(stream_files files) : files_(std::move(files)) {}

  /// `is_expected`: a frame says that `ids` exists.
  result<loaded_ids> load(bool is_expected);

  // A lack of space fails none of these: a purge has to work on a full disk.

  /// Before the first frame that says so is written.
  result<void> create();
  /// Before segments go. Without space the ids wait in memory, and `ids` becomes `ids.partial`.
  result<void> save(const id_save& order);
  /// Writes the ids that wait, if there are any.
  result<void> catch_up();

private:
  std::string path_of(uint64_t number) const;
  std::string head_path() const { return files_.directory + "/ids"; }
  std::string partial_path() const { return head_path() + ".partial"; }
  /// Adds to `out`, and returns the ids of this file.
  result<std::vector<stored_id>> read(const std::string& path, loaded_ids& out);
  result<void> write_latest(const std::string& path, bool lists_others);
  /// Moves the latest ids to the next `<n>.ids`.
  result<void> spill();
  /// Adds to the latest ids, and spills them piece by piece if there is room for all.
  result<void> take(const shared_id_pages& pages);
  result<void> write_all();

  stream_files files_;
  std::vector<stored_id> latest_;
  std::map<uint64_t, stream_seq> earlier_; // the highest sequence in each `<n>.ids`
  std::vector<std::string> obsolete_;
  uint64_t last_number_ = 0;
  bool is_behind_ = false;
};

} // namespace troupe::storage

// Reads the parts of a saved stream as one archive.
//
// Safe on any bytes. Waits for the disk; one thread.
#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <string_view>
#include <vector>

#include "protocol/jetstream/stream_info.hpp"
#include "storage/backup/backup_set.hpp"
#include "storage/backup/part_file.hpp"
#include "storage/sequence_range.hpp"

namespace troupe::storage {

/// The entry behind the consumers of an archive that begins later than its stream: the sequences
/// before that without a message.
inline constexpr std::string_view archive_gaps_name = "troupe/gaps";

/// For that entry, in ascending order.
class gap_writer {
public:
  void add(sequence_range gap);
  const std::string& bytes() const { return bytes_; }

private:
  std::string bytes_;
  stream_seq end_{};
};

/// All that stands before the first message.
struct archive_head {
  stream_state state;
  std::string documents; // as an archive has them, without the gaps
  std::vector<sequence_range> gaps;

  /// Of the stream's messages, those before `from`.
  std::uint64_t messages_before(std::uint64_t from) const;
};

/// The entries of `archive_head::documents`.
result<void> walk_documents(std::string_view documents,
                            const std::function<result<void>(const archive_entry&)>& visit);

/// `on_head` is called once, before the first message.
struct archive_visitor {
  std::function<result<void>(archive_head)> on_head;
  std::function<result<void>(const message_view&)> on_message;
};
result<void> walk_archive(packed_archive::byte_source bytes, const archive_visitor& visit);

/// The head of the last part, and then the messages that the stream had with it. `on_skip` is
/// called for each other one. It is an error if their number is not the manifest's.
result<void> walk_chain(const backup_set& set, const saved_stream& stream,
                        const archive_visitor& visit,
                        const std::function<result<void>()>& on_skip = {});

} // namespace troupe::storage

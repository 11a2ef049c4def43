// Decodes the unencrypted files of nats-server's file store.
//
// Pure. Safe on any bytes; errors are `malformed`.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "protocol/jetstream/source_header.hpp"
#include "protocol/result.hpp"
#include "storage/consumer_state.hpp"
#include "storage/message.hpp"
#include "storage/sequence_range.hpp"

namespace troupe::storage {

/// `is_removed`: a tombstone or an erased message, with nothing but sequence and time.
using go_record_visitor = std::function<void(const message_view& record, bool is_removed)>;

/// Visits the records of `msgs/<number>.blk`, plain or compressed, up to the first damaged one. The
/// checksums depend on the stream's name and the block's number.
result<void> read_go_block(std::string_view bytes, std::string_view stream, uint64_t number,
                           const go_record_visitor& visit);

/// The removals that blocks do not show, and the end of the stream.
struct go_index {
  std::map<uint64_t, stream_seq> block_firsts; // earlier messages of that block are removed
  std::vector<sequence_range> removed;         // in any order
  stream_seq last{};
  int64_t last_time = 0;
};

/// Adds the content of `msgs/index.db` (2.10 and later).
result<void> read_go_stream_index(std::string_view bytes, std::string_view stream, go_index& into);
/// Adds the content of `msgs/<number>.idx` (2.9).
result<void> read_go_block_index(std::string_view bytes, uint64_t number, go_index& into);

struct go_meta {
  int64_t created = 0;
  std::string config; // for read_stream_config() or read_consumer_config()
};
/// `meta.inf` of a stream or a consumer.
result<go_meta> read_go_meta(std::string_view json);

/// `obs/<name>/o.dat`. An empty file is a consumer that has delivered nothing. Messages that have
/// reached max_deliver are pending with the time 0.
result<consumer_state> read_go_consumer_state(std::string_view bytes);

struct go_sources {
  stream_seq last{}; // of the stream, when its sources were at these positions
  std::vector<source_position> positions;
};
/// `sources.db` (2.15 and later). The keys are those of source_key().
result<go_sources> read_go_sources(std::string_view bytes);

} // namespace troupe::storage

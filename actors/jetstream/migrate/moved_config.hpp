// The configuration of nats-server's stream while it moves, and afterwards. Its metadata keeps what
// is taken from it, so a later run can go on or give it back.
//
// Pure.
#pragma once

#include <map>
#include <string>
#include <string_view>

#include "protocol/jetstream/stream_config.hpp"

namespace troupe::jetstream {

/// Until then a move pauses nats-server's consumers: the start of the year 2200.
inline constexpr api_time paused_for_move{7'258'118'400, 0, 0};

/// A subject of the stream that no client uses. Empty for a mirror, which can have none.
std::string probe_subject(const stream_config& stream);
/// No stream stores a message with these. The refusal names the last sequence that it has accepted.
inline constexpr std::string_view probe_headers =
    "NATS/1.0\r\nNats-Expected-Last-Sequence: 999999999999999999\r\n\r\n";

/// False: nats-server lets it have its subjects only without PubAcks.
bool can_be_probed(const stream_config& stream);
/// It may have accepted publishes that its info does not count yet.
bool has_proposals(const stream_config& stream);
bool is_marked_as_moved(const stream_config& stream);
/// As it was before a move, and without the metadata that servers add.
stream_config unmoved_config(stream_config stream);
/// It serves as before, and answers on its probe subject.
stream_config probed_config(const stream_config& original);
/// It takes no publishes but probes, answers no direct gets, and republishes nothing.
stream_config moved_config(const stream_config& original);

/// From the stop of the stream until a run has compared both sides.
bool is_uncompared(const stream_config& marked);
stream_config as_uncompared(stream_config marked);
/// What the comparison after its move has found. Empty: nothing.
std::string noted_difference(const stream_config& marked);
stream_config with_difference(stream_config marked, std::string_view difference);

/// The `pause_until` that consumers have of their own, by their names.
using own_pauses = std::map<std::string, api_time>;
own_pauses noted_pauses(const stream_config& marked);
/// Notes as many as nats-server's limit for metadata allows.
stream_config with_pauses(stream_config marked, const own_pauses& pauses);

} // namespace troupe::jetstream

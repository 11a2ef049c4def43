// Reads the operations that servers send each other, from the bytes of a route: bytes -> one op at
// a time.
//
// Pure. The caller owns the bytes; views in the result point into them. Reading the same bytes in
// one piece or byte by byte gives the same operations and the same errors (fuzzed). Limits come in
// as arguments. Grammar: the Go server's parser.go and route.go. The client parser
// reads the operations that clients send too (PING, INFO, -ERR, ...).
#pragma once

#include <cstddef>
#include <cstdint>
#include <string_view>

#include "protocol/client/parser.hpp"

namespace troupe {

/// What `next_peer_op` found at the front of its input.
enum class peer_op_kind : uint8_t {
  need_more,           // not whole yet: keep the bytes and come back with more
  message,             // RMSG, HMSG or LMSG, with its whole payload
  subscribe,           // RS+ or LS+
  unsubscribe,         // RS- or LS-
  account_subscribe,   // A+, of gateways
  account_unsubscribe, // A-, of gateways
  ping,
  pong,
  connect,   // argument: JSON
  info,      // argument: JSON
  ok,        // +OK
  err,       // -ERR, argument: the text
  violation, // malformed or unknown: report `error`, close
};

/// Names with blanks between them, as they stand in a line: `for (std::string_view name : names)`.
class name_list {
public:
  class iterator {
  public:
    explicit iterator(std::string_view rest) : rest_(rest) { ++*this; }
    std::string_view operator*() const { return name_; }
    iterator& operator++();
    /// Only for the comparison with the end.
    bool operator!=(const iterator& end) const { return name_.data() != end.name_.data(); }

  private:
    std::string_view rest_;
    std::string_view name_; // {} at the end
  };

  name_list() = default;
  explicit name_list(std::string_view text) : text_(text) {}

  iterator begin() const { return iterator{text_}; }
  iterator end() const { return iterator{{}}; }
  bool empty() const { return !(begin() != end()); }
  std::string_view text() const { return text_; }

private:
  std::string_view text_;
};

/// Stands for the cluster in LS+ and LS- of a leaf node that has none; no cluster may have this
/// name.
inline constexpr std::string_view no_leaf_origin = "_";

struct peer_op {
  peer_op_kind kind = peer_op_kind::need_more;
  violation error = violation::none;
  /// Bytes of the input this operation took (0 for need_more).
  size_t consumed = 0;
  /// need_more inside a payload: how many bytes the operation has in all; otherwise 0.
  size_t needed = 0;
  /// message, subscribe, unsubscribe: it comes from a leaf node behind the peer.
  bool leaf = false;
  /// ... of this cluster; empty: of none, or the line does not tell.
  std::string_view origin;
  /// Empty on a route that is dedicated to one account.
  std::string_view account;
  std::string_view subject;
  /// message: reply subject or empty.
  std::string_view reply;
  /// subscribe, unsubscribe: queue group or empty.
  std::string_view queue;
  /// subscribe with a queue group: how many members the peer has in it, at least 1.
  int32_t weight = 0;
  /// message: the queue groups of which the peer wants one member each to get it.
  name_list queues;
  /// The argument of the line as sent, for documents, errors and tracing.
  std::string_view argument;
  /// message: header block and body, without the closing CRLF.
  std::string_view payload;
  /// message: length of the header block at the front of `payload`; -1 for an RMSG.
  int32_t header_bytes = -1;
};

struct peer_parser_limits {
  /// Lines of servers may have 16 times as much.
  uint32_t max_control_line = 4096;
  /// Bound of a payload, -1 for none.
  int64_t max_payload = -1;
  /// Lines name the account; not so on a route that is dedicated to one.
  bool accounts = true;
  /// LS- names the cluster of the leaf node, as LS+ does (`lnocu` in INFO).
  bool origin_in_unsubscribe = true;
  /// Of a leaf connection: no origin, and LMSG has no size of headers.
  bool leaf_lines = false;
  /// Bound of CONNECT's argument, if that is more than other lines may have.
  uint32_t max_connect_line = 0;
};

/// Reads one operation from the front of `in` into `out` (every field is set that its kind uses).
/// Hot: called once per message; no allocation.
void next_peer_op(std::string_view in, const peer_parser_limits& limits, peer_op& out);

} // namespace troupe

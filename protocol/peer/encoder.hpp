// Writes what a server says to its peers: interest and the lines of messages.
//
// Pure. Lines of messages are written inline into the caller's buffer, once for all peers that get
// the same; the caller reserves what `peer_message_bound` says.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "protocol/client/encoder.hpp"
#include "protocol/line_word.hpp"

namespace troupe {

/// How much a peer understands of the interest of leaf nodes; each level includes those before.
enum class leaf_support : uint8_t {
  none,        // all interest is RS+ and RS-
  announced,   // LS+ with the leaf node's cluster, LS- without it (`lnoc`)
  withdrawn,   // LS- has the cluster too (`lnocu`)
  clusterless, // leaf nodes without a cluster have LS+ and LS- as well (`ln`)
};

/// The interest of a server in a subject of an account, as a total over all its subscriptions.
struct peer_interest {
  bool leaf = false;        // of a leaf node
  std::string_view origin;  // ... of this cluster, or of none
  std::string_view account; // empty on a route that is dedicated to one
  std::string_view subject;
  std::string_view queue;
  int32_t weight = 0;     // members of the queue group
  bool leaf_line = false; // for a leaf connection
};

/// Finds the part that would break the line, or make it longer than `longest` bytes.
line_flaw flaw_of(const peer_interest& interest, size_t longest);

/// Appends RS+ or LS+.
void append_subscribe(std::string& out, const peer_interest& interest, leaf_support support);
/// Appends RS- or LS-.
void append_unsubscribe(std::string& out, const peer_interest& interest, leaf_support support);
/// Appends A+ or A-, of gateways.
void append_account_interest(std::string& out, std::string_view account, bool begins);

/// What a message's line tells.
struct peer_message {
  std::string_view origin;  // cluster of the leaf node it came from, if the peer understands LS+
  std::string_view account; // empty on a route that is dedicated to one
  std::string_view subject;
  std::string_view reply;
  std::string_view queues; // groups of which one member each is to get it, a blank between them
  size_t header_bytes = 0;
  size_t total_bytes = 0; // with the headers
  bool leaf_line = false; // for a leaf connection
};

/// Room that `write_peer_message_line` may need.
constexpr size_t peer_message_bound(const peer_message& m) {
  return sizeof("RMSG     + \r\n") + m.origin.size() + m.account.size() + m.subject.size()
         + m.reply.size() + m.queues.size() + 2 * (max_decimal_bytes + 1);
}

/// As for interest. Queue names were checked when they were subscribed.
[[gnu::always_inline]] inline line_flaw flaw_of(const peer_message& m, size_t longest) {
  if (m.subject.empty() || !is_line_word(m.subject)) return {"subject", m.subject};
  if (!is_line_word(m.reply)) return {"reply", m.reply};
  if (!is_line_word(m.account)) return {"account", m.account};
  if (!is_line_word(m.origin)) return {"origin", m.origin};
  if (peer_message_bound(m) > longest) return {"length", m.subject};
  return {};
}

namespace detail {

/// With a blank behind it. Nothing for an empty text.
[[gnu::always_inline]] inline char* write_word(char* p, std::string_view text) {
  if (text.empty()) return p;
  p = copy_short(p, text);
  *p = ' ';
  return p + 1;
}

} // namespace detail

/// The line of an RMSG, HMSG or LMSG; payload and CRLF follow from the caller.
[[gnu::always_inline]] inline size_t write_peer_message_line(char* out, const peer_message& m) {
  const bool headers = !m.origin.empty() || m.header_bytes != 0;
  char* p = detail::copy_short(out, "RMSG ");
  if (headers) *out = m.origin.empty() ? 'H' : 'L';
  else if (m.leaf_line) *out = 'L';
  p = detail::write_word(p, m.origin);
  p = detail::write_word(p, m.account);
  p = detail::write_word(p, m.subject);
  if (!m.queues.empty()) {
    *p++ = m.reply.empty() ? '|' : '+';
    *p++ = ' ';
  }
  p = detail::write_word(p, m.reply);
  p = detail::write_word(p, m.queues);
  if (headers) {
    p += write_decimal(p, m.header_bytes);
    *p++ = ' ';
  }
  p += write_decimal(p, m.total_bytes);
  return static_cast<size_t>(detail::write_crlf(p) - out);
}

} // namespace troupe

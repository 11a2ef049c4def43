// A peer's stream in one piece, byte by byte or in any chunks gives the same operations and the
// same error; what was read means the same when it is written again; what a caller has to keep
// while a line is incomplete is bounded. The documents survive being written and read again.
#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "protocol/peer/documents.hpp"
#include "test/protocol/peer_rewrite.hpp"

namespace {

using namespace troupe;

void require(bool holds) {
  if (!holds) __builtin_trap();
}

struct seen_op {
  peer_op_kind kind;
  violation error;
  std::vector<std::string> texts;
  int64_t number = 0;
  bool operator==(const seen_op&) const = default;
};

/// What an operation means: only the fields of its kind.
seen_op meaning_of(const peer_op& o) {
  const auto s = [](std::string_view v) { return std::string{v}; };
  seen_op out{o.kind, o.error, {}, 0};
  switch (o.kind) {
  case peer_op_kind::message:
    out.texts = {s(o.origin), s(o.account), s(o.subject), s(o.reply), s(o.payload)};
    for (const std::string_view name : o.queues) {
      require(!name.empty());
      out.texts.push_back(s(name));
    }
    out.number = std::max(o.header_bytes, 0);
    break;
  case peer_op_kind::subscribe:
  case peer_op_kind::unsubscribe:
    out.texts = {s(o.origin), s(o.account), s(o.subject), s(o.queue)};
    out.number = o.kind == peer_op_kind::subscribe ? o.weight * 2 + o.leaf : o.leaf;
    break;
  case peer_op_kind::account_subscribe:
  case peer_op_kind::account_unsubscribe:
    out.texts = {s(o.account)};
    break;
  case peer_op_kind::connect:
  case peer_op_kind::info:
  case peer_op_kind::err:
    out.texts = {s(o.argument)};
    break;
  default:
    break;
  }
  return out;
}

void check_op(std::string_view in, const peer_parser_limits& limits, const peer_op& o) {
  const size_t line_bound = 2 * 16 * limits.max_control_line + 10;
  if (o.kind == peer_op_kind::need_more) {
    require(o.consumed == 0 && (o.needed == 0 || o.needed > in.size()));
    if (o.needed == 0) require(in.size() <= line_bound);
    if (limits.max_payload >= 0) {
      require(o.needed <= line_bound + static_cast<size_t>(limits.max_payload) + 2);
    }
    return;
  }
  if (o.kind == peer_op_kind::violation) return require(o.error != violation::none);
  require(o.consumed > 0 && o.consumed <= in.size() && o.error == violation::none);
  if (o.kind == peer_op_kind::message) {
    require(o.header_bytes <= static_cast<int64_t>(o.payload.size()));
  }
  for (const std::string_view token : {o.account, o.subject, o.reply, o.queue})
    require(o.kind > peer_op_kind::unsubscribe || token.find_first_of(" \t\r\n") == token.npos);
}

void check_rewritten(const peer_op& o, const peer_parser_limits& limits) {
  if (o.kind == peer_op_kind::violation || !limits.origin_in_unsubscribe) return;
  const std::string text = test::rewrite(o);
  peer_op again;
  next_peer_op(text, {.accounts = limits.accounts}, again);
  require(again.consumed == text.size() && meaning_of(again) == meaning_of(o));
}

/// A name in lower case takes the parser's general way.
void check_general_way(std::string in, const peer_parser_limits& limits, const peer_op& o) {
  if (in.empty() || in[0] < 'A' || in[0] > 'Z') return;
  in[0] = static_cast<char>(in[0] - 'A' + 'a');
  peer_op general;
  next_peer_op(in, limits, general);
  require(general.consumed == o.consumed && general.needed == o.needed);
  require(meaning_of(general) == meaning_of(o));
}

void check_documents(const peer_op& o) {
  if (o.kind == peer_op_kind::info) {
    if (const auto info = parse_peer_info(o.argument)) {
      const auto again = parse_peer_info(encode_peer_info(*info));
      require(again && *again == *info);
    }
  } else if (o.kind == peer_op_kind::connect) {
    if (const auto connect = parse_peer_connect(o.argument)) {
      const auto again = parse_peer_connect(encode_peer_connect(*connect));
      require(again && *again == *connect);
    }
  }
}

template <class NextChunk>
std::vector<seen_op> drain_peer(std::string_view stream, const peer_parser_limits& limits,
                                NextChunk next_chunk) {
  std::vector<seen_op> all;
  std::string held;
  while (!stream.empty()) {
    const size_t n = std::min(stream.size(), std::max<size_t>(next_chunk(), 1));
    held += stream.substr(0, n);
    stream.remove_prefix(n);
    size_t at = 0;
    for (;;) {
      const std::string exact = held.substr(at); // so that reads beyond the input are noticed
      peer_op o;
      next_peer_op(exact, limits, o);
      check_op(exact, limits, o);
      check_general_way(exact, limits, o);
      if (o.kind == peer_op_kind::need_more) break;
      all.push_back(meaning_of(o));
      check_rewritten(o, limits);
      check_documents(o);
      if (o.kind == peer_op_kind::violation) return all;
      at += o.consumed;
    }
    held.erase(0, at);
  }
  return all;
}

} // namespace

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  if (size < 3 || size > 4096) return 0;
  peer_parser_limits limits;
  limits.max_control_line = (data[0] & 1) != 0 ? 1 + (data[1] & 15) : 4096;
  limits.max_payload = (data[0] & 2) != 0 ? data[1] >> 2 : -1;
  limits.accounts = (data[0] & 4) == 0;
  limits.origin_in_unsubscribe = (data[0] & 8) == 0;
  uint32_t state = data[2] + 1U;
  const std::string_view stream{reinterpret_cast<const char*>(data) + 3, size - 3};

  const auto whole = drain_peer(stream, limits, [&] { return stream.size(); });
  require(whole == drain_peer(stream, limits, [] { return size_t{1}; }));
  require(whole == drain_peer(stream, limits, [&] {
            state = state * 1664525 + 1013904223;
            return size_t{(state >> 16) % 23};
          }));
  return 0;
}

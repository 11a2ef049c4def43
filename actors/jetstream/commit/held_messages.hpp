// Deliveries, statuses and advisories that wait for a commit, in their order.
//
// One allocation for many. A large payload is copied into a pooled block, and travels from there to
// the sockets by reference. Owned by the stream's reactor.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "actors/reactor/buffer.hpp"
#include "protocol/ids.hpp"
#include "protocol/pacing.hpp"

namespace troupe::jetstream {

enum class output_kind : std::uint8_t {
  answer,
  delivery,
  notice,
  request, // a notice whose sender wants to hear of no responders
};

struct held_message {
  output_kind kind = output_kind::answer;
  std::string_view to, reply, subject, headers, body;
  client_id sender{}; // of a delivery
  haste hurry = haste::none;
  buffer* owner = nullptr; // of headers and body, if they lie in a block
};

class held_messages {
public:
  void add(const held_message& m, buffer_pool& pool) {
    const std::size_t payload = m.headers.size() + m.body.size();
    head& added = heads_.emplace_back(head{m.kind, m.hurry, m.sender, {}});
    if (payload >= min_block_payload) {
      char* const at = added.payload = take_room(payload, pool);
      added.owner = blocks_.back().get();
      m.body.copy(at + m.headers.copy(at, m.headers.size()), m.body.size());
    }
    std::size_t n = 0;
    for (const std::string_view part : {m.to, m.reply, m.subject, m.headers, m.body}) {
      if (n < first_of_payload || added.owner == nullptr) text_.append(part);
      added.sizes[n++] = static_cast<std::uint32_t>(part.size());
      bytes_ += part.size();
    }
  }
  bool empty() const { return heads_.empty(); }
  /// Counts the texts. Blocks may take up to four times as much.
  std::size_t bytes() const { return bytes_; }

  /// The views live during the call, and the body follows the headers in memory.
  template <class F>
  void for_each(F&& f) const {
    const char* text = text_.data();
    for (const head& one : heads_) {
      const char* payload = one.payload;
      std::array<std::string_view, 5> parts;
      for (std::size_t n = 0; n < parts.size(); ++n) {
        const char*& from = n < first_of_payload || one.owner == nullptr ? text : payload;
        parts[n] = {from, one.sizes[n]};
        from += one.sizes[n];
      }
      f(held_message{one.kind, parts[0], parts[1], parts[2], parts[3], parts[4], one.sender,
                     one.hurry, one.owner});
    }
  }

private:
  static constexpr std::size_t first_of_payload = 3, min_block_payload = 16 << 10;

  struct head {
    output_kind kind;
    haste hurry;
    client_id sender;
    std::array<std::uint32_t, 5> sizes;
    buffer* owner = nullptr;
    char* payload = nullptr;
  };

  /// A slow reader keeps a whole block for one message, so a block has at most four times its size.
  char* take_room(std::size_t bytes, buffer_pool& pool) {
    if (blocks_.empty() || blocks_.back()->capacity - used_ < bytes
        || blocks_.back()->capacity > 4 * bytes) {
      std::uint8_t size_class = 0;
      while (size_class < buffer_pool::class_count
             && buffer_pool::class_bytes[size_class] - sizeof(buffer) < bytes)
        ++size_class;
      blocks_.push_back(size_class < buffer_pool::class_count ? pool.take(size_class)
                                                              : buffer_pool::take_large(bytes));
      used_ = 0;
    }
    return blocks_.back()->data() + std::exchange(used_, used_ + bytes);
  }

  std::string text_;
  std::vector<head> heads_;
  std::vector<buffer_ref> blocks_;
  std::size_t bytes_ = 0, used_ = 0; // `used_` counts only the last block
};

} // namespace troupe::jetstream

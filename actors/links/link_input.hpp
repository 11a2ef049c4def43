// The operations of one read of a link that concern one directory on another reactor, in order.
//
// Records point into the block that was read, which the input keeps by one reference. Filled on the
// link's reactor, then read on the directory's.
#pragma once

#include <cstdint>
#include <vector>

#include "actors/links/link_gauges.hpp"
#include "actors/reactor/buffer.hpp"
#include "protocol/peer/parser.hpp"

namespace troupe::links {

class link_input {
public:
  link_input(link_number from, buffer_pool& pool) : from_(from), pool_(pool) {}

  /// `block` holds all texts of `op`; nullptr: they are copied.
  void append(const peer_op& op, buffer* block) {
    if (block == nullptr) [[unlikely]]
      return append_copy(op);
    if (owners_.empty() || owners_.back().get() != block)
      owners_.push_back(buffer_ref::share(block));
    if (next_ == limit_) add_page();
    const auto place_of = [front = block->data()](std::string_view text) {
      return place{text.empty() ? 0 : static_cast<uint32_t>(text.data() - front),
                   static_cast<uint32_t>(text.size())};
    };
    const bool is_message = op.kind == peer_op_kind::message;
    *next_++ = {block,
                place_of(op.origin),
                place_of(op.account),
                place_of(op.subject),
                place_of(op.reply),
                place_of(is_message ? op.queues.text() : op.queue),
                place_of(op.payload),
                is_message ? op.header_bytes : op.weight,
                op.kind,
                op.leaf};
    bytes_ += static_cast<int64_t>(sizeof(record) + op.consumed);
  }

  link_number from() const { return from_; }
  /// The memory that it stands for.
  int64_t bytes() const { return bytes_; }

  /// Calls visit(const peer_op&, buffer* block) for each operation.
  template <class Visit>
  void for_each(Visit&& visit) const {
    peer_op op;
    for (const buffer_ref& page : pages_) {
      const record* const end = &page == &pages_.back() ? next_ : limit_of(page);
      for (const record* at = front_of(page); at != end; ++at) {
        at->read(op);
        visit(op, at->block);
      }
    }
  }

private:
  struct place {
    uint32_t offset, bytes;
  };
  struct record {
    buffer* block;
    place origin, account, subject, reply, queues, payload;
    int32_t number; // the header bytes of a message, or a weight
    peer_op_kind kind;
    bool leaf;

    void read(peer_op& op) const {
      const auto text = [front = block->data()](place at) {
        return std::string_view(front + at.offset, at.bytes);
      };
      const bool is_message = kind == peer_op_kind::message;
      op.kind = kind;
      op.leaf = leaf;
      op.origin = text(origin);
      op.account = text(account);
      op.subject = text(subject);
      op.reply = text(reply);
      op.queue = is_message ? std::string_view() : text(queues);
      op.queues = name_list(is_message ? text(queues) : std::string_view());
      op.payload = text(payload);
      op.header_bytes = is_message ? number : -1;
      op.weight = is_message ? 0 : number;
    }
  };

  static record* front_of(const buffer_ref& page) {
    return reinterpret_cast<record*>(page->data());
  }
  static record* limit_of(const buffer_ref& page) {
    const size_t records = page->capacity / sizeof(record);
    return front_of(page) + records;
  }
  void add_page();
  void append_copy(peer_op op);

  link_number from_;
  buffer_pool& pool_;
  std::vector<buffer_ref> pages_, owners_;
  record* next_ = nullptr;  // the free records of the last page ...
  record* limit_ = nullptr; // ... up to here
  int64_t bytes_ = 0;
};

} // namespace troupe::links

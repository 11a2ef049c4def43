// The bytes of one connection, a client's or a link's: its transport, the input that is not a whole
// operation yet, the outbox, and the events that the reactor watches for.
//
// A member of the connection, on its reactor. Reads go into the reactor's block. The rest of an
// operation is kept here; a large one gets a block of its own, grown as its bytes arrive, and is
// read into that directly. An idle connection holds no block.
//
// The `Reader` of `read` has:
//   size_t on_bytes(std::string_view)  takes whole operations from the front; returns their bytes
//   size_t needed()                    the length of the first unused operation; 0: not known yet
//   bool takes_input()                 false once the connection is closing: input is dropped
#pragma once

#include <algorithm>
#include <cstdint>
#include <cstring>
#include <memory>
#include <string_view>
#include <utility>

#include "actors/reactor/outbox.hpp"
#include "actors/reactor/reactor.hpp"
#include "actors/reactor/transport.hpp"

namespace troupe {

class connection_io {
public:
  /// With payloads of this size and more, wide reads pay: each read costs an answer to the sender,
  /// and each turn a write to every reader. Small ones are better handled in the nearest cache.
  static constexpr size_t wide_payload_bytes = 4096;

  struct read_outcome {
    io_result got;
    bool was_full = false; // the socket probably has more
  };

  explicit connection_io(std::unique_ptr<transport> socket) : socket_(std::move(socket)) {}

  transport& socket() const { return *socket_; }
  /// For putting a stage on top, or for giving the socket away.
  std::unique_ptr<transport>& stages() { return socket_; }
  outbox& out() { return out_; }
  const outbox& out() const { return out_; }

  /// Watches for input. `keeper` is kept alive until the end of the turn of `stop`.
  void watch(reactor& home, io_handler* handler, caf::resumable* keeper);
  /// Watches for `wanted`, and for room while output waits. True: reading begins again.
  bool set_events(reactor& home, uint32_t wanted);
  /// Drops input and output, and ends the watch. The socket stays open.
  void stop(reactor& home);

  /// One read, and the operations that it completes. Drains the reactor's inbox in between.
  template <class Reader>
  read_outcome read(reactor& home, Reader&& reader, bool wide);
  /// Offers the kept input again, after the reader has waited for something.
  template <class Reader>
  void read_kept(reactor& home, Reader&& reader);
  size_t kept_bytes() const { return partial_bytes_; }
  /// The block that holds the bytes of the `on_bytes` under way.
  buffer* reading_from() const { return reading_from_; }

  /// Writes until the outbox is empty, the socket is full, or about `most` bytes are gone. `bytes`
  /// of the result is their sum. After a failure the outbox is empty.
  io_result flush(reactor& home, size_t most = SIZE_MAX);
  /// Moves on the bytes that a stage has taken and the socket has not.
  io_result flush_stages() { return socket_->write(nullptr, 0); }
  /// The last `flush` left something in the outbox.
  bool is_blocked() const { return blocked_; }
  /// After bytes were appended by reference: a backlog must not keep many read blocks alive.
  void limit_pins(reactor& home) {
    if (blocked_ && out_.pending() >= unpin_check_at_) check_pins(home);
  }

private:
  /// An operation of at least this size is read into a block of its own.
  static constexpr size_t own_block_bytes = size_t{32} * 1024;
  /// The room that a read has at least, and at least if it is wide.
  static constexpr size_t least_read_bytes = size_t{64} * 1024;
  static constexpr size_t least_wide_read_bytes = size_t{384} * 1024;
  static constexpr uint32_t unwatched = UINT32_MAX;

  template <class Reader>
  void take(reactor& home, Reader& reader, buffer* block, std::string_view bytes);
  void keep_rest(reactor& home, std::string_view rest, size_t needed);
  void keep_more(std::string_view more);
  /// `bytes` were read into the block of a large operation. True: it is whole.
  bool extend_large(size_t bytes, size_t needed);
  void check_pins(reactor& home);

  std::unique_ptr<transport> socket_;
  outbox out_;
  buffer_ref partial_;
  buffer* reading_from_ = nullptr;
  size_t unpin_check_at_ = 0;
  uint32_t partial_bytes_ = 0;
  uint32_t slot_ = unwatched;
  uint32_t watched_ = 0; // epoll events
  bool blocked_ = false;
};

template <class Reader>
connection_io::read_outcome connection_io::read(reactor& home, Reader&& reader, bool wide) {
  iovec pieces[2];
  int count = 0;
  // A large operation is continued in place; anything behind it goes to the reactor's block.
  const size_t needed = reader.needed();
  const bool large = partial_ && partial_->capacity >= own_block_bytes && needed > partial_bytes_;
  const size_t direct = large ? std::min<size_t>(partial_->capacity, needed) - partial_bytes_ : 0;
  if (large) pieces[count++] = {partial_->data() + partial_bytes_, direct};
  const size_t lead = large ? 0 : partial_bytes_;
  buffer* const block = home.read_block(lead + (wide ? least_wide_read_bytes : least_read_bytes));
  char* const at = home.read_at();
  if (lead != 0) std::memcpy(at, partial_->data(), lead);
  // An unfinished control line may itself be longer than a usual read.
  const size_t most = std::max(home.reads().bytes(), lead + read_width::narrow_bytes);
  const size_t room = (wide ? home.read_room() : std::min(home.read_room(), most)) - lead;
  if (!large || partial_bytes_ + direct == needed) pieces[count++] = {at + lead, room};

  const io_result got = socket_->read(pieces, count);
  if (got.status != io_status::ok) return {got};
  home.drain_inbound();
  if (!reader.takes_input()) return {got};
  const size_t behind = got.bytes - std::min(got.bytes, direct);
  if (large) {
    if (extend_large(got.bytes - behind, needed)) read_kept(home, reader);
    if (behind == 0 || !reader.takes_input()) return {got, wide};
    if (partial_) [[unlikely]] { // the reader waits before the large operation
      keep_more({at, behind});
      return {got, wide};
    }
  } else {
    partial_.reset();
    partial_bytes_ = 0;
  }
  const bool is_timed = !wide && behind >= read_width::least_telling_bytes;
  const nanos began = is_timed ? steady_now() : nanos{};
  take(home, reader, block, {at, lead + behind});
  if (is_timed) home.reads().on_read(behind, steady_now() - began);
  home.read_done(lead + behind);
  return {got, got.bytes >= std::min(room, read_width::usual_bytes - least_read_bytes / 2)};
}

template <class Reader>
void connection_io::read_kept(reactor& home, Reader&& reader) {
  if (partial_bytes_ == 0) return;
  const buffer_ref kept = std::exchange(partial_, buffer_ref());
  take(home, reader, kept.get(), {kept->data(), std::exchange(partial_bytes_, 0)});
}

template <class Reader>
void connection_io::take(reactor& home, Reader& reader, buffer* block, std::string_view bytes) {
  reading_from_ = block;
  const size_t used = reader.on_bytes(bytes);
  reading_from_ = nullptr;
  if (used < bytes.size() && reader.takes_input())
    keep_rest(home, bytes.substr(used), reader.needed());
}

} // namespace troupe

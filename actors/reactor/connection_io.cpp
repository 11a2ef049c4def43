#include "actors/reactor/connection_io.hpp"

#include <sys/epoll.h>

namespace troupe {

void connection_io::watch(reactor& home, io_handler* handler, caf::resumable* keeper) {
  watched_ = EPOLLIN;
  slot_ = home.watch(socket_->fd(), watched_, handler, keeper);
}

bool connection_io::set_events(reactor& home, uint32_t wanted) {
  if (slot_ == unwatched) return false;
  wanted |= (blocked_ ? uint32_t{EPOLLOUT} : 0U) | socket_->wants();
  const uint32_t before = std::exchange(watched_, wanted);
  if (wanted != before) home.rewatch(slot_, wanted);
  return (wanted & ~before & EPOLLIN) != 0;
}

void connection_io::stop(reactor& home) {
  out_.clear();
  partial_.reset();
  partial_bytes_ = 0;
  if (slot_ != unwatched) home.unwatch(std::exchange(slot_, unwatched));
}

void connection_io::keep_rest(reactor& home, std::string_view rest, size_t needed) {
  // Only a payload that really comes gets room of its own: announcing one costs nothing.
  constexpr size_t begun_payload_bytes = 1024;
  size_t wanted = rest.size();
  if (needed > own_block_bytes && rest.size() >= begun_payload_bytes)
    wanted = std::min(needed, std::max(2 * rest.size(), least_read_bytes));
  const auto holds = [&](uint8_t size_class) {
    return buffer_pool::class_bytes[size_class] - sizeof(buffer) >= wanted;
  };
  uint8_t size_class = 0;
  while (size_class < 2 && !holds(size_class))
    ++size_class;
  partial_ = holds(size_class) ? home.buffers().take(size_class) : buffer_pool::take_large(wanted);
  std::memcpy(partial_->data(), rest.data(), rest.size());
  partial_bytes_ = static_cast<uint32_t>(rest.size());
}

void connection_io::keep_more(std::string_view more) {
  buffer_ref all = buffer_pool::take_large(partial_bytes_ + more.size());
  std::memcpy(all->data(), partial_->data(), partial_bytes_);
  std::memcpy(all->data() + partial_bytes_, more.data(), more.size());
  partial_ = std::move(all);
  partial_bytes_ += static_cast<uint32_t>(more.size());
}

bool connection_io::extend_large(size_t bytes, size_t needed) {
  partial_bytes_ += static_cast<uint32_t>(bytes);
  if (partial_bytes_ >= needed) return true;
  if (partial_bytes_ < partial_->capacity) return false;
  buffer_ref more = buffer_pool::take_large(std::min(needed, size_t{partial_->capacity} * 2));
  std::memcpy(more->data(), partial_->data(), partial_bytes_);
  partial_ = std::move(more);
  return false;
}

io_result connection_io::flush(reactor& home, size_t most) {
  constexpr size_t most_pieces = 512;
  iovec pieces[most_pieces];
  size_t written = 0;
  while (!out_.empty() && written < most) {
    const size_t gathered = out_.gather(pieces, most_pieces);
    size_t count = 0, offered = 0;
    while (count < gathered && offered < most - written)
      offered += pieces[count++].iov_len;
    const io_result sent = socket_->write(pieces, static_cast<int>(count));
    if (sent.status == io_status::would_block) break;
    if (sent.status != io_status::ok) {
      out_.clear();
      blocked_ = false;
      return {sent.status, written, sent.error};
    }
    out_.consume(sent.bytes);
    written += sent.bytes;
    // A bounded flush may go through S2, which takes a part although the socket has room.
    if (sent.bytes < offered && most == SIZE_MAX) break;
  }
  blocked_ = !out_.empty();
  if (blocked_) check_pins(home);
  return {io_status::ok, written, 0};
}

void connection_io::check_pins(reactor& home) {
  constexpr size_t unpin_check_every = size_t{512} * 1024;
  if (out_.pins_too_much()) out_.unpin(home.buffers());
  unpin_check_at_ = out_.pending() + unpin_check_every;
}

} // namespace troupe

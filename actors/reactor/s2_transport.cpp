#include "actors/reactor/s2_transport.hpp"

#include <sys/epoll.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstring>
#include <span>
#include <string_view>
#include <utility>

#include "actors/reactor/pieces.hpp"

namespace troupe {
namespace {

/// Of one call: bounds the buffer that the frames are made in, and the time that it takes.
constexpr size_t plain_bytes_per_write = size_t{256} * 1024;
constexpr size_t plain_bytes_per_frame = snappy_block_encoder::max_plain_bytes;
/// Smaller pieces share a frame.
constexpr size_t piece_with_frame_bytes = size_t{16} * 1024;

struct s2_workshop {
  s2_writer writer;
  std::array<char, plain_bytes_per_frame> joined; // pieces that share a frame
  std::string frames;
};

s2_workshop& shared_workshop() {
  // Not cleared: a link that does not compress touches little of it.
  thread_local const auto one = std::make_unique_for_overwrite<s2_workshop>();
  return *one;
}

class s2_transport final : public s2_stage {
public:
  s2_transport(std::unique_ptr<transport> below, std::string before, s2_writer::effort how)
      : below_(std::move(below)), waiting_(std::move(before)), effort_(how) {}

  void set_effort(s2_writer::effort how) override { effort_ = how; }
  void add_input(std::string_view bytes) override;
  io_result read(const iovec* iov, int count) override;
  io_result write(const iovec* iov, int count) override;

  std::string failure() const override { return failure_.empty() ? below_->failure() : failure_; }
  uint32_t wants() const override {
    return below_->wants() | (waiting_.empty() ? 0U : uint32_t{EPOLLOUT});
  }
  bool has_input() const override {
    return !plain_.empty() || !failure_.empty() || below_->has_input();
  }
  const tls_session* tls() const override { return below_->tls(); }
  websocket_stage* websocket() override { return below_->websocket(); }
  void close() override { below_->close(); }
  int fd() const override { return below_->fd(); }

private:
  bool find_plain();
  io_result push(std::string_view bytes, size_t& gone);
  io_result flush();

  std::unique_ptr<transport> below_;
  s2_reader reader_;
  std::string_view plain_; // of the reader's frame, what found no room yet
  std::string failure_;
  std::string waiting_; // frames that the stage below did not take
  s2_writer::effort effort_;
  bool begun_ = false; // the stream, with the first frame: before, the other side may read plainly
};

// -- in -------------------------------------------------------------------------------------------

/// Whether there are bytes to hand out, without reading more.
bool s2_transport::find_plain() {
  if (!plain_.empty()) return true;
  if (!failure_.empty()) return false;
  const result<std::string_view> next = reader_.next();
  if (next) plain_ = *next;
  else failure_ = next.error().context;
  return !plain_.empty();
}

void s2_transport::add_input(std::string_view bytes) {
  while (!bytes.empty()) {
    const std::span<char> room = reader_.room();
    const size_t n = bytes.copy(room.data(), room.size());
    reader_.add(n);
    bytes.remove_prefix(n);
  }
  find_plain();
}

io_result s2_transport::read(const iovec* iov, int count) {
  room_cursor out{iov, count};
  if (!find_plain() && failure_.empty()) {
    const std::span<char> room = reader_.room();
    const iovec piece{room.data(), room.size()};
    const io_result got = below_->read(&piece, 1);
    if (got.status != io_status::ok) return got;
    reader_.add(got.bytes);
  }
  while (find_plain()) {
    const size_t n = std::min(plain_.size(), out.contiguous());
    if (n == 0) break;
    std::memcpy(out.here(), plain_.data(), n);
    out.advance(n);
    plain_.remove_prefix(n);
  }
  if (plain_.empty()) reader_.rest();
  if (out.made > 0) return {io_status::ok, out.made, 0};
  if (!failure_.empty()) return {io_status::failed, 0, EPROTO};
  return {io_status::would_block, 0, 0};
}

// -- out ------------------------------------------------------------------------------------------

io_result s2_transport::push(std::string_view bytes, size_t& gone) {
  for (gone = 0; gone < bytes.size();) {
    const iovec piece{const_cast<char*>(bytes.data()) + gone, bytes.size() - gone};
    const io_result sent = below_->write(&piece, 1);
    if (sent.status != io_status::ok) return sent;
    if (sent.bytes == 0) return {io_status::would_block, 0, 0};
    gone += sent.bytes;
  }
  return {};
}

io_result s2_transport::flush() {
  if (waiting_.empty()) return {};
  size_t gone;
  const io_result r = push(waiting_, gone);
  if (gone == waiting_.size()) std::string().swap(waiting_);
  else waiting_.erase(0, gone);
  return r;
}

/// The next bytes that get a frame of their own.
std::string_view next_for_frame(piece_cursor& from, size_t most, s2_workshop& w) {
  most = std::min(most, plain_bytes_per_frame);
  std::string_view plain = from.take(most);
  if (plain.size() >= std::min(most, piece_with_frame_bytes)) return plain;
  size_t joined = 0;
  while (!plain.empty()) {
    joined += plain.copy(w.joined.data() + joined, plain.size());
    plain = joined < most ? from.take(most - joined) : std::string_view{};
  }
  return {w.joined.data(), joined};
}

io_result s2_transport::write(const iovec* iov, int count) {
  if (const io_result r = flush(); r.status != io_status::ok) return r;
  piece_cursor from{iov, static_cast<size_t>(count)};
  const size_t total = std::min(from.left(), plain_bytes_per_write);
  if (total == 0) return below_->write(nullptr, 0);
  s2_workshop& w = shared_workshop();
  w.frames.clear();
  if (!std::exchange(begun_, true)) w.frames = s2_stream_start;
  for (size_t done = 0; done < total;) {
    const std::string_view plain = next_for_frame(from, total - done, w);
    w.writer.append(w.frames, plain, effort_);
    done += plain.size();
  }
  size_t gone;
  const io_result r = push(w.frames, gone);
  waiting_.assign(w.frames, gone);
  if (r.status == io_status::failed || r.status == io_status::closed) return r;
  return {io_status::ok, total, 0};
}

} // namespace

std::unique_ptr<s2_stage> make_s2_transport(std::unique_ptr<transport> below, std::string before,
                                            s2_writer::effort how) {
  return std::make_unique<s2_transport>(std::move(below), std::move(before), how);
}

} // namespace troupe

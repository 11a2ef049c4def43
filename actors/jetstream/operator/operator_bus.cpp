#include "actors/jetstream/operator/operator_bus.hpp"

#include <fcntl.h>
#include <poll.h>
#include <sys/eventfd.h>
#include <unistd.h>

#include <array>
#include <atomic>
#include <mutex>
#include <utility>

#include "actors/jetstream/operator/bus_socket.hpp"
#include "actors/observe/logger.hpp"
#include "protocol/codec/field_codec.hpp"
#include "protocol/system_error.hpp"

namespace troupe::jetstream {
namespace {

constexpr std::size_t most_bus_bytes = std::size_t{256} << 20;
constexpr int bus_step_ms = 50;

/// From the reactor to the session's thread.
class frame_outbox {
public:
  frame_outbox() = default;
  ~frame_outbox() { ::close(wake_); }
  frame_outbox(const frame_outbox&) = delete;
  frame_outbox& operator=(const frame_outbox&) = delete;

  /// -1 without a descriptor: then the thread's steps find the frames.
  int wake_fd() const { return wake_; }
  bool has_overflown() const { return has_overflown_; }

  void add(const bus_frame& frame) {
    const std::string bytes = encode_frame(frame);
    const std::lock_guard lock(mutex_);
    if (bytes_.size() > most_bus_bytes) has_overflown_ = true;
    else bytes_ += bytes;
    ::eventfd_write(wake_, 1);
  }

  std::string take() {
    eventfd_t count = 0;
    const std::lock_guard lock(mutex_);
    ::eventfd_read(wake_, &count);
    return std::exchange(bytes_, {});
  }

  std::uint64_t answers = 0, transfer = 0; // subscriptions; only for the reactor

private:
  const int wake_ = ::eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
  std::atomic<bool> has_overflown_{false};
  std::mutex mutex_;
  std::string bytes_;
};

class bus_session {
public:
  bus_session(const operator_bus::parts& parts, bus_socket& socket,
              const operator_bus::account_lister& accounts)
      : parts_(parts), socket_(socket), accounts_(accounts), id_(parts.next_id()),
        client_(routing::spawn_internal_client(parts.front->gate_at(0).home(), "operator", id_,
                                               {.waiting_bytes = most_bus_bytes})
                    .handle) {
    parts_.front->set_operator(id_, true);
  }
  ~bus_session() {
    parts_.front->set_operator(id_, false);
    routing::run_on(client_, [](routing::internal_client& client) {
      client.forget();
      client.quit(caf::exit_reason::user_shutdown);
    });
  }
  bus_session(const bus_session&) = delete;
  bus_session& operator=(const bus_session&) = delete;

  void run(const std::atomic<bool>& stopping) {
    std::string output;
    for (std::string_view unsent; !stopping && !out_->has_overflown();) {
      if (unsent.empty()) unsent = output = out_->take();
      if (!socket_.send_some(unsent)) return;
      auto frame = socket_.receive();
      if (!frame) return;
      if (*frame) {
        take(std::move(**frame));
        continue;
      }
      const auto wanted = static_cast<short>(unsent.empty() ? POLLIN : POLLIN | POLLOUT);
      std::array<pollfd, 2> waiting{{{socket_.fd(), wanted, 0}, {out_->wake_fd(), POLLIN, 0}}};
      ::poll(waiting.data(), unsent.empty() ? 2 : 1, bus_step_ms);
    }
  }

private:
  void take(bus_frame frame) {
    using enum bus_frame::kind;
    if (frame.what == enter) return enter_account(frame.body, std::move(frame.subject));
    if (frame.what == message && account_) return publish(std::move(frame));
    if (frame.what == listen && account_)
      return subscribe(&frame_outbox::transfer, std::move(frame.subject));
    if (frame.what != accounts) return;
    const auto names = accounts_();
    out_->add(names ? bus_frame{.what = done, .body = encode_fields(*names)}
                    : bus_frame{done, names.error().context});
  }

  void enter_account(const std::string& name, std::string filter) {
    account_ = parts_.find_account(name);
    if (!account_)
      return out_->add({bus_frame::kind::done, "the server does not know the account"});
    subscribe(&frame_outbox::answers, std::move(filter));
  }

  void subscribe(std::uint64_t frame_outbox::*slot, std::string filter) {
    routing::run_on(client_, [out = out_, in = account_, slot,
                              filter = std::move(filter)](routing::internal_client& client) {
      const auto pass_on = [out](const routing::internal_message& m) {
        out->add({bus_frame::kind::message, m.subject, m.reply, std::string(m.headers()),
                  std::string(m.body())});
      };
      client.unsubscribe(*out.*slot);
      *out.*slot = client.subscribe(in, filter, {}, pass_on);
      out->add({bus_frame::kind::done});
    });
  }

  void publish(bus_frame frame) {
    routing::run_on(client_, [out = out_, in = account_,
                              m = std::move(frame)](routing::internal_client& client) {
      if (!client.publish(*in, {m.subject, m.reply, m.headers, m.body}) && !m.reply.empty())
        out->add({bus_frame::kind::message, m.reply, {}, "NATS/1.0 503\r\n\r\n"});
    });
  }

  const operator_bus::parts& parts_;
  bus_socket& socket_;
  const operator_bus::account_lister& accounts_;
  const client_id id_;
  const routing::internal_handle client_;
  const std::shared_ptr<frame_outbox> out_ = std::make_shared<frame_outbox>();
  routing::account_ptr account_;
};

} // namespace

result<void> operator_bus::adopt(int fd, account_lister accounts) {
  if (sessions_.use_count() > most_commands)
    return error{errc::unavailable, "eight such commands are under way"};
  const int own = ::fcntl(fd, F_DUPFD_CLOEXEC, 0);
  if (own < 0) return error{errc::unavailable, system_error_text(errno)};
  const bool runs = threads_.run([this, socket = std::make_shared<bus_socket>(own),
                                  accounts = std::move(accounts), counted = sessions_]() mutable {
    try {
      bus_session(parts_, *socket, accounts).run(threads_.stopping());
    } catch (const std::exception& e) {
      log::error("An operator's command failed: {}", e.what());
    }
    socket.reset();
    counted.reset();
  });
  if (runs) return {};
  return error{errc::unavailable, "JetStream is stopping, or has no thread to spare"};
}

} // namespace troupe::jetstream

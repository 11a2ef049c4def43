#include "actors/jetstream/operator/operator_bus.hpp"

#include <fcntl.h>
#include <poll.h>
#include <sys/eventfd.h>
#include <unistd.h>

#include <array>
#include <atomic>
#include <mutex>
#include <set>
#include <utility>

#include "actors/auth/request_guard.hpp"
#include "actors/jetstream/operator/bus_socket.hpp"
#include "actors/observe/audit.hpp"
#include "actors/observe/logger.hpp"
#include "protocol/system_error.hpp"
#include "storage/files/thread_progress.hpp"

namespace troupe::jetstream {
namespace {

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
    if (bytes_.size() > command_session::most_waiting_bytes) has_overflown_ = true;
    else bytes_ += bytes;
    ::eventfd_write(wake_, 1);
  }

  std::string take() {
    eventfd_t count = 0;
    const std::lock_guard lock(mutex_);
    ::eventfd_read(wake_, &count);
    return std::exchange(bytes_, {});
  }

private:
  const int wake_ = ::eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
  std::atomic<bool> has_overflown_{false};
  std::mutex mutex_;
  std::string bytes_;
};

/// Audits the calls by which a command changes or copies a stream, once for all their repeats.
class command_auditor {
public:
  explicit command_auditor(std::string identity) : identity_(std::move(identity)) {}

  void see(const bus_frame& frame) {
    const bool enters = frame.what == bus_frame::kind::enter;
    if (enters) account_ = frame.body;
    if (enters || seen_.size() >= most_subjects) seen_.clear();
    if (frame.what != bus_frame::kind::message || !observe::is_auditing()) return;
    if (is_changing_call(parse_api_subject(frame.subject).call)
        && seen_.insert(frame.subject).second)
      observe::audit({identity_, {}, "local", account_, "command.call", frame.subject});
  }

private:
  static constexpr std::size_t most_subjects = 1024;

  const std::string identity_;
  std::string account_;
  std::set<std::string> seen_;
};

void relay_frames(bus_socket& socket, command_session& session, frame_outbox& out,
                  command_auditor auditor, const std::atomic<bool>& stopping) {
  std::string output;
  for (std::string_view unsent; !stopping && !out.has_overflown();) {
    storage::note_progress();
    if (unsent.empty()) unsent = output = out.take();
    if (!socket.send_some(unsent)) return;
    auto frame = socket.receive();
    if (!frame) return;
    if (*frame) {
      auditor.see(**frame);
      session.take(std::move(**frame));
      continue;
    }
    const auto wanted = static_cast<short>(unsent.empty() ? POLLIN : POLLIN | POLLOUT);
    std::array<pollfd, 2> waiting{{{socket.fd(), wanted, 0}, {out.wake_fd(), POLLIN, 0}}};
    ::poll(waiting.data(), unsent.empty() ? 2 : 1, bus_step_ms);
  }
}

} // namespace

result<void> operator_bus::adopt(int fd, account_lister accounts, const std::string& identity) {
  if (sessions_.use_count() > most_commands)
    return error{errc::unavailable, "eight such commands are under way"};
  const int own = ::fcntl(fd, F_DUPFD_CLOEXEC, 0);
  if (own < 0) return error{errc::unavailable, system_error_text(errno)};
  // The command learns of an exception by the end of its socket.
  auto relay = [this, identity, socket = std::make_shared<bus_socket>(own),
                accounts = std::move(accounts), counted = sessions_] {
    const auto out = std::make_shared<frame_outbox>();
    command_session session(parts_, accounts, [out](const bus_frame& f) { out->add(f); });
    relay_frames(*socket, session, *out, command_auditor(identity), commands_.stopping());
  };
  return commands_.try_run({{.name = identity}, std::move(relay), {}});
}

void operator_bus::serve_console(const console_caller& caller, const console_request& request,
                                 const std::function<void(result<std::string>)>& done) {
  work_lane& lane = request.redrive ? console_redrives_ : console_calls_;
  const auto work = [this, &lane, caller, request] {
    return run_console(parts_, caller, request, lane.stopping());
  };
  queue_console_request(lane, caller, request.subject, work, done);
}

void operator_bus::stop() {
  for (work_lane* lane : {&commands_, &console_calls_, &console_redrives_})
    lane->stop();
}

} // namespace troupe::jetstream

#include "actors/jetstream/operator/command_bus.hpp"

#include <poll.h>

#include <utility>

#include "actors/reactor/reactor.hpp"
#include "protocol/codec/field_codec.hpp"

namespace troupe::jetstream {
namespace {

class command_socket_port final : public frame_port {
public:
  explicit command_socket_port(int fd) : socket_(fd) {}

  result<void> send(bus_frame frame, nanos timeout) override {
    const std::string bytes = encode_frame(frame);
    const nanos until = steady_now() + timeout;
    for (std::string_view unsent = bytes;;) {
      if (auto ok = socket_.send_some(unsent); !ok || unsent.empty()) return ok;
      if (!wait_for(POLLOUT, until)) return silence_of(timeout);
    }
  }

  result<std::optional<bus_frame>> receive(nanos until) override {
    while (true)
      if (auto frame = socket_.receive(); !frame || *frame || !wait_for(POLLIN, until))
        return frame;
  }

private:
  /// False: the time was up before.
  bool wait_for(short events, nanos until) const {
    const auto left = std::chrono::ceil<std::chrono::milliseconds>(until - steady_now());
    if (left.count() <= 0) return false;
    pollfd waiting{socket_.fd(), events, 0};
    ::poll(&waiting, 1, static_cast<int>(left.count()));
    return true;
  }

  bus_socket socket_;
};

} // namespace

std::unique_ptr<frame_port> make_socket_port(int fd) {
  return std::make_unique<command_socket_port>(fd);
}

void command_bus::send(bus_frame frame) {
  if (failure_) return;
  if (const auto ok = port_->send(std::move(frame), timeout_); !ok) failure_ = ok.error();
}

result<void> command_bus::wait(const bus_inbox& /*on*/, nanos until) {
  if (failure_) return *failure_;
  auto got = port_->receive(until);
  if (!got) return failure_.emplace(got.error());
  if (!*got) return {};
  bus_frame& f = **got;
  bus_message m{std::move(f.subject), std::move(f.reply), std::move(f.headers), std::move(f.body)};
  if (f.what == bus_frame::kind::done) done_.add(std::move(m));
  else if (const auto to = inboxes_->find(m.subject); to != inboxes_->end())
    to->second->add(std::move(m));
  return {};
}

result<std::string> command_bus::order(bus_frame frame) {
  send(std::move(frame));
  auto answer = receive(done_, timeout_);
  // A late answer would be taken for that of the next order.
  if (!answer) return failure_.emplace(answer.error());
  if (!answer->subject.empty()) return error{errc::unavailable, answer->subject};
  return std::move(answer->body);
}

result<std::vector<std::string>> command_bus::accounts() {
  const auto bytes = order({bus_frame::kind::accounts});
  if (!bytes) return bytes.error();
  auto names = decode_fields<std::vector<std::string>>(*bytes);
  if (names) return std::move(*names);
  return failure_.emplace(error{errc::io_failed, "the server runs another release of Troupe"});
}

result<void> command_bus::enter(const std::string& account) {
  const auto privacy =
      order({.what = bus_frame::kind::enter, .subject = prefix_ + "*", .body = account});
  if (!privacy) return privacy.error();
  if (*privacy == private_session) return {};
  return failure_.emplace(error{errc::io_failed, "the server cannot keep this transfer private; "
                                                 "use the `troupe` of the server's own release"});
}

command_bus::inbox_ptr command_bus::open_inbox(const std::string& subject) {
  const auto box = std::make_shared<bus_inbox>();
  (*inboxes_)[subject] = box.get();
  return {box.get(), [box, all = inboxes_, subject](bus_inbox*) { all->erase(subject); }};
}

command_bus::inbox_ptr command_bus::listen(std::string subject) {
  inbox_ptr box = open_inbox(subject);
  static_cast<void>(order({bus_frame::kind::listen, std::move(subject)}));
  return box;
}

void command_bus::publish(bus_message message) {
  send({bus_frame::kind::message, std::move(message.subject), std::move(message.reply),
        std::move(message.headers), std::move(message.body)});
}

command_bus::inbox_ptr command_bus::request(bus_message message, nanos /*timeout*/) {
  message.reply = new_reply();
  inbox_ptr box = open_inbox(message.reply);
  publish(std::move(message));
  return box;
}

} // namespace troupe::jetstream

#include "actors/jetstream/backup/transfer_channel.hpp"

#include <chrono>
#include <condition_variable>
#include <deque>
#include <mutex>
#include <utility>

#include "actors/reactor/cluster_clock.hpp"
#include "protocol/jetstream/advisory.hpp"

namespace troupe::jetstream {
namespace {

/// Waits go in steps, so that a stopping node is noticed.
constexpr std::chrono::milliseconds channel_step{50}, channel_silence{5000},
    interest_patience{2000};
constexpr std::size_t most_inbox_bytes = std::size_t{32} << 20;

} // namespace

void transfer::publish(std::string subject, std::string reply, std::string headers,
                       std::string body) const {
  if (subject.empty()) return;
  front->gate_of(request->producer)
      .post([in = request->account, subject = std::move(subject), reply = std::move(reply),
             headers = std::move(headers), body = std::move(body)](api_gate& gate) {
        gate.client().publish(*in, {subject, reply, headers, body});
      });
}

void transfer::advise(std::string_view event, std::string_view type,
                      std::function<void(json_writer&)> members) const {
  const auto all = [name = stream, members = std::move(members)](json_writer& w) {
    w.member("stream", name);
    members(w);
  };
  front->advise(request->account, {advisory_subject(event, stream), type, all, request->producer,
                                   request->route.requester});
}

void transfer::advise_end(std::string_view event, std::string_view type,
                          std::function<void(json_writer&)> members) const {
  advise(event, type, [from = start, members = std::move(members)](json_writer& w) {
    w.member("start", to_text(api_time::at(from)));
    w.member("end", to_text(api_time::at(cluster_time())));
    members(w);
  });
}

struct transfer_channel::inbox {
  static std::size_t weight(const message& m) { return sizeof m + m.reply.size() + m.body.size(); }

  void add(const routing::internal_message& m) {
    const std::lock_guard lock(mutex);
    overflown = overflown || bytes > most_inbox_bytes;
    if (!overflown) bytes += weight(messages.emplace_back(message{m.reply, std::string(m.body())}));
    changed.notify_one();
  }

  std::uint64_t subscription = 0, watch = 0; // only for the gate's reactor
  std::mutex mutex;                          // of the rest
  std::condition_variable changed;
  std::deque<message> messages;
  std::size_t bytes = 0;
  bool overflown = false, has_interest = false;
};

transfer_channel::transfer_channel(const transfer& of, const std::string& filter)
    : of_(of), gate_(of.front->gate_of(of.request->producer)), inbox_(std::make_shared<inbox>()) {
  of.front->at_all_gates(node_phase::running, [own = &gate_, box = inbox_, in = of.request->account,
                                               filter](api_gate& gate) {
    if (&gate == own)
      box->subscription = gate.client().subscribe(
          in, filter, {}, [box](const routing::internal_message& m) { box->add(m); });
  });
}

transfer_channel::~transfer_channel() {
  gate_.post([box = inbox_](api_gate& gate) { gate.client().unsubscribe(box->subscription); });
}

result<transfer_channel::message> transfer_channel::receive() {
  inbox& box = *inbox_;
  std::unique_lock lock(box.mutex);
  for (auto left = channel_silence; left.count() > 0; left -= channel_step) {
    if (*of_.stopping) return error{errc::unavailable, "JetStream is stopping"};
    if (box.overflown) return error{errc::limit_exceeded, "the client does not wait for answers"};
    if (!box.changed.wait_for(lock, channel_step, [&] { return !box.messages.empty(); })) continue;
    message next = std::move(box.messages.front());
    box.messages.pop_front();
    box.bytes -= inbox::weight(next);
    return next;
  }
  return error{errc::not_found, "the transfer is stalled"};
}

void transfer_channel::await_interest(const std::string& subject) const {
  const routing::account_ptr& in = of_.request->account;
  gate_.post([box = inbox_, in, subject](api_gate& gate) {
    box->watch = in->shard(gate.home().index())
                     .core()
                     .register_notification(subject, {}, [box](bool present) {
                       const std::lock_guard lock(box->mutex);
                       box->has_interest = present;
                       box->changed.notify_one();
                     });
  });
  {
    std::unique_lock lock(inbox_->mutex);
    inbox_->changed.wait_for(lock, interest_patience, [&] { return inbox_->has_interest; });
  }
  gate_.post([box = inbox_, in](api_gate& gate) {
    in->shard(gate.home().index()).core().clear_notification(box->watch);
  });
}

} // namespace troupe::jetstream

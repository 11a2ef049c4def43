// The manager_link of a running stream: leads to the gate on its reactor, and keeps the figures
// that the catalog reads without asking the stream.
#pragma once

#include <atomic>
#include <cstdint>
#include <memory>
#include <mutex>
#include <string>
#include <string_view>
#include <utility>

#include "actors/jetstream/api/api_front.hpp"
#include "actors/jetstream/stream/manager_link.hpp"
#include "actors/observe/jetstream_snapshot.hpp"

namespace troupe::jetstream {

class stream_link final : public manager_link {
public:
  stream_link(std::shared_ptr<api_front> front, std::string account, std::string stream,
              std::shared_ptr<std::atomic<std::int64_t>> account_consumers)
      : front_(std::move(front)), account_(std::move(account)), stream_(std::move(stream)),
        gate_(front_->gate_of(account_, stream_)),
        account_consumers_(std::move(account_consumers)) {}

  void attach(api_target& stream) override {
    attached_ = true;
    ended_ = false;
    gate_.attach(account_, stream_, &stream);
  }
  void detach() override {
    set_consumers(0);
    ended_ = true;
    // Only once: a successor of the same name may be attached by now.
    if (attached_.exchange(false)) gate_.attach(account_, stream_, nullptr);
  }
  void answered(const api_request_ptr& request, std::string_view response) override {
    gate_.record(request, response);
  }
  void give_back(const api_request_ptr& request) override {
    gate_.post([request](api_gate& gate) { gate.dispatch(request); });
  }
  bool may_repeat(const api_request& request) const override { return may_pass_again(request); }
  void set_consumers(std::size_t count) override {
    const auto now = static_cast<std::int64_t>(count);
    if (!ended_) *account_consumers_ += now - consumers_.exchange(now);
  }
  void set_write_error(std::string_view reason) override {
    const std::lock_guard lock(mutex_);
    write_error_ = reason;
    is_disk_full_ = false;
  }
  void set_disk_full() override {
    if (is_disk_full_) return;
    set_write_error(disk_full_text);
    is_disk_full_ = true;
    front_->advise_out_of_space(stream_);
  }
  void set_version(std::uint64_t version) override { version_ = version; }
  void set_replica_trouble(std::string_view reason, bool is_in_transit) override {
    const std::lock_guard lock(mutex_);
    replica_trouble_ = reason;
    is_in_transit_ = is_in_transit;
  }

  // Any thread.
  std::uint64_t version() const { return version_; }
  std::int64_t consumers() const { return consumers_; }
  void describe_replica(observe::stream_status& to) const {
    const std::lock_guard lock(mutex_);
    to.replica_trouble = replica_trouble_;
    to.is_in_transit = is_in_transit_;
  }
  bool is_attached() const { return attached_; }
  api_gate& gate() const { return gate_; }
  std::string write_error() const {
    const std::lock_guard lock(mutex_);
    return write_error_;
  }

private:
  std::shared_ptr<api_front> front_;
  std::string account_, stream_;
  api_gate& gate_;
  std::shared_ptr<std::atomic<std::int64_t>> account_consumers_;
  std::atomic<std::int64_t> consumers_{0};
  std::atomic<std::uint64_t> version_{0};
  bool ended_ = false, is_disk_full_ = false;
  std::atomic<bool> attached_{false};
  mutable std::mutex mutex_; // of what follows
  std::string write_error_, replica_trouble_;
  bool is_in_transit_ = false;
};

} // namespace troupe::jetstream

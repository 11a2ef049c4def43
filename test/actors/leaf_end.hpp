// One end of a leaf connection without a socket: a `leaf_core` and a record of what it did.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "actors/leaf/leaf_core.hpp"

namespace troupe::leaf {

/// Admits each peer at once, on `terms`. Compression is noted and not applied.
struct leaf_end final : leaf_port {
  leaf_end(bool dialed, leaf_settings settings)
      : core(*this, std::make_shared<leaf_settings>(std::move(settings)), dialed) {
    info.client_id = 1;
    info.version = "2.15.3";
    info.info_on_connect = true;
    terms.account = dialed ? "EDGE" : "HUB";
    if (!dialed) sent = core.greeting();
    core.begin({}, now);
  }

  void receive(std::string_view bytes) {
    unread += bytes;
    while (const size_t used = core.on_bytes(unread, now))
      unread.erase(0, used);
  }

  void send(std::string_view bytes) override { sent += bytes; }
  void close(closed_reason reason) override { closed = reason; }
  void compress(compression_mode how) override { compression = how; }
  leaf_info own_info() override { return info; }
  void sign(leaf_connect& login, std::string_view) override {
    login.remote_account = terms.account;
  }
  void authorize(const leaf_connect&) override {
    if (core.check_peer()) welcomed();
  }
  void welcomed() override {
    admitted = true;
    core.admit(terms, {}, now);
  }
  void news(const leaf_info&) override {}
  void change_interest(const peer_op& change) override {
    interest.emplace_back(change.subject);
    if (change.subject == "$LDS.own") core.end_loop(core.account());
  }
  void deliver(const peer_op& message) override { delivered.emplace_back(message.subject); }
  void log_error(std::string_view) override {}

  leaf_core core;
  leaf_info info;
  leaf_admission terms;
  nanos now{};
  std::string sent, unread;
  std::vector<std::string> interest, delivered;
  std::optional<closed_reason> closed;
  std::optional<compression_mode> compression;
  bool admitted = false;
};

} // namespace troupe::leaf

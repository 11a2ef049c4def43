// The publishers of this server as readers behind one link know them.
//
// A run of messages gets its publisher's name in front if a reader may have to answer it: the
// publisher is watched or held, the run is long, or the other server has asked. Notices for a name
// go to that publisher and to no other. Other runs cost no byte.
//
// Pure: messages, notices and the time come in, calls on the port go out.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <utility>

#include "actors/links/pacing_port.hpp"

namespace troupe::links {

class named_publishers {
public:
  static constexpr int64_t long_run_bytes = int64_t{16} * 1024;
  /// How long names are sent after a notice or a request for them.
  static constexpr nanos naming_time = std::chrono::seconds(2);

  /// `link`: not 0, and no other link's.
  named_publishers(pacing_port& port, uint32_t link) : port_(port), link_(link) {}

  /// Before the message is written. `account` stays at its address until `end_run`.
  void before_message(std::string_view account, const routing::producer_ref& who, haste hurry,
                      int64_t bytes, nanos now) {
    if (who != run_.who || hurry != run_.hurry || account.data() != run_.account) {
      if (run_.is_named) end_run();
      run_ = {who, account.data(), 0, hurry, false};
      if (is_watched(hurry) || now < looks_until_) [[unlikely]]
        name_if_wanted(account, now);
    }
    run_.bytes += bytes;
    if (run_.bytes >= long_run_bytes && !run_.is_named) name_run(account, now);
  }
  /// At the end of a turn: messages of other reactors may come next on the link.
  void end_run();

  void on_asked(nanos now);
  /// `is_link_slow`: the link's own backlog holds publishers. A subscriber behind it then gains
  /// from a hurry only if a reader there holds the publisher too.
  void on_notice(uint32_t name, pace_notice notice, bool is_link_slow, nanos now);
  /// Any signal shows that the other server still runs.
  void on_heard(nanos now);
  nanos deadline() const {
    return held_ > 0 && !has_lapsed_ ? heard_at_ + hold_lifetime : nanos::max();
  }
  void on_deadline(nanos now);
  void release_all() { set_lapsed(true); }

private:
  struct run {
    routing::producer_ref who;
    const char* account = nullptr;
    int64_t bytes = 0;
    haste hurry = haste::none;
    bool is_named = false;
  };
  struct publisher {
    routing::producer_ref who;
    nanos used_at{}, noticed_until{};
    // Those of the other server. The publisher gets at most one of each, whatever a peer sends.
    uint64_t holds = 0, lags = 0;

    bool is_held() const { return holds > 0 || lags > 0; }
  };
  using key = std::pair<reactor_index, client_id>;

  void name_if_wanted(std::string_view account, nanos now);
  void name_run(std::string_view account, nanos now);
  uint32_t name_of(const routing::producer_ref& who, nanos now);
  void forget_unused(nanos now);
  void change_lags(publisher& one, const pace_notice& notice);
  void set_lapsed(bool has_lapsed);

  pacing_port& port_;
  const uint32_t link_;
  run run_;
  std::string named_account_; // of the run, while the other server has its name
  bool is_open_ = false, has_lapsed_ = false;
  std::map<uint32_t, publisher> by_name_;
  std::map<key, uint32_t> names_;
  uint32_t last_name_ = 0;
  size_t held_ = 0;
  nanos asked_until_{}, looks_until_{}, heard_at_{}, swept_at_{};
};

} // namespace troupe::links

// Tells from the servers' logs which former leaders of a stream may still serve it: those that have
// not restarted, and that the newest leader does not hear.
#pragma once

#include <cstddef>
#include <map>
#include <set>
#include <string>
#include <string_view>

namespace troupe::test {

class deposed_leaders {
public:
  void on_lead(const std::string& host, const std::string& stream) {
    streams_[stream].newest = host;
    streams_[stream].all.insert(host);
  }

  /// Takes any line in the log of `host`.
  void on_line(const std::string& host, std::string_view text) {
    constexpr std::string_view verdict = "JetStream cluster: node \"";
    if (text.starts_with("Starting JetStream")) {
      heard_.erase(host);
      for (auto& [stream, leaders] : streams_)
        leaders.all.erase(host);
    }
    if (!text.starts_with(verdict)) return;
    text.remove_prefix(verdict.size());
    const std::string peer(text.substr(0, text.find('"')));
    if (text.ends_with(" is up")) heard_[host].insert(peer);
    else heard_[host].erase(peer);
  }

  std::size_t count(const std::string& stream) {
    const stream_leaders& leaders = streams_[stream];
    std::size_t unheard = 0;
    for (const std::string& host : leaders.all)
      if (host != leaders.newest && !heard_[leaders.newest].contains(host)) ++unheard;
    return unheard;
  }

private:
  struct stream_leaders {
    std::string newest;
    std::set<std::string> all;
  };

  std::map<std::string, stream_leaders> streams_;
  std::map<std::string, std::set<std::string>> heard_;
};

} // namespace troupe::test

// At either end of a gateway, whole and split input have the same effects. An inbound connection
// delivers nothing without the login, and never takes interest or gossip. An outbound one sends its
// password only to the cluster that it dialed.
#include <cstddef>
#include <cstdint>
#include <string_view>
#include <tuple>

#include "actors/gateway/gateway_core.hpp"
#include "test/actors/gateway_script.hpp"

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  using troupe::gateway::scripted_gateway;
  const std::string_view input(reinterpret_cast<const char*>(data), size);
  const auto effects = [](const scripted_gateway& g) {
    return std::tie(g.written, g.news, g.interest, g.messages, g.closed);
  };
  for (const bool outbound : {false, true}) {
    scripted_gateway whole(outbound), split(outbound);
    whole.feed(input);
    const size_t step = 1 + size % 7;
    for (size_t at = 0; at < size; at += step)
      split.feed(input.substr(at, step));
    const bool is_safe =
        outbound ? !whole.written.starts_with("CONNECT") || whole.core.remote().gateway == "east"
                 : (whole.logged_in || whole.messages.empty()) && whole.interest.empty()
                       && whole.news.empty();
    if (effects(whole) != effects(split) || !is_safe) __builtin_trap();
  }
  return 0;
}

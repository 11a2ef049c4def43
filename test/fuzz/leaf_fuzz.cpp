// Either end of a leaf connection does the same with a stream in one piece and in small ones,
// routes nothing before the admission, and never delivers a denied subject. The same bytes as a
// header block name no foreign requester afterwards, as a URL break no HTTP request, and as an
// answer are no upgrade without the right key.
#include <cstddef>
#include <cstdint>

#include "actors/leaf/leaf_core.hpp"
#include "protocol/headers.hpp"
#include "protocol/peer/leaf_request_info.hpp"
#include "protocol/peer/leaf_url.hpp"
#include "protocol/websocket/client_handshake.hpp"
#include "test/actors/leaf_end.hpp"

namespace {

using namespace troupe;

void require(bool holds) {
  if (!holds) __builtin_trap();
}

void check_stream(std::string_view in, bool dialed) {
  leaf::leaf_settings settings;
  settings.deny_imports = {"no"};
  leaf::leaf_end whole(dialed, settings), split(dialed, settings);
  whole.terms.user.emplace().publish = {{}, {"no"}};
  split.terms = whole.terms;
  whole.receive(in);
  for (size_t at = 0, step = 1 + in.size() % 7; at < in.size(); at += step)
    split.receive(in.substr(at, step));
  require(whole.delivered == split.delivered && whole.interest == split.interest);
  require(whole.admitted == split.admitted && whole.closed.has_value() == split.closed.has_value());
  require(whole.admitted ? whole.sent == split.sent
                         : whole.delivered.empty() && whole.interest.empty());
  for (const std::string& subject : whole.delivered)
    require(subject != "no");
}

} // namespace

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  const std::string_view in(reinterpret_cast<const char*>(data), size);
  check_stream(in, false);
  check_stream(in, true);
  const std::string bound = with_requester_account(in, "A").value_or(std::string(in));
  if (const auto requester = find_header(bound, "Nats-Request-Info"))
    require(requester->starts_with(R"({"acc":"A")"));
  if (const auto url = read_leaf_url(in, 1))
    require((url->address + url->path).find_first_of(" \r\n") == std::string::npos);
  const websocket::upgrade_offer offer{"hub", "/", "dGhlIHNhbXBsZSBub25jZQ==", true, true};
  if (websocket::judge_upgrade_answer(in, offer))
    require(in.find(websocket::accept_key(offer.key)) != in.npos
            && !websocket::judge_tunnel_answer(in));
  return 0;
}

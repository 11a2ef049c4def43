#include <algorithm>
#include <utility>

#include "actors/jetstream/operator/operator_runs.hpp"
#include "actors/jetstream/operator/redrive_client.hpp"
#include "actors/jetstream/operator/redrive_core.hpp"
#include "actors/observe/units.hpp"
#include "protocol/client/go_quote.hpp"
#include "protocol/jetstream/stream_rules.hpp"
#include "protocol/subject/subject.hpp"

namespace troupe::jetstream {
namespace {

/// Advises `--account` if the stream was not found in `account` and another account has streams.
std::string account_advice(api_client& server, const std::string& account, const error& why) {
  const auto all = server.accounts();
  if (!all || (why.code != errc::not_found && std::ranges::contains(*all, account))) return {};
  const auto other = std::ranges::find_if(*all, [&](const auto& name) { return name != account; });
  if (other == all->end()) return {};
  return ". Name the stream's account with --account, such as " + go_quote(*other);
}

} // namespace

result<bool> run_redrive(api_client& server, const redrive_wishes& wishes, const run_output& out) {
  constexpr std::uint64_t most_causes = 20;
  if (!is_asset_name(wishes.stream) || !is_valid_subject(wishes.stream))
    return error{errc::malformed, go_quote(wishes.stream) + " is no name of a stream"};
  if (!wishes.subject.empty() && !is_valid_subject(wishes.subject))
    return error{errc::malformed, go_quote(wishes.subject) + " is no subject"};
  if (wishes.takes_claimed && wishes.origin.empty())
    return error{errc::malformed, "--force needs --origin"};
  const auto about_letters = [&](const error& why) {
    return error{why.code, "stream " + go_quote(wishes.stream) + " of account "
                               + go_quote(wishes.account) + ": " + why.context};
  };
  std::uint64_t failed = 0;
  redrive_client client(server);
  redrive_core core(client, wishes, server.timeout(),
                    [&](stream_seq letter, const std::string& why) {
                      if (++failed > most_causes) return;
                      out.line({"failed",
                                wishes.account,
                                wishes.stream,
                                "message " + std::to_string(value(letter)) + ": " + why,
                                {{"seq", value(letter)}}});
                    });
  result<void> ok = server.enter(wishes.account);
  if (ok) ok = core.begin();
  if (!ok)
    return about_letters(
        {ok.error().code, ok.error().context + account_advice(server, wishes.account, ok.error())});
  while (ok && !core.is_done()) {
    ok = core.send_batch();
    out.progress([&] { return observe::format_count(core.sent(), "dead letter") + " so far"; });
  }
  for (const auto& [origin, count] : core.sent_by_origin())
    out.line({wishes.is_dry_run ? "would_send" : "sent",
              wishes.account,
              origin,
              observe::format_count(count, "dead letter"),
              {{"letters", count}}});
  std::string text = observe::format_count(core.sent(), "dead letter")
                     + (wishes.is_dry_run ? " could be sent back" : " sent back");
  if (failed > 0) text += "; " + std::to_string(failed) + " FAILED, and stay";
  out.line({"summary", {}, {}, std::move(text), {{"letters", core.sent()}, {"failed", failed}}});
  if (!ok) return about_letters(ok.error());
  return failed == 0;
}

} // namespace troupe::jetstream

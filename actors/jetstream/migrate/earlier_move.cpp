#include "actors/jetstream/migrate/earlier_move.hpp"

#include <chrono>
#include <utility>

#include "actors/jetstream/consumer/consumer_api.hpp"
#include "actors/jetstream/migrate/foreign_side.hpp"
#include "protocol/headers.hpp"

namespace troupe::jetstream {
namespace {

result<foreign_stream> read_served_info(move_session& session, const std::string& name) {
  const auto answer = session.call(stream_info_query(name));
  return answer ? read_foreign_stream(*answer) : answer.error();
}

/// An error: it could not compare.
result<void> compare_earlier_move(const run_parts& run, const std::string& account,
                                  const std::string& name) {
  constexpr std::chrono::seconds account_loads_within{5};
  foreign_api api(run.port, account);
  const auto theirs = api.info(name);
  if (!theirs) return theirs.error();
  foreign_side side(api, run.port, *theirs);
  // If the note fails, the next run repeats this check.
  const auto note = [&](const std::string& difference) {
    const bool is_settled =
        run.options.is_forced && run.options.account == account && run.options.stream == name;
    if (!run.options.is_dry_run)
      static_cast<void>(side.note_comparison(is_settled ? "" : difference));
  };
  if (const std::string found = noted_difference(theirs->config); !found.empty()) {
    if (run.accepts(account, name,
                    "an earlier run has found a difference: " + found + ". Keep nats-server"))
      note(found);
    return {};
  }
  move_session session(run, account);
  if (!session.account())
    static_cast<void>(session.order(desk_step::prepare, account_loads_within));
  if (!is_uncompared(theirs->config)) {
    if (theirs->config.storage == storage_type::memory) return {}; // a restart may have emptied it
    const auto ours = read_served_info(session, name);
    if (!ours) return ours.error();
    if (const std::string late = late_messages(*theirs, ours->state.last); !late.empty())
      run.accepts(account, name, late);
    return {};
  }
  const auto consumers = side.stopped_consumers();
  auto ours = consumers ? read_served_stream(session, name) : consumers.error();
  if (!ours) return ours.error();
  const std::string difference = later_difference(*theirs, *consumers, std::move(*ours));
  if (!difference.empty())
    run.accepts(account, name,
                "its run broke off before the comparison, and now " + difference
                    + ". Keep nats-server unless a client has changed that since");
  note(difference);
  return {};
}

} // namespace

result<served_stream> read_served_stream(move_session& session, const std::string& name) {
  auto consumers = read_foreign_consumers([&](std::uint64_t offset) {
    api_query query = consumer_list_query(name, offset);
    query.headers = header_builder().add(uncounted_header, "true").finish();
    return session.call(query);
  });
  auto info = consumers ? read_served_info(session, name) : consumers.error();
  if (!info) return info.error();
  return served_stream{std::move(*info), std::move(*consumers)};
}

void check_earlier_move(const run_parts& run, const std::string& account, const std::string& name) {
  if (const auto ok = compare_earlier_move(run, account, name); !ok)
    run.journal.add({run_event::kind::failed, account, name,
                     "it has moved, but was not compared: " + ok.error().context});
}

} // namespace troupe::jetstream

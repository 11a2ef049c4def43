#include "actors/jetstream/migrate/dry_run.hpp"

#include <algorithm>
#include <chrono>
#include <format>
#include <mutex>
#include <utility>

#include "actors/jetstream/backup/restore_limits.hpp"
#include "actors/jetstream/migrate/foreign_side.hpp"
#include "actors/jetstream/migrate/moved_config.hpp"
#include "actors/jetstream/migrate/remote_index.hpp"
#include "actors/jetstream/migrate/space_plan_core.hpp"
#include "actors/jetstream/migrate/stream_copy.hpp"
#include "actors/observe/units.hpp"
#include "actors/reactor/cluster_clock.hpp"
#include "actors/reactor/machine_port.hpp"
#include "protocol/client/go_quote.hpp"

namespace troupe::jetstream {
namespace {

class stream_dry_run {
public:
  stream_dry_run(const run_parts& run, const std::string& account, foreign_api& api,
                 const foreign_stream& found)
      : run_(run), account_(account), api_(api), found_(found), theirs_(api, run.port, found) {}

  result<dry_run_result> run() {
    if (auto ok = check_placement(); !ok) return ok.error();
    if (auto ok = check_probe(); !ok) return ok.error();
    const auto consumers = watch_consumers();
    if (!consumers) return consumers.error();
    if (auto ok = check_limits(*consumers); !ok) return ok.error();
    const auto now = api_.info(theirs_.name());
    if (!now) return now.error();
    const auto positions = find_positions(theirs_.config().retention, *consumers,
                                          remote_index(api_, *now, run_.journal), cluster_time());
    if (!positions) return positions.error();
    dry_run_result out{std::format("{}, {}, {}{}",
                                   observe::format_count(now->state.messages, "message"),
                                   observe::format_bytes(static_cast<double>(now->state.bytes)),
                                   observe::format_count(consumers->size(), "consumer"),
                                   failed_jobs_text(positions->failed)),
                       {{"messages", now->state.messages},
                        {"bytes", now->state.bytes},
                        {"consumers", consumers->size()}},
                       position_remarks(positions->repeats, positions->failed)};
    const auto keeps_up = gets_keep_up(now->state);
    if (!keeps_up) return keeps_up.error();
    if (!*keeps_up)
      out.remarks.push_back({"it changes faster than it is copied, which makes its pause longer",
                             "Slow its publishers"});
    return out;
  }

private:
  static constexpr std::chrono::milliseconds shortest_race{200}, longest_race{3000};
  static constexpr std::chrono::seconds prepare_timeout{5};
  /// nats-server adds this to the subject and the headers of a stored message.
  static constexpr std::size_t record_overhead = 34;

  result<void> check_placement() const {
    move_session session(run_, account_);
    const auto prepared = session.order(desk_step::prepare, prepare_timeout);
    if (!prepared) return prepared.error();
    if (const auto placed = session.begin_copy(theirs_.config(), 0); !placed) return placed.error();
    return {};
  }

  /// A full account refuses the last probe without a sequence.
  result<void> check_probe() const {
    const stream_config& config = theirs_.config();
    if (!config.deny_delete || !has_proposals(config)) return {};
    const auto info = api_.account_info();
    if (!info) return info.error();
    space_plan_core room;
    room.add_account(account_, *info);
    if (room.account_has_room(account_, config,
                              probe_subject(config).size() + probe_headers.size()
                                  + record_overhead))
      return {};
    return error{errc::unavailable, "its account is full at nats-server, which then does not tell "
                                    "its last message. Give it one replica for the move"};
  }

  result<std::vector<moved_consumer>> watch_consumers() {
    if (auto ok = theirs_.begin_watch(); !ok) return ok.error();
    if (auto ok = theirs_.await_acks(steady_now() + foreign_side::acks_timeout, run_.journal); !ok)
      return ok.error();
    return theirs_.expected_consumers();
  }

  result<void> check_limits(const std::vector<moved_consumer>& consumers) const {
    restore_job job;
    job.config = theirs_.config();
    job.limits = limits_here();
    restore_limits limits(job);
    for (const moved_consumer& one : consumers) {
      storage::stored_consumer stored{{}, one.name, one.config, one.created, {}};
      if (auto ok = limits.admit(stored); !ok)
        return error{ok.error().code, "consumer " + go_quote(one.name) + ": " + ok.error().context};
    }
    return {};
  }

  consumer_limits limits_here() const {
    const stream_catalog& local = *run_.node.shared().local;
    const std::lock_guard lock(local.mutex);
    const auto at = local.accounts.find(account_);
    const jetstream_limits* const own =
        at == local.accounts.end() ? nullptr
                                   : limits_for(at->second.share, theirs_.config().num_replicas);
    return {own != nullptr ? *own : jetstream_limits{}, local.server_limits(),
            local.options.default_max_consumers, run_.port.identity().level};
  }

  /// Races the publishers with gets of the latest message.
  result<bool> gets_keep_up(const foreign_state& start) const {
    if (start.last == found_.state.last) return true;
    foreign_state now = start;
    std::uint64_t gets = 0;
    for (const nanos began = steady_now(); steady_now() - began < longest_race;) {
      const std::vector<std::uint64_t> asked(gets_at_once(now), now.last);
      for (const auto& answer : api_.next_messages(theirs_.name(), asked))
        if (!answer && answer.error().code != errc::not_found) return answer.error();
      gets += asked.size();
      auto info = api_.info(theirs_.name());
      if (!info) return info.error();
      now = std::move(info->state);
      // A copy skips the messages that are gone already.
      if (now.messages <= asked.size()
          || (steady_now() - began >= shortest_race && start.last + gets >= now.last))
        return true;
    }
    return false;
  }

  const run_parts& run_;
  const std::string& account_;
  foreign_api& api_;
  const foreign_stream& found_;
  foreign_side theirs_;
};

} // namespace

result<dry_run_result> dry_run_stream(const run_parts& run, const std::string& account,
                                      const std::string& stream) {
  run.journal.set_progress("checking " + account + " > " + stream);
  foreign_api api(run.port, account);
  const auto found = api.info(stream);
  if (!found) return found.error();
  return stream_dry_run(run, account, api, *found).run();
}

} // namespace troupe::jetstream

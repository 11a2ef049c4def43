#include "actors/jetstream/migrate/group_move.hpp"

#include <algorithm>
#include <chrono>
#include <deque>
#include <format>
#include <utility>

#include "actors/jetstream/migrate/comparison_core.hpp"
#include "actors/jetstream/migrate/earlier_move.hpp"
#include "actors/jetstream/migrate/failed_jobs_core.hpp"
#include "actors/jetstream/migrate/foreign_side.hpp"
#include "actors/jetstream/migrate/moved_config.hpp"
#include "actors/jetstream/migrate/server_survey.hpp"
#include "actors/jetstream/report/cluster_board.hpp"
#include "actors/observe/units.hpp"
#include "actors/reactor/machine_port.hpp"
#include "protocol/client/go_quote.hpp"

namespace troupe::jetstream {
namespace {

constexpr std::chrono::seconds step_patience{2}, load_patience{5};
constexpr std::chrono::seconds report_answered_within{15}, finish_patience{60};
constexpr std::chrono::seconds gains_within{30}, interrupt_deferred_for{30}, check_holders_every{1};
constexpr std::chrono::milliseconds look_every{10}, replicas_awaited_in_pause{150};
/// The replicas of a larger stream would not be filled in that time.
constexpr std::uint64_t max_bytes_filled_in_pause = 4 << 20;

class group_mover {
public:
  group_mover(const run_parts& run, const std::string& account)
      : run_(run), account_(account), api_(run.port, account), session_(run, account) {}

  /// Errors: `limit_exceeded` if another attempt may succeed. nats-server serves the streams again
  /// then, unless `is_past_return`.
  result<void> move(const std::vector<std::string>& names) {
    if (auto ok = begin(names); !ok) return ok;
    result<void> done = copy_all();
    if (done) done = watch();
    if (done) done = check_servers();
    const nanos began = steady_now();
    if (done) done = complete_copies();
    if (!done) return give_back(done.error());
    is_past_return_ = true;
    done = serve();
    pause_ = steady_now() - began;
    return done;
  }

  bool is_past_return() const { return is_past_return_; }

  /// A restarted node has brought the complete copies of an earlier run.
  bool has_moved_before() const {
    const auto& board = run_.node.shared().tools->cluster->board;
    const nanos until = steady_now() + step_patience;
    for (const member& one : members_) {
      if (!is_unprepared_ || !one.theirs.is_marked()) return false;
      for (; !board->find(account_, one.theirs.name()); run_.port.pause(look_every))
        if (steady_now() >= until || !check_interrupt()) return false;
    }
    return is_unprepared_;
  }

  /// Compares both sides, and waits for the replicas.
  void conclude() {
    for (member& one : members_) {
      const std::string difference = compare(one);
      run_.journal.set_progress(label_of(one) + ": its replicas are being filled");
      while (!run_.journal.is_interrupted() && !run_.port.is_stopping() && is_growing(one))
        run_.port.pause(5 * look_every);
      const std::string figures =
          std::format("{} up to sequence {}, {}{}; paused for {}{}",
                      observe::format_count(one.report.messages, "message"), one.report.last,
                      observe::format_count(one.consumers.size(), "consumer"),
                      failed_jobs_text(one.report.failed), observe::format_span(pause_),
                      difference.empty() ? "; compared" : "");
      note(run_event::kind::moved, one, figures,
           {{"messages", one.report.messages},
            {"last_seq", one.report.last},
            {"consumers", one.consumers.size()}});
      for (const move_remark& remark : position_remarks(one.report.repeats, one.report.failed))
        note(run_event::kind::warning, one, remark.text);
      if (!difference.empty()) note(run_event::kind::failed, one, difference);
    }
  }

private:
  struct member {
    foreign_side theirs;
    std::uint64_t bytes = 0;               // of nats-server, for the progress
    std::string copy{};                    // its subject
    std::vector<cluster_member> holders{}; // of the copy
    mutable nanos checked_at{};            // when those were last asked
    copy_report report{};
    std::vector<moved_consumer> consumers{};
    result<served_stream> served = served_stream{}; // at the end of the pause
  };

  std::string label_of(const member& one) const { return account_ + " > " + one.theirs.name(); }
  void note(run_event::kind what, const member& of, std::string text,
            event_counts counts = {}) const {
    run_.journal.add({what, account_, of.theirs.name(), std::move(text), std::move(counts),
                      what == run_event::kind::moved ? pause_ : nanos{}});
  }
  result<void> check_interrupt() const {
    if (!run_.journal.is_interrupted() && !run_.port.is_stopping()) return {};
    return error{errc::unavailable, "interrupted"};
  }
  std::vector<moving_stream> streams() const {
    std::vector<moving_stream> out;
    out.reserve(members_.size());
    for (const member& one : members_)
      out.push_back({one.theirs.name(), one.theirs.config().subjects,
                     probe_subject(one.theirs.config()), one.theirs.push_subjects()});
    return out;
  }
  result<void> order(desk_step step, nanos patience = step_patience) {
    auto acks = session_.order(step, patience, streams());
    if (!acks) return acks.error();
    if (step == desk_step::hold) acks_ = std::move(*acks);
    return {};
  }

  // While clients work.

  result<void> begin(const std::vector<std::string>& names) {
    for (const std::string& name : names) {
      const auto info = api_.info(name);
      if (!info) return info.error();
      members_.push_back({{api_, run_.port, *info}, info->state.bytes});
    }
    if (auto ok = check_absent_copies(); !ok) return ok;
    // The holds and copies of a dead run last as long as their lease.
    if (auto ok = order(desk_step::prepare, move_lease + load_patience); !ok) {
      is_unprepared_ = true;
      return ok;
    }
    // It keeps a second run away, before this one changes anything.
    if (auto ok = order(desk_step::watch); !ok) return ok;
    for (member& one : members_) {
      if (auto ok = one.theirs.resume(); !ok) return ok;
      if (auto ok = one.theirs.unmark(); !ok) return ok;
      if (auto ok = one.theirs.begin_watch(); !ok) return ok;
    }
    return {};
  }

  result<void> check_absent_copies() const {
    if (session_.absent_server().empty()
        || std::ranges::none_of(members_, &foreign_side::is_marked, &member::theirs))
      return {};
    return error{errc::unavailable,
                 std::format("its last move has broken off, and server {} may have a complete "
                             "copy. Start that server, or remove it from the cluster",
                             go_quote(session_.absent_server()))};
  }

  result<void> copy_all() {
    for (member& one : members_) {
      auto subject = begin_copy(one);
      if (!subject) return subject.error();
      one.copy = std::move(*subject);
      auto holders = session_.holders_of({one.theirs.name(), {}, {}});
      if (!holders) return holders.error();
      one.holders = std::move(*holders);
      if (auto ok = await_copy(one); !ok) return ok;
    }
    return {};
  }

  /// The copy of an earlier attempt has the name until it has ended.
  result<std::string> begin_copy(const member& one) {
    for (const nanos until = steady_now() + move_lease + step_patience;;) {
      auto subject = session_.begin_copy(one.theirs.config(), one.theirs.created());
      if (subject || subject.error().code != errc::limit_exceeded) return subject;
      if (steady_now() >= until || !check_interrupt())
        return error{errc::unavailable, subject.error().context};
      run_.port.pause(10 * look_every);
    }
  }

  result<void> await_copy(member& one) {
    std::uint64_t least_behind = UINT64_MAX, round_behind = 0;
    for (nanos gained_at = steady_now();; run_.port.pause(look_every)) {
      if (auto ok = check_interrupt(); !ok) return ok;
      const auto now = session_.order_copy(one.copy, {}, report_answered_within);
      if (!now) return now.error();
      if (now->is_near) return {};
      run_.journal.set_progress(
          label_of(one)
          + (now->is_following
                 ? std::format(": {} behind", observe::format_count(now->behind, "message"))
                 : std::format(": {} of {} copied",
                               observe::format_bytes(static_cast<double>(now->bytes)),
                               observe::format_bytes(static_cast<double>(one.bytes)))));
      // The figure falls during a round; only that at its start tells whether the copy gains.
      const bool is_new_round = now->behind > std::exchange(round_behind, now->behind);
      if (!now->is_following || (is_new_round && now->behind < least_behind))
        gained_at = steady_now();
      if (is_new_round) least_behind = std::min(least_behind, now->behind);
      if (steady_now() - gained_at < gains_within || (!is_new_round && now->behind > 0)) continue;
      if (run_.options.is_forced) return {};
      return error{errc::unavailable,
                   "it changes faster than it is copied. Slow its publishers, or "
                   "accept a longer pause with --force"};
    }
  }

  result<void> watch() {
    const nanos until = steady_now() + foreign_side::acks_timeout;
    for (member& one : members_) {
      run_.journal.set_progress(label_of(one) + ": waiting for its oldest deliveries' acks");
      if (auto ok = one.theirs.await_acks(until, run_.journal); !ok) return ok;
    }
    return check_interrupt();
  }

  /// Servers and clients may have come during the copy. A passing visitor does not cost that copy.
  result<void> check_servers() const {
    await_members(run_);
    result<server_survey> found = server_survey{};
    if (!run_.options.is_forced)
      settles(run_, [&] { return (found = survey_servers(run_)) && found->risks.empty(); });
    if (!found) return found.error();
    // After the survey, which takes the clients of each member for held.
    if (const std::string name = session_.new_server(); !name.empty()) {
      const std::string joined = "server " + go_quote(name) + " has joined during the copy";
      if (!run_.options.is_forced) return error{errc::limit_exceeded, joined};
      for (const member& one : members_)
        note(run_event::kind::warning, one, joined + ", and holds no traffic in the pause");
    }
    if (found->risks.empty()) return {};
    return error{errc::unavailable, found->risks.front() + "; or accept that with --force"};
  }

  // The pause.

  result<void> complete_copies() {
    run_.journal.set_progress(label_of(members_.front()) + ": paused");
    if (auto ok = order(desk_step::hold); !ok) return ok;
    std::ranges::sort(acks_, {}, &seen_acks::consumer);
    is_holding_ = true;
    for (member& one : members_)
      if (auto ok = one.theirs.begin_stop(); !ok) return ok;
    if (auto ok = order(desk_step::fence); !ok) return ok;
    for (member& one : members_) {
      if (auto ok = one.theirs.stop(); !ok) return ok;
      if (auto ok = finish(one); !ok) return ok;
    }
    return order(desk_step::check);
  }

  result<void> finish(member& one) {
    auto last = one.theirs.last_state(session_.account(), acks_);
    if (!last) return last.error();
    auto report = session_.order_copy(one.copy, *last, finish_patience);
    if (!report) return report.error();
    one.report = std::move(*report);
    one.consumers = std::move(last->consumers);
    for (const move_remark& remark : position_remarks(one.report.repeats, one.report.failed))
      if (!remark.remedy.empty() && !run_.options.is_forced)
        return error{errc::unavailable,
                     remark.text + ". " + remark.remedy + "; or accept that with --force"};
    return {};
  }

  error give_back(error why) {
    if (!is_holding_) return why;
    result<void> done;
    for (member& one : members_)
      if (auto ok = one.theirs.resume(); !ok) done = ok;
    // Its answer follows nats-server's interest in the subjects.
    if (done) static_cast<void>(order(desk_step::fence));
    static_cast<void>(order(desk_step::end));
    for (member& one : members_)
      if (auto ok = done ? one.theirs.unmark() : done; !ok) done = ok;
    if (done) return why;
    return {errc::unavailable, why.context + ". It may take NO MESSAGES until the next run, since "
                                   + done.error().context};
  }

  // Past the point of no return. Only an event ends a wait here, and no timer does.

  result<void> serve() {
    returned_at_ = steady_now();
    result<void> done;
    for (member& one : members_)
      if (auto ok = start(one); !ok) done = ok;
    const nanos until = steady_now() + replicas_awaited_in_pause;
    for (member& one : members_)
      if (done) one.served = read_served_stream(session_, one.theirs.name());
    for (const member& one : members_)
      while (done && one.report.bytes <= max_bytes_filled_in_pause && steady_now() < until
             && is_growing(one))
        run_.port.pause(look_every / 5);
    const result<void> released = session_.release(streams(), [&]() -> result<void> {
      for (const member& one : members_)
        if (auto ok = done ? keep_waiting(one, "all servers to reach it") : done; !ok) return ok;
      return {};
    });
    return done ? released : done;
  }

  /// Returns an error if the stream cannot come any more, or if the operator has ended the run. An
  /// interrupt leaves a pause the time to end in order.
  result<void> keep_waiting(const member& one, std::string_view for_what) {
    if (run_.port.is_stopping() || steady_now() - returned_at_ >= interrupt_deferred_for)
      if (auto ok = check_interrupt(); !ok) return ok;
    if (steady_now() - one.checked_at < check_holders_every) return {};
    run_.journal.set_progress(
        std::format("{}: waiting for {}; see `troupe status`", label_of(one), for_what));
    result<void> alive = session_.check_holders(one.holders, {one.theirs.name(), {}, {}});
    one.checked_at = steady_now();
    return alive;
  }

  bool is_listed(const member& one) const {
    return run_.node.shared().tools->cluster->board->find(account_, one.theirs.name()) != nullptr;
  }

  result<foreign_stream> own_info(const member& one) {
    if (!is_listed(one))
      return error{errc::not_found, "the cluster has not taken its copy: see the servers' logs"};
    const auto answer =
        run_.port.call({session_.account(), "$JS.API.STREAM.INFO." + one.theirs.name(), {}, {}}, {},
                       load_patience);
    return answer ? read_foreign_stream(*answer) : answer.error();
  }

  /// Has the copy served, and waits for its start. A copy of a member has to reach that member
  /// before new messages do, or an origin with interest retention would drop them.
  result<void> start(member& one) {
    one.checked_at = steady_now();
    const auto order_serve = [&] {
      return static_cast<bool>(session_.order_copy(one.copy, {copy_step::serve}, step_patience));
    };
    const nanos began = steady_now();
    for (bool is_ordered = false;; run_.port.pause(look_every / 5)) {
      // A copy that has taken the order answers no more, so the catalog stands in for a lost
      // answer.
      is_ordered = is_ordered || is_listed(one) || order_serve();
      const auto info = own_info(one);
      if (info && (info->has_group || one.theirs.config().num_replicas <= 1)
          && (!info->has_idle_origin || members_.size() == 1
              || steady_now() - began > step_patience))
        return {};
      const char* const awaited = info ? "its replicas to have a leader" : "its copy to start";
      if (auto ok = keep_waiting(one, awaited); !ok) return ok;
    }
  }

  // Afterwards.

  /// Replicas on servers that are down would never be filled.
  bool is_growing(const member& one) {
    const auto info = own_info(one);
    return info && info->is_growing
           && std::ranges::all_of(run_.node.members(), &cluster_member::is_up);
  }

  /// Returns the difference. A later run may miss it, since clients change the stream.
  std::string compare(member& one) {
    const bool is_late = !one.served;
    // A stream that was silent in the pause has clients by now, as one of an earlier run has.
    const auto may_pass = [](const error& why) {
      return why.code == errc::io_failed || why.code == errc::unavailable;
    };
    while (!one.served && may_pass(one.served.error())) {
      if (const auto ok = keep_waiting(one, "its answer"); !ok) {
        one.served = ok.error();
        break;
      }
      run_.port.pause(10 * look_every);
      one.served = read_served_stream(session_, one.theirs.name());
    }
    const auto theirs = one.served ? api_.info(one.theirs.name()) : one.served.error();
    if (!theirs)
      return "it has moved, but was not compared: " + theirs.error().context
             + ". Keep nats-server, and run the command again";
    // New messages at Troupe must not hide those that the copy lacks.
    std::string difference = late_messages(*theirs, one.report.last);
    if (difference.empty())
      difference = is_late ? later_difference(*theirs, one.consumers, *one.served)
                           : moved_difference(*theirs, one.consumers, one.report, *one.served);
    if (const auto noted = one.theirs.note_comparison(difference); !noted && !difference.empty())
      difference += ". A later run may NOT report this, since " + noted.error().context;
    return difference;
  }

  const run_parts& run_;
  const std::string& account_;
  foreign_api api_;
  move_session session_;
  std::deque<member> members_;
  std::vector<seen_acks> acks_; // by consumer
  nanos pause_{}, returned_at_{};
  bool is_unprepared_ = false, is_holding_ = false, is_past_return_ = false;
};

} // namespace

void move_streams(const run_parts& run, const std::string& account,
                  const std::vector<std::string>& streams) {
  constexpr int most_attempts = 3;
  for (int attempt = 1;; ++attempt) {
    group_mover mover(run, account);
    const result<void> done = mover.move(streams);
    if (done) return mover.conclude();
    if (mover.has_moved_before()) {
      for (const std::string& name : streams)
        check_earlier_move(run, account, name);
      return;
    }
    if (done.error().code == errc::limit_exceeded && attempt < most_attempts
        && !mover.is_past_return())
      continue;
    for (const std::string& name : streams)
      run.journal.add({run_event::kind::failed, account, name,
                       done.error().context
                           + (mover.is_past_return()
                                  ? ". nats-server no longer serves it; run the command again"
                                  : "")});
    return;
  }
}

} // namespace troupe::jetstream

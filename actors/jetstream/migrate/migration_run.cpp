#include "actors/jetstream/migrate/migration_run.hpp"

#include <algorithm>
#include <chrono>
#include <format>
#include <set>
#include <utility>

#include "actors/jetstream/migrate/dry_run.hpp"
#include "actors/jetstream/migrate/earlier_move.hpp"
#include "actors/jetstream/migrate/foreign_api.hpp"
#include "actors/jetstream/migrate/group_move.hpp"
#include "actors/jetstream/migrate/moved_config.hpp"
#include "actors/jetstream/migrate/plan_core.hpp"
#include "actors/jetstream/migrate/server_survey.hpp"
#include "actors/jetstream/migrate/space_plan_core.hpp"
#include "actors/jetstream/migrate/transfer_readers.hpp"
#include "actors/jetstream/report/cluster_board.hpp"
#include "protocol/client/go_quote.hpp"
#include "protocol/jetstream/stream_rules.hpp"
#include "protocol/subject/subject.hpp"

namespace troupe::jetstream {
namespace {

constexpr std::chrono::seconds survey_patience{5};

class migration_run {
public:
  explicit migration_run(const run_parts& run) : run_(run) {}

  void run() {
    if (auto ok = survey(); !ok) return fail({}, {}, ok.error().context);
    if (is_blocked_ && !run_.options.is_dry_run) return;
    name_readers(run_.port.identity().system_account->name(),
                 "the gets of the transfer pass this account, and can be read by ");
    for (const std::string& account : accounts_)
      list(account);
    if (!has_found_wanted_ && !(run_.options.account + run_.options.stream).empty())
      return fail(run_.options.account, run_.options.stream, "nats-server has no such stream");
    show_figures();
    for (const move_group& group : plan_moves(streams_))
      if (std::ranges::any_of(group.streams, [this](std::size_t n) {
            return is_wanted(streams_[n].account, streams_[n].config.name);
          }))
        take(group);
    if (is_interrupted()) fail({}, {}, "interrupted; run the command again to go on");
    summarize();
  }

private:
  void fail(const std::string& account, const std::string& stream, std::string why) const {
    run_.journal.add({run_event::kind::failed, account, stream, std::move(why)});
  }
  void warn(const std::string& account, const std::string& stream, std::string text) const {
    run_.journal.add({run_event::kind::warning, account, stream, std::move(text)});
  }
  void show_figures() const { run_.journal.set_figures(moved_ + earlier_, left_, bytes_left_); }
  bool is_wanted(const std::string& account, const std::string& stream) const {
    const migration_options& only = run_.options;
    return (only.account.empty() || only.account == account)
           && (only.stream.empty() || only.stream == stream);
  }
  bool is_interrupted() const { return run_.journal.is_interrupted() || run_.port.is_stopping(); }

  result<void> survey() {
    if (!settles(run_, [this] {
          return !run_.node.members().empty()
                 && run_.node.shared().tools->cluster->board->has_catalog();
        }))
      return error{errc::unavailable,
                   "this JetStream cluster has no leader yet: see `troupe status`"};
    await_members(run_);
    for (const cluster_member& one : run_.node.members())
      if (!one.is_up)
        is_blocked_ |=
            !run_.accepts({}, {},
                          std::format("server {} is down, and would hold no traffic if it "
                                      "returned during a pause. Start it",
                                      go_quote(one.name)));
    if (!run_.node.reaches_origin())
      return error{errc::unavailable, "this server has no route to a nats-server with JetStream"};
    const auto servers = survey_servers(run_);
    if (!servers) return servers.error();
    for (const std::string& risk : servers->risks)
      is_blocked_ |= !run_.accepts({}, {}, risk);
    for (const surveyed_origin& one : servers->origins)
      if (auto ok = add_accounts(one); !ok) return ok;
    for (const std::string& id : servers->members)
      add_room(id);
    return {};
  }

  void add_room(const std::string& id) {
    const auto status =
        ask_server<api_response>(run_, id, ".STATUSZ", "", [](std::string_view json) {
          return result<api_response>(api_response(json));
        });
    if (!status) warn({}, {}, status.error().context + ". Its room is not checked");
    room_.add_server(status ? status->at("/data/jetstream") : json_value{});
  }

  result<void> add_accounts(const surveyed_origin& of) {
    if (!is_release_at_least(of.server.version, 2, 11))
      return error{
          errc::unavailable,
          std::format("nats-server {} has release {}, which cannot pause consumers. Upgrade "
                      "it to 2.11 or later, or move with a stop",
                      go_quote(of.server.name), of.server.version)};
    const auto accounts = ask_server(run_, of.id, ".JSZ", R"({"accounts":true,"limit":1000000})",
                                     read_foreign_accounts);
    if (!accounts) return accounts.error();
    accounts_.insert(accounts->begin(), accounts->end());
    return {};
  }

  void name_readers(const std::string& account, const char* lead) const {
    const auto readers = transfer_readers(run_.port, *run_.node.shared().census(), account);
    if (!readers) fail(account, {}, readers.error().context);
    else if (!readers->empty()) warn(account, {}, lead + *readers);
  }

  std::shared_ptr<const listed_stream> listing(const std::string& account,
                                               const std::string& name) const {
    return run_.node.shared().tools->cluster->board->find(account, name);
  }

  void check_replicas(const std::string& account, const std::string& name) {
    const auto is_filled = [&] {
      const auto now = listing(account, name);
      return !now || (!now->is_changing && std::ssize(now->peers) >= now->replicas);
    };
    if (settles(run_, is_filled)) return;
    fail(account, name,
         "it has moved, but its replicas are not filled yet. Keep nats-server, see `troupe "
         "status`, and run the command again");
  }

  void list(const std::string& account) {
    foreign_api api(run_.port, account);
    const auto names = api.names();
    if (!names) return fail(account, {}, names.error().context);
    for (const std::string& name : *names) {
      if (is_interrupted()) return;
      if (!is_asset_name(name)) continue;
      run_.journal.set_progress(std::string("reading ").append(account).append(" > ").append(name));
      const bool counts = is_wanted(account, name);
      has_found_wanted_ = has_found_wanted_ || counts;
      const auto info = api.info(name);
      const bool is_here = listing(account, name) != nullptr;
      if (info && is_here && is_marked_as_moved(info->config)) {
        ++earlier_;
        check_replicas(account, name);
        if (counts) check_earlier_move(run_, account, name);
        continue;
      }
      ++left_;
      if (info) bytes_left_ += info->state.bytes;
      if (info && !is_here) {
        streams_.push_back({account, unmoved_config(info->config), info->tells_positions});
        states_.push_back(info->state);
      } else if (counts) {
        fail(account, name, info ? "Troupe has another stream of this name" : info.error().context);
      }
    }
  }

  void take(const move_group& group) {
    if (is_interrupted()) return;
    const std::string& account = streams_[group.streams.front()].account;
    std::vector<std::string> names;
    names.reserve(group.streams.size());
    for (const std::size_t n : group.streams)
      names.push_back(streams_[n].config.name);
    if (!std::ranges::all_of(group.streams,
                             [this](std::size_t n) { return may_move(streams_[n]); }))
      return;
    for (const std::string& origin : group.unsafe_origins)
      if (!run_.accepts(
              account, names.back(),
              std::format(
                  "it copies {} of another account or domain. Unless that has the "
                  "retention `limits`, both sides would take its messages. Move with a stop",
                  go_quote(origin))))
        return;
    if (surveyed_accounts_.insert(account).second) survey_account(account);
    space_plan_core room = room_;
    for (const std::size_t n : group.streams)
      if (const auto ok = room.take(account, streams_[n].config, states_[n].bytes);
          !ok && !run_.accepts(account, streams_[n].config.name, ok.error().context))
        return;
    if (run_.options.is_dry_run ? rehearse(account, names) : move(group, names))
      room_ = std::move(room);
  }

  void survey_account(const std::string& account) {
    name_readers(account, "its streams are copied by gets, which is slower, since a snapshot "
                          "could be read by ");
    const auto info = move_session(run_, account).call(account_info_query());
    const api_response response = info ? api_response(*info) : api_response();
    if (response.is_ok()) room_.add_account(account, response);
    else
      warn(account, {},
           "its room is not checked: " + (info ? response.why() : info.error().context));
  }

  /// True if any of its streams is here now.
  bool move(const move_group& group, const std::vector<std::string>& names) {
    const std::string& account = streams_[group.streams.front()].account;
    const std::size_t before = moved_;
    move_streams(run_, account, names);
    for (const std::size_t n : group.streams) {
      if (!listing(account, streams_[n].config.name)) continue;
      ++moved_;
      --left_;
      bytes_left_ -= states_[n].bytes;
      show_figures();
      check_replicas(account, streams_[n].config.name);
    }
    return moved_ > before;
  }

  bool may_move(const planned_stream& one) const {
    const std::string& name = one.config.name;
    if (!can_be_probed(one.config)) {
      fail(one.account, name, "its subjects begin with a wildcard. Move with a stop");
      return false;
    }
    if (one.config.allow_msg_counter && one.config.deny_delete && has_proposals(one.config)) {
      fail(one.account, name,
           "nats-server does not tell the last message of a counter with `deny_delete`. Give it "
           "one replica for the move");
      return false;
    }
    if (may_copy_again(one)
        && !run_.accepts(
            one.account, name,
            "nats-server does not tell how far its sources have come, so finished messages "
            "may come again. Upgrade it to 2.15, or move with a stop"))
      return false;
    move_session session(run_, one.account);
    if (!session.order(desk_step::prepare, survey_patience)) return true; // the move says why
    const routing::account_links_ptr links =
        session.account() ? session.account()->links() : nullptr;
    if (!links) return true;
    for (const routing::stream_import& import : links->imports.streams())
      for (const std::string& subject : one.config.subjects)
        if (import.filter_there(subject))
          return run_.accepts(
              one.account, name,
              std::format("it stores {} of account {}, which is LOST during the pause. "
                          "Stop those publishers",
                          go_quote(import.from), go_quote(import.exporter)));
    return true;
  }

  /// The streams of a group move together or not at all.
  bool rehearse(const std::string& account, const std::vector<std::string>& group) const {
    std::vector<run_event> events;
    bool would_move = true;
    for (const std::string& name : group) {
      auto found = dry_run_stream(run_, account, name);
      if (!found) {
        fail(account, name, found.error().context);
        would_move = false;
        continue;
      }
      for (const move_remark& remark : found->remarks)
        if (remark.remedy.empty()) warn(account, name, remark.text);
        else would_move &= run_.accepts(account, name, remark.text + ". " + remark.remedy);
      if (group.front() != name) found->figures += "; in one pause with " + group.front();
      events.push_back({run_event::kind::would_move, account, name, std::move(found->figures),
                        std::move(found->counts)});
    }
    if (would_move)
      for (const run_event& event : events)
        run_.journal.add(event);
    return would_move;
  }

  void summarize() const {
    std::string text = std::format("Streams: {} moved now, {} before, {} left at nats-server",
                                   moved_, earlier_, left_);
    if (left_ == 0 && run_.journal.progress().failures == 0)
      text += ". Remove `migrate` from each server, and reload";
    if (left_ > 0 && run_.options.is_dry_run)
      text += std::format(". A user who connects to nats-server during the run, and may subscribe "
                          "to `{}>`, could read the transfer",
                          migration_inbox_prefix);
    run_.journal.add({run_event::kind::summary,
                      {},
                      {},
                      std::move(text),
                      {{"moved", moved_},
                       {"moved_before", earlier_},
                       {"left", left_},
                       {"failed", run_.journal.progress().failures}}});
  }

  const run_parts& run_;
  std::set<std::string> accounts_, surveyed_accounts_;
  space_plan_core room_;
  std::uint64_t bytes_left_ = 0;
  std::vector<planned_stream> streams_;
  std::vector<foreign_state> states_; // of `streams_`
  std::size_t moved_ = 0, earlier_ = 0, left_ = 0;
  bool is_blocked_ = false, has_found_wanted_ = false;
};

} // namespace

void run_migration(const run_parts& run) { migration_run(run).run(); }

} // namespace troupe::jetstream

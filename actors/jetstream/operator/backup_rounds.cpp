#include "actors/jetstream/operator/backup_rounds.hpp"

#include <algorithm>
#include <optional>
#include <set>
#include <utility>

namespace troupe::jetstream {
namespace {

class backup_rounds {
public:
  backup_rounds(api_client& server, const stream_choice& only, backup_target& target)
      : server_(server), only_(only), target_(target) {}

  void run(std::vector<std::string> accounts) {
    std::erase_if(accounts, [this](const std::string& one) {
      return !only_.has_account(one) && !target_.has_account(one);
    });
    for (; !server_.is_broken(); is_first_ = false) {
      stream_survey found;
      std::erase_if(accounts, [&](const std::string& one) { return !survey_account(one, found); });
      core_.on_survey(std::move(found));
      const std::vector<backup_order_core::step> steps = core_.next_round();
      if (steps.empty()) break;
      for (const backup_order_core::step& step : steps)
        if (!server_.is_broken()) take(step);
    }
    for (const account_stream& id : held_)
      if (enter(id.account)) static_cast<void>(server_.call(moves_query(id.name, release_moves)));
    for (const auto& [id, last] : core_.used_sequences())
      if (storage::saved_stream* saved = target_.find(id))
        saved->skip_to = std::max(saved->skip_to, last);
  }

private:
  result<void> enter(const std::string& account) {
    if (entered_ == account) return {};
    result<void> ok = server_.enter(account);
    entered_ = ok ? std::optional(account) : std::nullopt;
    return ok;
  }

  /// False: later surveys leave the account out.
  bool survey_account(const std::string& account, stream_survey& found) {
    if (server_.is_broken()) return false;
    const auto entered = enter(account);
    const auto names = entered ? server_.stream_names() : entered.error();
    if (only_.has_account(account)) {
      if (!names) target_.fail({account, {}}, names.error());
      else if (is_first_) target_.on_listed(account, *names);
    }
    if (!names) return false;
    for (const std::string& name : *names)
      if (!server_.is_broken()) survey_stream({account, name}, found);
    return true;
  }

  void survey_stream(const account_stream& id, stream_survey& found) {
    const bool is_chosen = only_.has_account(id.account) && only_.has_stream(id.name);
    const storage::saved_stream* saved = target_.find(id);
    if ((!is_chosen && saved == nullptr) || core_.is_dropped(id)) return;
    if (is_first_ && saved != nullptr)
      core_.on_saved_earlier(id, {saved->created, saved->last_seq});
    if (is_first_ && is_chosen) core_.choose(id);
    if (auto its = inspect(id)) {
      found.emplace(id, std::move(*its));
    } else if (is_first_ && is_chosen) {
      core_.drop(id);
      target_.on_failure(id, its.error());
    } else if (is_first_) {
      // Its saved configuration tells whether a chosen stream depends on it.
      if (auto config = read_stream_config(saved->config)) found[id].config = std::move(*config);
    }
  }

  result<surveyed_stream> inspect(const account_stream& id) {
    if (core_.needs_hold(id)) held_.insert(id);
    const auto body =
        server_.call(moves_query(id.name, held_.contains(id) ? hold_moves : report_moves));
    auto info = body ? read_foreign_stream(*body) : body.error();
    if (!info) return info.error();
    std::optional<move_report> moves = read_move_report(api_response(*body));
    if (!moves) return error{errc::unavailable, "it has no leader"};
    return surveyed_stream{std::move(info->config), info->created, info->state.messages,
                           info->state.last, std::move(*moves)};
  }

  void take(const backup_order_core::step& step) {
    const account_stream& id = step.stream;
    result<void> ok =
        step.failure.empty() ? enter(id.account) : error{errc::unavailable, step.failure};
    if (!ok) {
      core_.drop(id);
      return target_.fail(id, ok.error());
    }
    ok = target_.save(id);
    if (!ok && !server_.is_broken()) ok = target_.save(id); // it may have a new leader
    if (!ok) {
      core_.drop(id);
      return target_.on_failure(id, ok.error());
    }
    const storage::saved_stream& saved = *target_.find(id);
    core_.on_saved(id, {saved.created, saved.last_seq});
  }

  api_client& server_;
  const stream_choice& only_;
  backup_target& target_;
  backup_order_core core_;
  std::optional<std::string> entered_;
  std::set<account_stream> held_;
  bool is_first_ = true; // survey
};

} // namespace

void save_in_rounds(api_client& server, const std::vector<std::string>& accounts,
                    const stream_choice& only, backup_target& target) {
  backup_rounds(server, only, target).run(accounts);
}

} // namespace troupe::jetstream

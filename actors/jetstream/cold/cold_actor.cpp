#include "actors/jetstream/cold/cold_actor.hpp"

#include <caf/typed_event_based_actor.hpp>

#include <chrono>
#include <exception>
#include <optional>
#include <utility>

#include "actors/jetstream/cold/claim_core.hpp"
#include "actors/jetstream/cold/cold_tools.hpp"
#include "actors/jetstream/stream/stream_turns.hpp"
#include "actors/observe/logger.hpp"
#include "actors/reactor/pinned_actor.hpp"
#include "actors/reactor/weak_handle.hpp"
#include "storage/files/thread_progress.hpp"

namespace troupe::jetstream {
namespace {

constexpr std::chrono::seconds cold_actor_pause{1};
/// The lane has other work too, so a large prefix takes several steps.
constexpr std::size_t max_deletions_of_step = 4096;

claim_rules claim_rules_of(const cold_tools& tools) {
  const config::cold_options& options = tools.options;
  return {tools.setup.hour,
          static_cast<std::uint64_t>(
              std::chrono::ceil<std::chrono::hours>(options.delete_after).count()),
          {options.key, options.prev_key},
          options.read_only};
}

result<void> remove_objects_of(storage::blob_store& store, const std::string& prefix) {
  const auto entries = store.list(prefix);
  if (!entries) return entries.error();
  std::size_t removed = 0;
  for (const storage::blob_entry& entry : *entries) {
    if (entry.is_folder || !storage::is_blob_name(entry.name)) continue; // no server wrote it
    if (++removed > max_deletions_of_step)
      return error{errc::unavailable, "more objects of " + prefix + " remain for the next step"};
    if (const auto how = store.remove(prefix + '/' + entry.name); !how) return how.error();
    storage::note_progress();
  }
  if (removed > 0) log::info("Cold storage: the objects of the deleted stream {} are gone", prefix);
  return {};
}

/// Carries out a step that changes the cold store, and waits for that.
result<void> run_claim_step(storage::blob_store& store, const claim_core::step& step) {
  if (const auto* claim = std::get_if<claim_core::write>(&step))
    return store.put(claim_path(claim->name), encode_claim(claim->owner));
  if (const auto* prefix = std::get_if<claim_core::remove_prefix>(&step))
    return remove_objects_of(store, cold_prefix_of(prefix->stream_id));
  for (const std::string& name : std::get<claim_core::remove>(step).names)
    if (const auto how = store.remove(claim_path(name)); !how) return how.error();
  return {};
}

void run_claim_job(cold_tools& tools, std::function<result<void>()> job, const claim_reply& reply) {
  tools.watchers.run({{.name = "claims"},
                      [job = std::move(job), reply] { reply(job()); },
                      [reply](const error& why) { reply(why); }});
}

class cold_actor final : public pinned<cold_handle::base> {
public:
  explicit cold_actor(caf::actor_config& cfg)
      : pinned(cfg), alarm_(home(), [this] { self_(claim_alarm{}); }) {}
  const char* name() const override { return "cold"; }
  void inject_failure() {
    work([] { throw injected_failure(); });
  }

protected:
  behavior_type make_behavior() override;
  void on_exit() override;

private:
  /// Runs `first`, and then what is due.
  void work(const std::function<void()>& first);
  void advance();
  void on_failure(const std::string& reason);
  claim_state_ptr state() const { return domain_.is_single ? setup_.file->state() : domain_.state; }
  void begin(claim_core::step step);
  void end(const claim_step_done& done);
  void commit(claim_edit edit, claim_reply reply);
  void send_file();
  void publish();

  const weak_handle<cold_handle> self_{address()};
  start_cold setup_;
  claim_rules rules_;
  claim_domain domain_;
  std::optional<claim_core> core_;
  cold_claims::report report_;
  alarm_timer alarm_;
  claim_reply taking_over_;
  std::string last_refusal_; // these two as the log has them
  claim_standing logged_standing_ = claim_standing::unknown;
  nanos restart_at_{}, send_file_at_{};
};

cold_actor::behavior_type cold_actor::make_behavior() {
  return {
      [this](const start_cold& how) {
        setup_ = how;
        rules_ = claim_rules_of(*setup_.tools);
        if (!setup_.to_meta) domain_.is_single = true;
        work([] {});
      },
      [this](const claim_domain& now) {
        work([&] {
          if (core_ && now.state != domain_.state) core_->look_again();
          domain_ = now;
        });
      },
      [this](const take_over_claims& order) {
        work([&] {
          if (!core_ || !state() || taking_over_)
            return order.reply(error{errc::unavailable, "the server is not ready for that yet"});
          taking_over_ = order.reply;
          core_->take_over(order.has_objects);
        });
      },
      [this](const propose_claim_edit& order) { work([&] { commit(order.edit, order.reply); }); },
      [this](const claim_step_done& done) { work([&] { end(done); }); },
      [this](const claim_file_sent&) {
        work([this] { send_file_at_ = home().now() + cold_actor_pause; });
      },
      [this](const claim_alarm&) { work([] {}); },
      [this](const finish_cold&) { quit(caf::exit_reason::user_shutdown); },
  };
}

void cold_actor::on_exit() {
  alarm_.cancel();
  taking_over_ = nullptr;
  core_.reset();
  setup_ = {};
}

void cold_actor::work(const std::function<void()>& first) {
  try {
    first();
    if (setup_.tools) advance();
  } catch (const std::exception& e) {
    on_failure(e.what());
  }
}

void cold_actor::advance() {
  const nanos now = home().now();
  if (!core_ && now < restart_at_) return alarm_.not_after(restart_at_);
  if (!core_) core_.emplace(rules_);
  core_->set_term(domain_.is_single ? UINT64_MAX : domain_.term, now);
  publish();
  if (const auto outcome = core_->take_outcome()) std::exchange(taking_over_, nullptr)(*outcome);
  if (!state()) return;
  send_file();
  if (auto step = core_->next(now)) begin(std::move(*step));
  alarm_.not_after(core_->due_at());
}

void cold_actor::on_failure(const std::string& reason) {
  log::error("Cold storage: the actor for claims has failed and is restarted: {}", reason);
  core_.reset();
  taking_over_ = nullptr;
  ++report_.restarts;
  report_.last_error = reason;
  report_.now.may_write = report_.now.may_order = false;
  if (setup_.tools) setup_.tools->claims.set(report_);
  send_file_at_ = restart_at_ = home().now() + cold_actor_pause;
  alarm_.not_after(restart_at_);
}

void cold_actor::commit(claim_edit edit, claim_reply reply) {
  if (!domain_.is_single) return setup_.to_meta({std::move(edit), std::move(reply)});
  run_claim_job(
      *setup_.tools, [file = setup_.file, edit = std::move(edit)] { return file->apply(edit); },
      reply);
}

void cold_actor::begin(claim_core::step step) {
  const auto listing =
      std::holds_alternative<claim_core::list>(step) ? std::make_shared<claim_listing>() : nullptr;
  claim_reply reply = [self = self_, number = report_.restarts, listing](result<void> how) {
    self(claim_step_done{number, std::move(how), listing});
  };
  if (auto* edit = std::get_if<claim_edit>(&step)) return commit(std::move(*edit), reply);
  const auto job = [store = setup_.tools->store, known = state(), listing,
                    step = std::move(step)]() -> result<void> {
    if (!listing) return run_claim_step(*store, step);
    auto found = list_claims(*store, *known);
    if (!found) return found.error();
    *listing = std::move(*found);
    return {};
  };
  run_claim_job(*setup_.tools, job, reply);
}

void cold_actor::end(const claim_step_done& done) {
  if (!core_ || done.run != report_.restarts) return;
  const claim_state_ptr known = state();
  if (!done.how && done.how.error().context != last_refusal_) {
    last_refusal_ = done.how.error().context;
    log::warn("Cold storage: the work on claims is tried again: {}", last_refusal_);
  }
  if (!done.how || !done.listing) core_->on_done(done.how, home().now());
  else if (known) core_->on_listed(*known, *done.listing, home().now(), random_seed());
  else core_->on_done(error{errc::unavailable, "the server has no catalog"}, home().now());
}

/// Hands the content of the node's own file to its cluster.
void cold_actor::send_file() {
  const claim_state_ptr own = setup_.file->state();
  if (domain_.is_single || *own == claim_state{}) return;
  if (home().now() < send_file_at_) return alarm_.not_after(send_file_at_);
  send_file_at_ = nanos::max();
  commit(*own, [self = self_, own, setup = setup_](const result<void>& how) {
    const auto sent = [self](const result<void>&) { self(claim_file_sent{}); };
    if (!how) return sent(how);
    // If the file cannot forget its content, that is sent again.
    run_claim_job(*setup.tools, [own, file = setup.file] { return file->forget(*own); }, sent);
  });
}

void cold_actor::publish() {
  const claim_verdict& verdict = core_->verdict();
  cold_claims::report next = core_->report(report_, domain_, state());
  if (!next.missing_claim.empty() && next.missing_claim != report_.missing_claim)
    log::error("Cold storage: this server writes nothing: {}", next.missing_claim);
  else if (!next.foreign_claim.empty() && report_.foreign_claim.empty())
    log::error("Cold storage: this server deletes nothing: {}", next.foreign_claim);
  if (verdict.standing == claim_standing::sole && logged_standing_ != verdict.standing)
    log::info("Cold storage: {} has this cluster's claim, and no other", setup_.tools->options.url);
  logged_standing_ = verdict.standing;
  setup_.tools->claims.set(report_ = std::move(next));
}

} // namespace

cold_handle spawn_cold(reactor& home) { return spawn_pinned<cold_actor, caf::lazy_init>(home); }

} // namespace troupe::jetstream

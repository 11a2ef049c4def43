#include "actors/jetstream/meta/meta_actor.hpp"

#include <caf/send.hpp>
#include <caf/typed_event_based_actor.hpp>

#include <algorithm>
#include <chrono>
#include <exception>
#include <optional>
#include <tuple>
#include <utility>
#include <vector>

#include "actors/jetstream/cold/cold_tools.hpp"
#include "actors/jetstream/consumer/consumer_board.hpp"
#include "actors/jetstream/imported/copy_exchange.hpp"
#include "actors/jetstream/members/cluster_upgrade.hpp"
#include "actors/jetstream/members/server_dismissal.hpp"
#include "actors/jetstream/members/server_names.hpp"
#include "actors/jetstream/meta/catalog_requests.hpp"
#include "actors/jetstream/meta/domain_report.hpp"
#include "actors/jetstream/meta/founding_core.hpp"
#include "actors/jetstream/meta/reconciler.hpp"
#include "actors/jetstream/replica/group_info.hpp"
#include "actors/jetstream/report/cluster_board.hpp"
#include "actors/jetstream/stream/stream_turns.hpp"
#include "actors/observe/logger.hpp"
#include "actors/raft/floor_core.hpp"
#include "actors/raft/raft_network.hpp"
#include "actors/reactor/cluster_clock.hpp"
#include "actors/reactor/machine_port.hpp"
#include "actors/reactor/pinned_actor.hpp"

namespace troupe::jetstream {
namespace {

constexpr std::chrono::milliseconds survey_interval{250}, survey_interval_while_forming{25};
constexpr std::chrono::seconds open_again_after{1}, warn_of_wait_after{5}, low_store_counts_for{3};
constexpr std::size_t meta_restarts = 5;

std::string unserved_level_text(level_number level) {
  return level < floor_level ? raft::low_level_text(level) : later_level_text(level);
}

class meta_actor final : public pinned<meta_handle::base> {
public:
  meta_actor(caf::actor_config& cfg, meta_setup setup);
  const char* name() const override { return "meta"; }
  std::string fault_label() const { return meta_ ? "member of the meta group" : ""; }
  void inject_failure() {
    work([] { throw injected_failure(); });
  }

protected:
  behavior_type make_behavior() override;
  void on_exit() override;

private:
  /// Runs `first`, then all parts.
  void work(const std::function<void()>& first);
  void advance();
  void wake();
  weak_handle<meta_handle> to_self() const { return {address()}; }
  void on_failure(const std::string& reason);
  void send_order(local_order order, meta_context::on_outcome then);
  void take(order_result& done);
  void take(const api_request_ptr& request);
  void serve_in_turn(raft::node_id from, call_body call, call_port::on_reply reply);
  void serve(raft::node_id from, call_body call, call_port::on_reply reply);

  void send_edit(call_body edit, const consumer_board::on_reply& then);
  void tell_cold_actor();
  void exchange_claim_facts();
  void obey(const operator_order& order);
  void survey();
  raft::node_facts own_facts() const;
  /// Returns whether this node has no domain, because the one that it hears is below the floor.
  bool awaits_floor() const {
    const level_number level = standing_.unserved_level;
    return domain_ == raft::domain_id{} && level != 0 && level < floor_level;
  }
  bool is_disk_full() const;
  bool is_beyond_leaf(const raft::node_facts& other) const;
  founding_input founding_of() const;
  domain_view view_of();
  void follow(founding_step step);
  void open(raft::domain_id domain, bool founds);
  void follow_own_fitness();
  std::vector<cluster_member> members() const;
  void report();

  const meta_setup setup_;
  const meta_context context_;
  alarm_timer alarm_;
  std::function<void(numbered_order_ptr)> to_manager_; // empty until the manager runs
  std::vector<numbered_order_ptr> orders_;
  std::map<std::uint64_t, meta_context::on_outcome> awaited_; // by the number of the order
  std::vector<meta_context::call> deferred_;
  std::uint64_t order_numbers_ = 0;
  std::optional<founding_core> founding_;
  founding_step standing_;
  link_census_ptr links_ = setup_.census(); // these two as of the last survey
  raft::node_facts own_ = setup_.configured();
  std::set<std::string> gateways_; // the clusters that have ever been connected by one
  raft::domain_id domain_;
  std::optional<call_port> calls_;
  std::optional<meta_replica> meta_;
  std::optional<reconciler> reconciler_;
  std::optional<api_router> router_;
  std::optional<cluster_rescue> rescue_;
  std::optional<cluster_upgrade> upgrade_;
  std::optional<copy_exchange> copies_;
  std::optional<server_dismissal> dismissal_; // once the manager runs
  std::optional<catalog_requests> requests_;
  std::optional<domain_report> domain_report_;

  restart_budget restarts_{meta_restarts, std::chrono::minutes(1)};
  claim_domain told_claims_;
  std::string failure_, last_failure_;
  std::tuple<raft::node_id, bool, std::size_t, bool> reported_; // changes are reported at once
  bool stands_aside_ = false;                                   // as the gates know
  nanos survey_at_{}, open_at_{}, warn_at_{};
  bool is_awake_ = false, is_opening_ = false, is_forced_ = false;
  std::shared_ptr<void> alive_ = std::make_shared<char>();
};

meta_actor::meta_actor(caf::actor_config& cfg, meta_setup setup)
    : pinned(cfg), setup_(std::move(setup)),
      context_{*setup_.tools,
               setup_.tools->network->port(home().index()),
               std::bind_front(&meta_actor::send_order, this),
               [this] { wake(); },
               [this](meta_context::call then) {
                 deferred_.push_back(std::move(then));
                 wake();
               },
               to_self(),
               [this] { return setup_.configured().cluster; },
               std::bind_front(&meta_actor::is_beyond_leaf, this)},
      alarm_(home(), [this] { wake(); }), domain_(setup_.domain) {}

meta_actor::behavior_type meta_actor::make_behavior() {
  founding_.emplace(context_.port.self(), home().now());
  calls_.emplace(
      context_,
      [this](raft::node_id from, call_body call, call_port::on_reply reply) {
        serve_in_turn(from, std::move(call), std::move(reply));
      },
      [this] {
        router_->on_peers();
        survey();
      });
  router_.emplace(context_, meta_, *calls_, *setup_.front);
  rescue_.emplace(context_, meta_, *calls_, *setup_.front, *setup_.local);
  upgrade_.emplace(context_, meta_, *calls_);
  copies_.emplace(context_, *calls_, *setup_.local);
  requests_.emplace(context_, *router_, *calls_, *setup_.local, *rescue_, *setup_.migration);
  domain_report_.emplace(setup_, context_.port);
  setup_.tools->consumers->connect(
      [send = to_self()](const consumer_edit& edit, const consumer_board::on_reply& then) {
        send(propose_consumer_edit{edit, then});
      });
  warn_at_ = home().now() + warn_of_wait_after;
  return {
      [this](const start_meta& how) {
        dismissal_.emplace(context_, meta_, *calls_, *setup_.front, how.disable);
        survey_at_ = home().now(); // the peers learn its limits
        work([&] { to_manager_ = how.to_manager; });
      },
      [this](const operator_order& order) { work([&] { obey(order); }); },
      [this](const api_request_ptr& request) { work([&] { take(request); }); },
      [this](const order_result_ptr& done) { work([&] { take(*done); }); },
      [this](const take_turn&) {
        is_awake_ = false;
        for (const meta_context::call& then : std::exchange(deferred_, {}))
          work(then);
        work([] {});
      },
      [this](raft::log_result& what) {
        if (meta_) work([&] { meta_->on_log_result(what); });
      },
      [this](const propose_consumer_edit& what) {
        work([&] { send_edit(what.edit, what.reply); });
      },
      [this](const propose_claim_edit& what) {
        const auto then = [reply = what.reply](const std::string& refusal) {
          reply(refusal.empty() ? result<void>{} : error{errc::unavailable, refusal});
        };
        work([&] { send_edit(what.edit, then); });
      },
      [this](const stream_unlisted&) {
        work([this] {
          if (reconciler_) reconciler_->on_unlisted();
        });
      },
      [this](const found_domain&) {
        is_forced_ = true;
        work([this] { survey(); });
      },
      [this](const finish_meta&) { quit(caf::exit_reason::user_shutdown); },
  };
}

void meta_actor::on_exit() {
  alive_.reset();
  setup_.tools->consumers->connect(nullptr);
  awaited_.clear();
  deferred_.clear();
  alarm_.cancel();
  if (router_) router_->refuse_all();
  requests_.reset();
  rescue_.reset();
  upgrade_.reset();
  copies_.reset();
  dismissal_.reset();
  reconciler_.reset();
  meta_.reset();
  router_.reset();
  calls_.reset();
  domain_report_.reset();
}

// Turns.

void meta_actor::wake() {
  if (!alive_ || std::exchange(is_awake_, true)) return;
  to_self()(take_turn{});
}

void meta_actor::work(const std::function<void()>& first) {
  try {
    first();
    advance();
  } catch (const std::exception& e) {
    on_failure(e.what());
  }
  if (setup_.cold) tell_cold_actor();
  if (to_manager_) std::ranges::for_each(std::exchange(orders_, {}), to_manager_);
  alarm_.not_after(
      std::min({survey_at_, calls_->next_due(), router_->next_due(), rescue_->next_due()}));
  if (meta_) alarm_.not_after(std::min(meta_->next_due(), reconciler_->next_due()));
}

void meta_actor::advance() {
  const bool has_room_again =
      (own_.is_disk_full && !is_disk_full())
      || (own_.is_memory_full && !setup_.local->usage->memory.is_exceeded());
  if (home().now() >= survey_at_ || has_room_again) survey();
  calls_->advance();
  if (meta_) {
    const auto state = [this] {
      const raft::group_member& member = meta_->member();
      return std::tuple{member.leader(), member.is_current(), member.members().voters.size(),
                        reconciler_->has_applied_catalog()};
    };
    meta_->advance();
    reconciler_->advance();
    if (const auto now = state(); std::exchange(reported_, now) != now) report();
  }
  router_->advance();
  rescue_->advance();
}

void meta_actor::on_failure(const std::string& reason) {
  const bool restarts = restarts_.spend(home().now());
  log::error("JetStream meta group: this node's member has failed and is {}: {}",
             restarts ? "restarted" : "offline until the server restarts", reason);
  failure_ = last_failure_ = reason;
  reconciler_.reset();
  meta_.reset();
  open_at_ = restarts ? home().now() + open_again_after : nanos::max();
  own_.is_meta_offline = !restarts;
  if (!restarts) context_.tools.network->set_facts(own_);
  report();
}

void meta_actor::send_order(local_order order, meta_context::on_outcome then) {
  awaited_.emplace(++order_numbers_, std::move(then));
  orders_.push_back(
      std::make_shared<const numbered_order>(numbered_order{order_numbers_, std::move(order)}));
}

void meta_actor::take(order_result& done) {
  if (const auto then = awaited_.extract(done.number)) then.mapped()(done.outcome);
  else if (reconciler_) reconciler_->on_outcome(std::get<stream_outcome>(done.outcome));
}

void meta_actor::take(const api_request_ptr& request) {
  if (domain_ == raft::domain_id{}) survey();
  const auto r = std::make_shared<routed_request>(*setup_.front, request, home().now());
  if (!standing_.is_single) return router_->begin_in_turn(r, [this, r] { requests_->serve(r); });
  auto alone = std::make_shared<api_request>(*request);
  alone->route.purpose = request_purpose::alone;
  if (!setup_.front->submit(r->what.call, alone)) r->refuse(api_errc::cluster_not_avail);
}

void meta_actor::serve_in_turn(raft::node_id from, call_body call, call_port::on_reply reply) {
  const auto* change = std::get_if<change_call>(&call);
  if (change == nullptr) return serve(from, std::move(call), std::move(reply));
  const std::string account = change->account;
  router_->decide_in_turn(account, std::move(reply),
                          [this, from, call = std::move(call)](call_port::on_reply to) mutable {
                            serve(from, std::move(call), std::move(to));
                          });
}

void meta_actor::serve(raft::node_id from, call_body call, call_port::on_reply reply) {
  call_reply out;
  if (auto* wanted = std::get_if<report_call>(&call)) {
    const auto then = [reply = std::move(reply), out](node_report report) {
      call_reply whole = out;
      whole.report = std::move(report);
      reply(std::move(whole));
    };
    return context_.order<node_report>(report_node{std::move(*wanted)}, alive_, then);
  }
  if (to_manager_ && copies_->serve(call, reply)) return;
  if (std::holds_alternative<restores_call>(call)) return requests_->restores().report_ended(reply);
  if (std::holds_alternative<standings_call>(call)) return reply(rescue_->own_standings());
  if (const auto* notice = std::get_if<dismissal_call>(&call); notice != nullptr && dismissal_) {
    router_->confirm_own_removal();
    return reply(dismissal_->on_call(*notice));
  }
  if (meta_) return meta_->serve(from, std::move(call), std::move(reply));
  out.outcome = call_outcome::again;
  reply(std::move(out));
}

void meta_actor::tell_cold_actor() {
  claim_domain now{.is_single = standing_.is_single};
  if (meta_ && meta_->has_been_current()) {
    now.state = meta_->catalog().claims();
    now.is_current = meta_->member().leader() != raft::node_id{} && meta_->member().is_current();
    now.term = meta_->leading_term();
  }
  if (std::exchange(told_claims_, now) != now) setup_.to_cold(std::move(now));
}

void meta_actor::exchange_claim_facts() {
  std::vector<raft::node_id> finders;
  for (const raft::peer_state& peer : context_.port.peers())
    if (peer.is_up && peer.facts.domain == domain_ && peer.facts.finds_cold_claim)
      finders.push_back(peer.id);
  own_.finds_cold_claim = setup_.cold && setup_.cold->claims.get().may_write;
  // A node that has yet to look is not reluctant, or each start would move leaders.
  const bool is_barred = !setup_.cold || setup_.cold->options.read_only
                         || !setup_.cold->claims.whole().missing_claim.empty();
  context_.tools.lacks_cold_claim = is_barred && !finders.empty();
  if (setup_.cold) setup_.cold->claims.set_finders(std::move(finders));
}

void meta_actor::send_edit(call_body edit, const consumer_board::on_reply& then) {
  constexpr std::chrono::seconds timeout{3};
  const raft::node_id leader = meta_ ? meta_->member().leader() : raft::node_id{};
  if (leader == raft::node_id{}) return then("the cluster has no meta leader");
  calls_->call(leader, std::move(edit), home().now() + timeout, [then](const call_reply& reply) {
    then(reply.outcome == call_outcome::done ? reply.response : "the meta leader does not answer");
  });
}

void meta_actor::obey(const operator_order& order) {
  if (order.what != operator_order::verb::rescue) return upgrade_->run(order);
  // A cluster without a meta leader needs the other rescue first.
  const bool is_led = meta_ && meta_->member().leader() != raft::node_id{};
  const std::string text = is_led ? copies_->rescue(order.stream) : "";
  return text.empty() ? rescue_->run(order) : order.done(text);
}

// The domain.

void meta_actor::survey() {
  links_ = setup_.census();
  gateways_.insert(links_->gateways.begin(), links_->gateways.end());
  own_ = own_facts();
  exchange_claim_facts();
  for (const raft::peer_state& peer : context_.port.peers())
    context_.tools.board->beyond_leaf.on_peer(
        peer.id, {.has_outpost = own_.is_outpost || peer.facts.is_outpost,
                  .is_linked = std::ranges::binary_search(links_->raft_peers, peer.facts.name)
                               || gateways_.contains(peer.facts.cluster)});
  context_.tools.network->set_facts(own_);
  context_.tools.log->tick();
  if (meta_) meta_->set_view(view_of());
  if (meta_) setup_.set_members(meta_->member().members());
  if (meta_) context_.tools.network->set_voters(meta_->member().members().voters);
  upgrade_->on_view();
  requests_->restores().survey();
  if (dismissal_) dismissal_->call_removed();
  if (meta_ && reconciler_->has_applied_catalog()) copies_->survey(domain_);
  if (!is_opening_) follow(founding_->step(founding_of(), home().now()));
  const bool is_forming = !meta_ && !standing_.is_single && standing_.awaited.empty();
  survey_at_ = home().now() + (is_forming ? survey_interval_while_forming : survey_interval);
  follow_own_fitness();
  if (meta_ && setup_.migration->is_on()) setup_.migration->set_members(members());
  domain_report_->exchange_figures();
  report();
}

raft::node_facts meta_actor::own_facts() const {
  raft::node_facts own = setup_.configured();
  const stream_catalog& local = *setup_.local;
  own.domain = domain_;
  if (domain_ != raft::domain_id{}) own.domain_level = context_.port.level();
  else if (awaits_floor()) own.domain_level = standing_.unserved_level;
  // Until the streams are open, the configured limits count: a default lacks the streams' size.
  if (to_manager_) {
    own.memory_room = local.usage->memory.limit;
    own.disk_room = local.usage->disk.limit;
  }
  own.is_memory_full = local.usage->memory.is_exceeded();
  own.is_disk_full = is_disk_full();
  own.is_meta_offline = open_at_ == nanos::max();
  own.has_streams =
      (meta_ && !meta_->catalog().accounts().empty()) || local.has_streams_of(domain_);
  return own;
}

bool meta_actor::is_disk_full() const {
  return setup_.local->usage->disk.is_exceeded() || context_.tools.is_disk_full();
}

bool meta_actor::is_beyond_leaf(const raft::node_facts& other) const {
  return (own_.is_outpost || other.is_outpost) && other.cluster != own_.cluster
         && !gateways_.contains(other.cluster);
}

founding_input meta_actor::founding_of() const {
  founding_input in{domain_, own_.has_streams, *links_, {}, is_forced_, home().now() - survey_at_};
  for (const raft::peer_state& peer : context_.port.peers()) {
    const raft::node_facts& facts = peer.facts;
    // A node whose store waits at the floor is never up, but no second domain may begin beside it.
    const bool has_low_store = facts.domain != raft::domain_id{} && facts.domain_level < floor_level
                               && home().now() - peer.last_heard < low_store_counts_for;
    if (!peer.is_up && !(has_low_store && domain_ == raft::domain_id{})) continue;
    const beating_node node{peer.id,           facts.name,       facts.domain,
                            facts.has_streams, facts.is_outpost, facts.domain_level};
    if (!is_beyond_leaf(facts)) {
      // The hub of another server of this cluster is heard too.
      if (facts.cluster == own_.cluster || std::ranges::count(links_->raft_peers, facts.name) != 0)
        in.peers.push_back(node);
    } else if (!facts.is_outpost) {
      in.hub.push_back(node);
    } else if (!facts.has_streams && facts.domain == raft::domain_id{}) {
      in.is_hub_wanted = true;
    }
  }
  return in;
}

domain_view meta_actor::view_of() {
  domain_view view;
  view.now = home().now();
  view.level = own_.domain_level;
  view.wall = cluster_time();
  const auto add = [&](raft::node_id id, const raft::node_facts& facts, bool is_up,
                       level_number level, std::string_view release) {
    view.nodes.push_back({id, facts.name, facts.cluster, facts.tags, is_up, facts.memory_room,
                          facts.disk_room, level, facts.is_outpost && is_beyond_leaf(facts),
                          std::string(release), facts.domain_level});
    context_.tools.set_name(id, facts.name);
    view.nodes.back().is_memory_full = facts.is_memory_full;
    view.nodes.back().is_disk_full = facts.is_disk_full;
  };
  add(context_.port.self(), own_, true, own_release().level, own_release().version);
  for (const raft::peer_state& peer : context_.port.peers()) {
    if (peer.facts.domain == domain_)
      add(peer.id, peer.facts, peer.is_up && !peer.facts.is_meta_offline, peer.level, peer.release);
    else if (peer.is_up && peer.facts.domain == raft::domain_id{} && !is_beyond_leaf(peer.facts)
             && peer.level >= view.level)
      view.joining.push_back(peer.id);
  }
  view.size_of = [board = context_.tools.board](std::uint64_t id) {
    return board->with_directory(
        [id](const stream_directory& all) { return all.figures_of(id).local_bytes(); });
  };
  const std::lock_guard lock(setup_.local->mutex);
  view.unique_tag = setup_.local->options.unique_tag;
  view.max_ha_assets = setup_.local->options.max_ha_assets;
  view.request_size_factor = setup_.local->options.request_size_factor;
  view.cold_obstacle = [cold = setup_.local->cold](const std::string& account) {
    return cold_obstacle_for(cold.lock().get(), account);
  };
  return view;
}

void meta_actor::follow(founding_step step) {
  if (step.conflict != standing_.conflict && !step.conflict.empty())
    log::error("JetStream: these servers have streams of another JetStream cluster: {}. The two "
               "do not merge; separate them, or start the servers of one with empty stores",
               step.conflict);
  if (step.unserved_level != standing_.unserved_level && step.unserved_level != 0)
    log::error("JetStream cannot serve: {}", unserved_level_text(step.unserved_level));
  if (step.stays_apart && !standing_.stays_apart)
    log::warn("JetStream not extended: this side has a JetStream of its own, or a server without "
              "the system account's remote. Give it a domain of its own, or set `extension_hint`");
  if (!step.awaited.empty() && home().now() >= warn_at_) {
    log::warn("JetStream is waiting for {} before it forms its cluster", step.awaited);
    warn_at_ = home().now() + 6 * warn_of_wait_after;
  }
  standing_ = std::move(step);
  if (home().now() < open_at_) return;
  if (standing_.what == founding_step::action::found)
    open(raft::domain_id{random_seed() | 1}, true);
  else if (standing_.what == founding_step::action::join) open(standing_.domain, false);
  else if (!meta_ && domain_ != raft::domain_id{}) open(domain_, false);
}

void meta_actor::open(raft::domain_id domain, bool founds) {
  if (domain != domain_)
    log::info("JetStream {} its cluster, as peer {}", founds ? "founds" : "joins",
              raft::to_text(context_.port.self()));
  reconciler_.reset();
  meta_.reset();
  is_opening_ = true;
  const auto then = [this, domain](result<stored_meta> stored) {
    is_opening_ = is_forced_ = false;
    if (!stored) return on_failure(stored.error().context);
    domain_ = domain;
    meta_.emplace(context_, domain, std::move(*stored));
    reconciler_.emplace(context_, domain, *meta_, *calls_);
    failure_.clear();
    survey();
  };
  const level_number level = level_to_begin(domain, founds, context_.port.peers());
  context_.order<result<stored_meta>>(open_domain{domain, founds, level}, alive_, then);
}

/// An unfit node hears no leader, so it could only refuse its clients' requests.
void meta_actor::follow_own_fitness() {
  const bool stands_aside = context_.port.stands_aside() || awaits_floor();
  if (std::exchange(stands_aside_, stands_aside) == stands_aside) return;
  setup_.front->post_to_all_gates(
      [stands_aside](api_gate& gate) { gate.set_standing_aside(stands_aside); }, {});
}

std::vector<cluster_member> meta_actor::members() const {
  std::vector<cluster_member> out;
  for (const auto& [id, node] : meta_->catalog().nodes())
    if (!meta_->catalog().is_gone(id)) out.push_back({id, node.name, context_.port.is_up(id)});
  return out;
}

void meta_actor::report() {
  observe::meta_snapshot out;
  out.is_single = standing_.is_single;
  out.has_domain = domain_ != raft::domain_id{};
  out.awaited = standing_.awaited;
  out.conflict = standing_.conflict;
  out.clock_error = cluster_clock::of_process().error();
  out.is_clock_unverified = cluster_clock::of_process().read().trust == clock_trust::unverified;
  const level_number unserved = standing_.unserved_level;
  out.failure = unserved != 0 ? unserved_level_text(unserved) : failure_;
  out.is_below_floor = unserved != 0 && unserved < floor_level;
  out.restarted = {restarts_.total(), last_failure_};
  out.is_offline = open_at_ == nanos::max();
  out.stands_aside = context_.port.stands_aside();
  for (const raft::peer_state& peer : context_.port.peers())
    if (peer.has_sick_disk) out.sick_peers.push_back(peer.facts.name);
  out.group.name = setup_.configured().cluster;
  if (meta_) {
    const raft::group_member& member = meta_->member();
    describe_members({member, context_.port, context_.tools}, out.group);
    if (member.leader() != raft::node_id{}) out.leader_id = raft::to_text(member.leader());
    out.is_leader = member.is_leader();
    out.voters = member.members().voters.size();
    out.is_voter = member.members().is_voter(member.self())
                   || (own_.is_outpost && member.members().contains(member.self()));
    out.is_current = member.is_current();
    out.has_applied_catalog = reconciler_->has_applied_catalog()
                              && !awaits_former_replicas(meta_->catalog(), member.self());
    out.pending = member.last().index - std::min(member.last().index, meta_->applied());
    out.releases = releases_of(meta_->catalog(), meta_->view());
    domain_report_->on_meta_group(member, out);
  }
  setup_.board->write(std::move(out));
}

} // namespace

meta_handle spawn_meta(reactor& home, meta_setup setup) {
  return spawn_pinned<meta_actor, caf::lazy_init>(home, std::move(setup));
}

} // namespace troupe::jetstream

#include "actors/jetstream/migrate/migration_node.hpp"

#include <algorithm>
#include <exception>
#include <utility>

#include "actors/jetstream/migrate/copy_worker.hpp"
#include "actors/jetstream/migrate/foreign_requests.hpp"
#include "actors/jetstream/migrate/migration_run.hpp"
#include "actors/jetstream/report/cluster_board.hpp"

namespace troupe::jetstream {

routing::internal_handle migration_node::listener() const {
  const std::lock_guard lock(mutex_);
  return listener_;
}

bool migration_node::reaches_origin() const {
  const link_census_ptr census = parts_.census();
  return std::ranges::any_of(census->borders,
                             [](const auto& one) { return one.second == api_border::migrating; });
}

void migration_node::switch_to(bool is_on) {
  if (is_on_ == is_on) return;
  if (!listener()) {
    const auto made = routing::spawn_internal_client(parts_.front->gate_at(0).home(), "migration",
                                                     client_id{(*parts_.tools->next_id)++});
    const std::lock_guard lock(mutex_);
    listener_ = made.handle;
  }
  is_on_ = is_on;
  migration_border::stream_lookup lacks;
  if (is_on)
    lacks = [board = parts_.tools->cluster->board, desk = desk_](std::string_view account,
                                                                 std::string_view name) {
      return board->has_catalog() && !board->find(account, name)
             && !desk->is_in_doubt(account, name);
    };
  parts_.border->configure(parts_.tools->cluster->system_account, std::move(lacks));
  routing::run_on(listener(), [desk = desk_, is_on](routing::internal_client& client) {
    if (is_on) desk->open(client);
    else desk->close();
  });
}

void migration_node::stop() {
  if (const auto run = journal()) run->interrupt();
  lane_.stop();
  switch_to(false);
  if (!listener()) return;
  routing::run_on(listener(), [](routing::internal_client& client) {
    client.forget();
    client.quit(caf::exit_reason::user_shutdown);
  });
  parts_.front->at_all_gates(node_phase::running,
                             [desk = desk_](api_gate& gate) { desk->end_guards(gate); });
}

void migration_node::copy(restore_job& job) const {
  copy_foreign_stream(job, listener(), *parts_.census());
}

std::unique_ptr<unmoved_streams> migration_node::connect(const meta_context& context,
                                                         api_router& router) {
  return std::make_unique<foreign_requests>(context, router, *this);
}

void migration_node::set_members(std::vector<cluster_member> members) {
  const std::lock_guard lock(mutex_);
  members_ = std::move(members);
}

std::vector<cluster_member> migration_node::members() const {
  const std::lock_guard lock(mutex_);
  return members_;
}

std::shared_ptr<run_journal> migration_node::journal() const {
  const std::lock_guard lock(mutex_);
  return journal_;
}

observe::migration_progress migration_node::progress() const {
  observe::migration_progress out;
  out.is_on = is_on_;
  const link_census_ptr census = parts_.census();
  for (const auto& [id, border] : census->borders)
    if (border == api_border::migrating) out.origins.insert(id);
  if (const auto run = journal()) out.run = run->progress();
  return out;
}

result<void> migration_node::start(migration_options options) {
  if (!is_on_)
    return error{errc::unavailable, "set `migrate: true` in the jetstream block of each server of "
                                    "Troupe, and reload"};
  const std::lock_guard lock(mutex_);
  if (journal_ && !journal_->has_ended())
    return error{errc::unavailable, "another `troupe migrate` is under way, or is just ending"};
  auto journal = std::make_shared<run_journal>(options);
  const auto work = [this, journal, options = std::move(options)] {
    {
      node_bus port(parts_.front, listener(), lane_.stopping());
      run_migration({*this, port, *journal, options});
    }
    journal->end();
  };
  const auto fail = [journal](const error& why) {
    journal->add({run_event::kind::failed, {}, {}, why.context});
    journal->end();
  };
  if (auto taken = lane_.try_run({{}, work, fail}); !taken) return taken;
  journal_ = std::move(journal);
  return {};
}

} // namespace troupe::jetstream

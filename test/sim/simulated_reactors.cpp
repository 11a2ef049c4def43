#include "test/sim/simulated_reactors.hpp"

namespace troupe::test {

simulated_reactors::simulated_reactors(event_queue& events, caf::actor_system& system,
                                       std::string server_id, std::string gateway_name)
    : events_(events), drivers_(simulated_reactor_count) {
  drivers_.attach(system);
  auto env = std::make_shared<routing::shard_environment>();
  env->pool = &drivers_;
  env->has_routes = true;
  for (reactor_index r = 0; r < simulated_reactor_count; ++r)
    env->counters.push_back(std::make_shared<observe::reactor_counters>());
  accounts_ = std::make_shared<routing::account_directory>(std::move(env));
  for (size_t account = 0; account < simulated_accounts.size(); ++account)
    for (reactor_index r = 0; r < simulated_reactor_count; ++r)
      shard(r, account).seed(events.below(UINT64_MAX));
  links::link_context context;
  context.home = &drivers_.at(0);
  context.accounts = accounts_;
  context.server_id = std::move(server_id);
  context.gateway_name = std::move(gateway_name);
  context.seed = events.below(UINT64_MAX);
  directory_ = std::make_unique<links::link_directory>(std::move(context));
}

simulated_reactors::~simulated_reactors() {
  directory_.reset();
  accounts_->close();
  do {
    turn(0);
    turn(1);
  } while (drivers_.at(0).has_work() || drivers_.at(1).has_work());
}

void simulated_reactors::on(reactor_index r, const std::function<void()>& what) {
  drivers_.at(r).enter();
  what();
  reactor::leave();
  wake(r);
}

void simulated_reactors::on_input(reactor_index r, const std::function<void()>& what) {
  on(r, [&] {
    drivers_.at(r).drain_inbound();
    what();
  });
}

void simulated_reactors::add_link(links::server_link& link, const links::link_role& role) {
  directory_->add(link, role);
  for (const routing::account_ptr& account : accounts_->all())
    directory_->open(account);
}

void simulated_reactors::turn(reactor_index r) {
  drivers_.at(r).enter();
  drivers_.at(r).drain_inbound();
  drivers_.at(r).publish_now();
  reactor::leave();
}

void simulated_reactors::wake(reactor_index r) {
  if (std::exchange(awake_.at(r), true)) return;
  events_.after(events_.up_to(std::chrono::milliseconds(2)), [this, r] {
    awake_.at(r) = false;
    turn(r);
    for (reactor_index other = 0; other < simulated_reactor_count; ++other)
      if (drivers_.at(other).has_work()) wake(other);
  });
}

} // namespace troupe::test

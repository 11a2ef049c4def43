#include "actors/jetstream/manager/account_switch.hpp"

#include <sys/statvfs.h>

#include <filesystem>
#include <utility>

#include "actors/jetstream/cold/cold_tools.hpp"
#include "actors/jetstream/meta/migration_port.hpp"
#include "actors/reactor/processors.hpp"

namespace troupe::jetstream {
namespace {

std::int64_t three_quarters(std::uint64_t bytes) {
  return static_cast<std::int64_t>(bytes / 4 * 3);
}

std::int64_t default_max_memory() {
  const std::uint64_t all = usable_memory();
  return all > 0 ? three_quarters(all) : -1;
}

/// The log and the spare file have their room in the last quarter.
std::uint64_t bytes_of_log_and_spare(const std::filesystem::path& store) {
  const auto size_of = [](const std::filesystem::path& file) -> std::uint64_t {
    std::error_code gone;
    const std::uintmax_t size = std::filesystem::file_size(file, gone);
    return gone ? 0 : size;
  };
  std::uint64_t bytes = size_of(store / "spare");
  std::error_code failure;
  for (std::filesystem::directory_iterator at(store / "log", failure), end; !failure && at != end;
       at.increment(failure))
    bytes += size_of(at->path());
  return bytes;
}

/// Stored streams count as free space, or the limit would shrink with each start.
std::int64_t default_max_storage(const std::string& path, std::int64_t stored) {
  struct statvfs disk{};
  if (::statvfs(path.c_str(), &disk) != 0) return -1;
  return three_quarters(disk.f_bavail * disk.f_frsize + static_cast<std::uint64_t>(stored)
                        + bytes_of_log_and_spare(path + "/troupe"));
}

} // namespace

void account_switch::apply_policy(continuation then) {
  if (is_stopped_) return then();
  std::vector<std::string> names;
  for (const routing::account_ptr& account : node_->accounts->all())
    names.push_back(account->name());
  for (const auto& [name, entry] : catalog_.accounts)
    if (!node_->accounts->find(name)) names.push_back(name);
  apply_limits();
  if (parts_.migration) parts_.migration->switch_to(node_->policy()->options->js.migrate);
  apply(names, std::move(then));
}

void account_switch::apply(const std::vector<std::string>& names, continuation then) {
  if (is_stopped_) return then();
  const continuation one_done = after_calls(names.size(), [this, then = std::move(then)] {
    if (std::exchange(has_opened_, false)) apply_limits();
    then();
  });
  std::vector<change> ready;
  for (const std::string& name : names) {
    if (switching_.contains(name)) {
      when_steady(name, [this, name, one_done] { apply({name}, one_done); });
      continue;
    }
    change next = change_of(name);
    if (next.switches) switching_.try_emplace(name);
    if (next.switches && next.entry->is_open)
      close(name, [this, next, one_done] { commit({next}, one_done); });
    else ready.push_back(std::move(next));
  }
  if (!ready.empty()) commit(ready, one_done);
}

account_switch::change account_switch::change_of(const std::string& name) const {
  change next;
  next.name = name;
  next.account = node_->accounts->find(name);
  if (next.account) next.share = share_of(*next.account->rules(), *node_->policy()->options);
  next.entry = &catalog_.enter(name);
  next.replaces = next.entry->it && next.entry->it != next.account;
  // A reload that adds accounts takes nothing from the global one.
  if (name == routing::global_account && next.share.empty()) next.share = next.entry->share;
  if (!next.share.empty()) next.counters = next.entry->api;
  next.switches = next.replaces || next.share.empty() == next.entry->is_open;
  return next;
}

void account_switch::close(const std::string& name, continuation then) {
  account_entry& of = catalog_.enter(name);
  {
    const std::lock_guard lock(catalog_.mutex);
    of.is_open = false;
    of.registry = {};
    // A node that stops passes requests on while its streams hand over.
    if (!is_stopped_ || !parts_.tools->cluster) of.share.clear();
  }
  supervisor_.submit_to_all(name, slot_orders::close{},
                            [then = std::move(then)](const slot_result&) { then(); });
}

void account_switch::commit(const std::vector<change>& changes, const continuation& each_done) {
  for (const change& next : changes) {
    {
      const std::lock_guard lock(catalog_.mutex);
      next.entry->it = next.account;
      next.entry->share = next.share;
    }
    supervisor_.update_limits(*next.entry);
    if (next.account) offer_scopes(*next.account, !next.share.empty());
    if (next.share.empty() && !next.entry->streams.empty())
      log::warn("JetStream: {} stored streams of account {} stay closed while the account {}",
                next.entry->streams.size(), next.name,
                next.account ? "has no JetStream" : "is not known");
  }
  const auto task = [changes, migration = parts_.migration](api_gate& gate) {
    for (const change& next : changes) {
      if (next.replaces) gate.forget(next.name);
      if (next.account) gate.serve(next.account, next.counters);
      if (migration) migration->guard(gate, next.name, next.counters ? next.account : nullptr);
    }
  };
  const continuation then = [this, changes, each_done] {
    for (const change& next : changes)
      open(next, each_done);
  };
  if (supervisor_.phase() == node_phase::starting) {
    parts_.front->at_all_gates(node_phase::starting, task);
    return then();
  }
  at_gates_.emplace(++numbers_, then);
  const auto tell = [to = to_manager_, number = numbers_](void*) { to({number}); };
  parts_.front->post_to_all_gates(task, {nullptr, tell});
}

void account_switch::offer_scopes(routing::account& account, bool has_jetstream) const {
  using state = routing::scope_slot::state;
  if (!has_jetstream) return account.scopes().set(state::absent, nullptr);
  auto revoke = [weak = std::weak_ptr(parts_.front), ids = parts_.tools->next_id,
                 name = account.name()](const routing::rights_change& what) {
    if (const auto front = weak.lock())
      front->gate_at(0).post(
          [name, what, as = client_id{(*ids)++}](api_gate& gate) { gate.revoke(name, what, as); });
  };
  const bool migrates = parts_.migration && parts_.migration->is_on();
  account.scopes().set(migrates ? state::migrating : state::served, std::move(revoke));
}

void account_switch::on_gates_updated(const gates_updated& what) {
  if (const auto then = at_gates_.extract(what.number)) then.mapped()();
}

void account_switch::open(const change& next, const continuation& then) {
  if (!next.switches) return then();
  const std::vector<continuation> waiting = std::move(switching_.extract(next.name).mapped());
  next.entry->is_open = !next.share.empty() && !is_stopped_;
  if (next.entry->is_open)
    supervisor_.submit_to_all(next.name, slot_orders::open{}, [this, then](const slot_result&) {
      has_opened_ = true;
      then();
    });
  else then();
  for (const continuation& one : waiting)
    contain_failure([&] { when_steady(next.name, one); });
}

void account_switch::when_steady(const std::string& account, continuation then) {
  const auto at = switching_.find(account);
  if (at == switching_.end()) return then();
  at->second.push_back(std::move(then));
}

void account_switch::stop() {
  is_stopped_ = true;
  // The clients of a node that stops go on using other leaders, and a 403 would end their pulls.
  const bool is_switched_off = !node_->policy()->options->jetstream;
  for (const auto& [name, entry] : catalog_.accounts) {
    if (entry.it && is_switched_off) offer_scopes(*entry.it, false);
    close(name, [] {});
  }
}

void account_switch::follow_volume() {
  const std::int64_t limit = catalog_.usage->disk.limit;
  if (is_stopped_ || limit < 0 || node_->policy()->options->js.max_storage >= 0) return;
  const std::int64_t next =
      default_max_storage(parts_.storage->place.path, catalog_.usage->disk.used);
  // A purge frees space too, and must not move the limit.
  if (next <= limit + limit / 8) return;
  log::info("JetStream: the volume has more room, so max_file_store is now {} bytes", next);
  catalog_.usage->disk.limit = next;
  const std::lock_guard lock(catalog_.mutex);
  catalog_.options.max_storage = next;
}

void account_switch::apply_limits() {
  const auto options = node_->policy()->options;
  config::jetstream_options next = options->js;
  if (next.max_memory < 0) next.max_memory = default_max_memory();
  if (next.max_storage < 0) {
    next.max_storage = default_max_storage(parts_.storage->place.path, catalog_.usage->disk.used);
    // The gauge has to see a shortage that is short-lived too, or it would not tell of its end.
    if (const auto& volume = parts_.storage->disk_space.volume) volume->measure();
  }
  catalog_.usage->memory.limit = next.max_memory;
  catalog_.usage->disk.limit = next.max_storage;
  const std::lock_guard lock(catalog_.mutex);
  catalog_.options = std::move(next);
  catalog_.max_payload = options->max_payload;
  catalog_.cold = parts_.storage->cold;
}

} // namespace troupe::jetstream

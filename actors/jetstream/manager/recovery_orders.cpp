#include "actors/jetstream/manager/recovery_orders.hpp"

#include "protocol/client/go_quote.hpp"

namespace troupe::jetstream {
namespace {

bool has_joined_domain(const manager_parts& parts) {
  return parts.tools->cluster && parts.storage->directory->identity().domain != 0;
}

} // namespace

void recover_stream(const manager_parts& parts, stream_supervisor& supervisor,
                    begin_recovery order) {
  const auto refuse = [&](std::string why) {
    order.reply(error{errc::unavailable, std::move(why)});
  };
  stream_config& config = order.config;
  const auto found = parts.catalog->accounts.find(order.account);
  if (found == parts.catalog->accounts.end() || !found->second.is_open) {
    parts.fetch_account(order.account);
    return refuse("this server has no account " + go_quote(order.account) + " with JetStream");
  }
  account_entry& of = found->second;
  if (!has_joined_domain(parts)) config.num_replicas = 1;
  const jetstream_limits* limits = limits_for(of.share, config.num_replicas);
  if (limits == nullptr) return refuse(make_api_error(api_errc::no_limits).description);
  stream_registry::rules by = parts.catalog->rules_for(of, *limits);
  if (has_joined_domain(parts)) by.in_cluster = stream_registry::rules::others{};
  const std::string name = config.name;
  if (const auto why = of.registry.check_restore(name, config, by)) return refuse(why->description);
  if (of.find(name) != nullptr) return refuse("a stream has this name");
  const auto then = [&parts, &of, order](const slot_result& done) {
    if (!done.how) return order.reply(done.how.error());
    order.reply(place_of(*parts.storage, of.streams.at(order.config.name).meta, order.config));
  };
  supervisor.create(of, config, true, order.created, then, order.id);
}

void recover_stream(const manager_parts& parts, stream_supervisor& supervisor,
                    const end_recovery& order) {
  const slot_orders::end_restore end{.id = order.id,
                                     .is_complete = order.is_complete,
                                     .awaits_catalog = has_joined_domain(parts),
                                     .has_cold = true,
                                     .is_recovery = true};
  supervisor.submit(order.account, order.name, end,
                    [&parts, reply = order.reply](const slot_result& done) {
                      if (done.how && parts.on_unlisted) parts.on_unlisted();
                      reply(done.how);
                    });
}

} // namespace troupe::jetstream

#include "actors/jetstream/report/stream_tally.hpp"

#include <utility>

#include "actors/jetstream/consumer/consumer_set.hpp"
#include "actors/jetstream/report/cluster_board.hpp"

namespace troupe::jetstream {

stream_tally::stream_tally(stream_setup& setup) : setup_(setup) {
  if (!setup.tools->cluster) return;
  setup.facts.alternates = [&setup](std::string_view nearest) {
    return setup.tools->cluster->board->with_directory([&](const stream_directory& all) {
      return all.alternates(setup.account->name(), setup.config.name, setup.facts.domain, nearest);
    });
  };
}

void stream_tally::update(const consumer_set* consumers) {
  if (setup_.place.id == 0) return;
  stream_figures now = posted_;
  now.is_served = false;
  if (consumers != nullptr) {
    const storage::stream_store& store = consumers->stream().store();
    const auto totals = store.totals();
    now = {setup_.place.id,          true, totals.messages, totals.bytes, consumers->public_count(),
           store.cold_totals().bytes};
  }
  if (std::exchange(posted_, now) == now) return;
  if (!slot_) slot_ = std::make_shared<figure_slot>();
  setup_.tools->cluster->board->post(slot_, now);
}

} // namespace troupe::jetstream

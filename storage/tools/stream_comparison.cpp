#include "storage/tools/stream_comparison.hpp"

#include <algorithm>
#include <map>
#include <string_view>
#include <utility>

#include "protocol/client/go_quote.hpp"
#include "protocol/jetstream/api_time.hpp"

namespace troupe::storage {
namespace {

/// A consumer that has delivered nothing applies the other policies itself, at each start.
result<stream_seq> start_by_policy(const consumer_config& config, const stream_store& store) {
  const stream_seq last = store.totals().last;
  if (config.deliver == deliver_policy::new_messages) return last + 1;
  stream_seq start{1};
  if (config.deliver == deliver_policy::last) {
    if (config.filters().empty()) start = std::max(start, last);
    for (const std::string& filter : config.filters())
      start = std::max(start, store.last(filter).value_or(start));
  }
  if (config.deliver != deliver_policy::by_start_time) return start;
  const search_result first = store.first_at(config.opt_start_time.value_or(api_time{}).unix_ns());
  if (first.what == search_result::outcome::found) return first.sequence;
  if (first.what == search_result::outcome::none) return last + 1;
  return error{errc::io_failed,
               "message " + std::to_string(value(first.sequence)) + " cannot be read"};
}

/// The messages that a consumer is still owed.
struct consumer_debt {
  stream_seq delivered{};
  std::vector<stream_seq> pending;

  /// The log forgets deliveries behind the stream's end, and replicas differ in their times.
  consumer_debt(const consumer_state& state, const stream_store& store)
      : delivered(std::min(std::max(state.delivered.stream, state.ack_floor.stream),
                           store.totals().last)) {
    for (const pending_message& message : state.pending)
      if (store.contains(message.stream)) pending.push_back(message.stream);
  }
  bool operator==(const consumer_debt&) const = default;
  std::string text() const {
    return "at sequence " + std::to_string(value(delivered)) + " with "
           + std::to_string(pending.size()) + " pending acks";
  }
};

std::string both_sides(const std::string& ours, const std::string& theirs) {
  return ours + " in the store, and " + theirs + " in nats-server";
}

/// Servers add to the metadata.
template <class Config>
bool is_same_config(const result<Config>& ours, Config theirs) {
  if (!ours) return false;
  theirs.metadata = ours->metadata;
  return to_json(*ours) == to_json(theirs);
}

result<std::string> message_difference(const message_digest& theirs, const stream_store& store) {
  message_digest ours;
  const auto damage = visit_messages(store, [&](const message_view& message) {
    if (message.sequence <= theirs.last) ours.add(message);
  });
  if (!damage.empty()) return damage.front();
  const store_state all = store.totals();
  if (all.last >= theirs.last && ours.hash.text() == theirs.hash.text()) return std::string{};
  const auto extent = [](uint64_t messages, stream_seq last) {
    return std::to_string(messages) + " up to sequence " + std::to_string(value(last));
  };
  return "the messages differ: "
         + both_sides(extent(all.messages, all.last), extent(theirs.messages, theirs.last));
}

result<void> compare_consumers(const go_stream_setup& theirs, const inspected_stream& ours,
                               stream_comparison& out) {
  std::map<std::string_view, const stored_consumer*> unmatched;
  for (const stored_consumer& consumer : ours.consumers)
    unmatched[consumer.name] = &consumer;
  for (const go_consumer& consumer : theirs.consumers) {
    auto wanted = imported_consumer(consumer, *ours.store);
    if (!wanted) return wanted.error();
    const auto found = unmatched.extract(consumer.name);
    if (!found) {
      out.missing_consumers.push_back(std::move(*wanted));
      continue;
    }
    const std::string label = "consumer " + go_quote(consumer.name);
    const consumer_debt here{found.mapped()->state, *ours.store}, there{wanted->state, *ours.store};
    if (!is_same_config(read_consumer_config(found.mapped()->config), consumer.config))
      out.consumer_differences.push_back(label + " has another configuration in the store");
    else if (here != there)
      out.consumer_differences.push_back(label + " is " + both_sides(here.text(), there.text()));
  }
  out.has_more = out.has_more || !unmatched.empty();
  return {};
}

} // namespace

void message_digest::add(const message_view& message) {
  hash.add(value(message.sequence)).add(static_cast<uint64_t>(message.time));
  hash.add(message.subject).add(message.headers).add(message.body);
  ++messages;
}

std::string setup_hash(const go_stream_setup& setup) {
  content_hash hash;
  hash.add(to_json(setup.config)).add(setup.mark.last_sum);
  for (const go_consumer& consumer : setup.consumers) {
    hash.add(consumer.name).add(to_json(consumer.config));
    hash.add(value(consumer.state.delivered.stream)).add(consumer.state.pending.size());
    for (const pending_message& message : consumer.state.pending)
      hash.add(value(message.stream));
  }
  return hash.text();
}

result<stored_consumer> imported_consumer(const go_consumer& consumer, const stream_store& store) {
  stored_consumer out{
      {}, consumer.name, to_json(consumer.config), consumer.created, consumer.state};
  std::erase_if(out.state.pending,
                [&](const pending_message& m) { return m.time == 0 && !store.contains(m.stream); });
  if (consumer.has_state) return out;
  const auto start = start_by_policy(consumer.config, store);
  if (!start) return start.error();
  out.state.delivered.stream = out.state.ack_floor.stream = *start - 1;
  return out;
}

result<stream_comparison> compare_streams(const go_stream_setup& theirs,
                                          const message_digest& their_messages,
                                          const inspected_stream& ours) {
  stream_comparison out;
  // In earlier releases of nats-server each replica has its own time of creation.
  if (theirs.replicas <= 1 && ours.meta.created != theirs.mark.created) {
    out.difference = "another stream has its name: it was created "
                     + both_sides(to_text(api_time::at(ours.meta.created)),
                                  to_text(api_time::at(theirs.mark.created)));
    return out;
  }
  auto difference = message_difference(their_messages, *ours.store);
  if (!difference) return difference.error();
  out.difference = std::move(*difference);
  if (out.difference.empty()
      && !is_same_config(read_stream_config(ours.meta.config), theirs.config))
    out.difference = "it has another configuration in the store";
  if (!out.difference.empty()) return out;
  out.has_more = ours.store->totals().last > their_messages.last;
  out.lacks_source_positions = !theirs.sources.positions.empty() && !ours.has_source_checkpoint;
  if (auto done = compare_consumers(theirs, ours, out); !done) return done.error();
  return out;
}

} // namespace troupe::storage

#include "actors/jetstream/requests/moves_call.hpp"

#include <chrono>
#include <utility>

#include "actors/jetstream/requests/stream_requests.hpp"
#include "actors/jetstream/stream/stream_spawn.hpp"
#include "actors/jetstream/stream/wall_time.hpp"

namespace troupe::jetstream {
namespace {

/// Ends the hold of a command that has died. The backup relies on the marks, not on the hold.
constexpr std::chrono::seconds longest_letter_hold{30};
constexpr std::uint64_t mapping_weights = 100;

} // namespace

std::string serve_moves(std::string_view order, const stream_setup& setup, consumer_set& consumers,
                        const stream_port& port, std::int64_t now, std::int64_t steady) {
  move_tracker& moves = consumers.moves();
  if (order == hold_moves) moves.held_until = later_by(steady, longest_letter_hold);
  if (order == release_moves) moves.held_until = steady;
  move_report out;
  for (const auto& [name, consumer] : consumers.all())
    out.add(consumer.config());
  const name_cover unmapped = std::exchange(out.letter_subjects, moves.used_subjects);
  if (unmapped.has_all()) out.letter_subjects = unmapped;
  for (const std::string& subject : unmapped.names())
    for (std::uint64_t chance = 0; chance < mapping_weights && !out.letter_subjects.has_all();
         ++chance) {
      const auto mapped = port.map(subject, chance);
      out.letter_subjects.add(mapped.value_or(subject));
      if (!mapped) break;
    }
  if (moves.epoch.empty()) moves.epoch = nuid().next() + '.';
  out.letter_mark = moves.epoch + std::to_string(moves.confirmed_letters);
  out.redrive_mark = moves.epoch + std::to_string(moves.redrive_removals);
  out.last_redriven = value(moves.last_redriven);
  return with_move_report(
      stream_info_response(make_stream_info(consumers.stream(), setup.facts, now)), out);
}

} // namespace troupe::jetstream

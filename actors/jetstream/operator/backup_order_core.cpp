#include "actors/jetstream/operator/backup_order_core.hpp"

#include <utility>

#include "protocol/client/go_quote.hpp"

namespace troupe::jetstream {
namespace {

/// Within one survey, a message may move after the look at its destination and before that at its
/// origin.
bool may_have_slipped(std::uint64_t origin_saved, std::uint64_t left, std::uint64_t complete) {
  return origin_saved > complete && left >= complete;
}

} // namespace

void backup_order_core::on_saved(const account_stream& id, saved_end end) {
  progress& its = progress_[id];
  its.saved = end;
  ++its.saves;
  its.saved_at = its.complete_at = its.redrives_complete_at = ++now_;
}

bool backup_order_core::is_dropped(const account_stream& id) const {
  const auto its = progress_.find(id);
  return its != progress_.end() && its->second.is_dropped;
}

bool backup_order_core::needs_hold(const account_stream& id) const {
  const auto its = progress_.find(id);
  return its != progress_.end() && its->second.saves > 1;
}

void backup_order_core::on_survey(stream_survey&& found) {
  ++now_;
  for (auto& [id, one] : found) {
    compare(progress_[id], streams_[id], one);
    streams_[id] = std::move(one);
  }
  for (auto& [id, its] : progress_) {
    its.is_seen = found.contains(id);
    if (!its.is_seen) its.letter_left_at = its.redrive_left_at = now_;
  }
  paths_.merge(find_move_paths(streams_));
}

void backup_order_core::compare(progress& its, const surveyed_stream& before,
                                const surveyed_stream& now) const {
  const move_report& moves = now.moves;
  if (moves.letter_mark.empty() || moves.letter_mark != before.moves.letter_mark)
    its.letter_left_at = now_;
  const bool has_removed =
      now.created != before.created || now.last - now.messages != before.last - before.messages;
  if (has_removed
      && (moves.redrive_mark.empty() || moves.redrive_mark != before.moves.redrive_mark))
    its.redrive_left_at = now_;
  if (now.created != its.saved.created) return;
  if (now.last == its.saved.last) its.complete_at = its.redrives_complete_at = now_;
  if (!moves.redrive_mark.empty() && moves.last_redriven <= its.saved.last)
    its.redrives_complete_at = now_;
}

bool backup_order_core::has_known_end(const account_stream& id) const {
  const progress& its = progress_.at(id);
  return its.is_seen && streams_.at(id).created == its.saved.created;
}

bool backup_order_core::may_be_overtaken(const move_path& path) const {
  return (path.how == move_path::kind::drain || path.how == move_path::kind::copy)
         && progress_.at(path.to).saved_at > progress_.at(path.from).complete_at;
}

void backup_order_core::check_path(const move_path& path, arrears& out) const {
  const progress& from = progress_.at(path.from);
  if (from.saves > 0 && may_be_overtaken(path) && !has_known_end(path.from))
    out.emplace(path.from, path.to);
  if (path.how == move_path::kind::copy) return;
  const bool has_letters = path.how == move_path::kind::letters;
  if (may_have_slipped(from.saved_at, has_letters ? from.letter_left_at : now_,
                       progress_.at(path.to).complete_at))
    out.emplace(path.to, path.from);
  if (has_letters) check_redrive(path.to, path.from, out);
}

void backup_order_core::check_redrive(const account_stream& from, const account_stream& to,
                                      arrears& out) const {
  const progress& letters = progress_.at(from);
  if (may_have_slipped(letters.saved_at, letters.redrive_left_at,
                       progress_.at(to).redrives_complete_at))
    out.emplace(to, from);
}

backup_order_core::arrears backup_order_core::find_arrears() const {
  arrears out;
  for (const move_path& path : paths_)
    check_path(path, out);
  // A redrive needs no path: the letters' consumer may be gone, or they have moved on.
  for (const auto& [id, one] : streams_) {
    const progress& its = progress_.at(id);
    if (its.saves == 0 || !its.is_seen || one.moves.redrive_mark.empty()
        || its.redrives_complete_at == now_)
      continue;
    for (auto other = streams_.lower_bound({id.account, {}});
         other != streams_.end() && other->first.account == id.account && !out.contains(id);
         ++other)
      check_redrive(other->first, id, out);
  }
  return out;
}

std::vector<backup_order_core::step> backup_order_core::next_round() const {
  const arrears behind = find_arrears();
  std::vector<step> steps;
  for (const account_stream& id : saving_order(streams_, paths_)) {
    const progress& its = progress_.at(id);
    const auto origin = behind.find(id);
    if (its.is_dropped || (origin == behind.end() && (!its.is_chosen || its.saves > 0))) continue;
    steps.push_back({id, {}});
    if (its.saves >= most_saves)
      steps.back().failure =
          "it was saved " + std::to_string(most_saves)
          + " times, and may still lack messages that have moved there from stream "
          + go_quote(origin->second.name) + " of account " + go_quote(origin->second.account)
          + ": they move in a cycle. Pause a consumer or the publishers of that cycle during the "
            "backup";
  }
  return steps;
}

std::map<account_stream, std::uint64_t> backup_order_core::used_sequences() const {
  std::map<account_stream, std::uint64_t> out;
  for (const move_path& path : paths_)
    if (may_be_overtaken(path) && has_known_end(path.from))
      out[path.from] = streams_.at(path.from).last;
  return out;
}

} // namespace troupe::jetstream

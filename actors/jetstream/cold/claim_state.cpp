#include "actors/jetstream/cold/claim_state.hpp"

#include <algorithm>

namespace troupe::jetstream {
namespace {

constexpr std::size_t max_claim_name_bytes = 64, max_sealed_secret_bytes = 1024;

void add_claim_name(std::vector<std::string>& names, const std::string& name) {
  if (name.size() > max_claim_name_bytes) return;
  if (names.size() >= claim_state::max_names) names.erase(names.begin());
  names.push_back(name);
}

void move_prefix(claim_state& state, const left_prefix& edit) {
  auto at = std::ranges::lower_bound(state.left, edit.stream_id, {}, &left_prefix::stream_id);
  const bool is_known = at != state.left.end() && at->stream_id == edit.stream_id;
  if (edit.stage == prefix_stage::left) {
    if (is_known) at->claim = state.owner.counted;
    else if (state.left.size() < claim_state::max_left)
      state.left.insert(at, {edit.stream_id, edit.stage, state.owner.counted});
  } else if (is_known && edit.stage == prefix_stage::deleting) {
    at->stage = edit.stage;
  } else if (is_known) {
    state.left.erase(at);
  }
}

} // namespace

bool claim_state::knows(const std::string& name) const {
  return std::ranges::contains(written, name) || std::ranges::contains(announced, name);
}

const left_prefix* claim_state::find_left(std::uint64_t stream_id) const {
  const auto at = std::ranges::lower_bound(left, stream_id, {}, &left_prefix::stream_id);
  return at != left.end() && at->stream_id == stream_id ? &*at : nullptr;
}

result<void> claim_state::check(const claim_edit& edit) const {
  const error outdated{errc::unavailable, "the cluster's claims have changed meanwhile"};
  const auto* const named = std::get_if<claim_named>(&edit);
  const auto* const joined = std::get_if<claim_state>(&edit);
  if ((named != nullptr || joined != nullptr)
      && (named != nullptr ? named->owner : joined->owner).sealed_secret.size()
             > max_sealed_secret_bytes)
    return error{errc::malformed, "the secret of a claim is malformed"};
  if (named != nullptr && named->after != (announced.empty() ? "" : announced.back()))
    return outdated;
  if (const auto* done = std::get_if<claim_written>(&edit);
      done != nullptr && std::ranges::contains(written, done->name))
    return outdated;
  const auto* const prefix = std::get_if<left_prefix>(&edit);
  if (prefix == nullptr || prefix->stage == prefix_stage::left) return {};
  const left_prefix* const known = find_left(prefix->stream_id);
  if (prefix->stage != prefix_stage::kept)
    return known != nullptr && known->claim == prefix->claim ? result<void>{} : outdated;
  if (known == nullptr || known->stage == prefix_stage::left) return {};
  return error{errc::unavailable, "the deletion of its objects has begun"};
}

void claim_state::apply(const claim_edit& edit) {
  if (!check(edit)) return;
  // The count never falls. If it leaps with another owner, the waits begin anew.
  const auto set_owner = [this](const claim_owner& next) {
    const bool is_same = next.id == owner.id;
    owner = {next.id, next.sealed_secret, std::max(owner.counted, is_same ? 0 : next.counted)};
    if (!is_same)
      for (left_prefix& one : left)
        one.claim = owner.counted;
  };
  if (const auto* named = std::get_if<claim_named>(&edit)) {
    set_owner(named->owner);
    add_claim_name(announced, named->name);
  } else if (const auto* done = std::get_if<claim_written>(&edit)) {
    add_claim_name(written, done->name);
    if (done->is_counted) ++owner.counted;
  } else if (const auto* prefix = std::get_if<left_prefix>(&edit)) {
    move_prefix(*this, *prefix);
  } else {
    const claim_state& joined = std::get<claim_state>(edit);
    if (written.empty() && joined.owner.id != 0) {
      set_owner(joined.owner);
      for (const std::string& name : joined.announced)
        add_claim_name(announced, name);
      for (const std::string& name : joined.written)
        add_claim_name(written, name);
    }
    for (const left_prefix& one : joined.left)
      move_prefix(*this, {one.stream_id});
  }
}

} // namespace troupe::jetstream

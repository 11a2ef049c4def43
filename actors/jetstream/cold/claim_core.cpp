#include "actors/jetstream/cold/claim_core.hpp"

#include <algorithm>
#include <format>

namespace troupe::jetstream {
namespace {

constexpr std::int64_t looks_in_hour = 60, pauses_in_hour = 1800, claim_tries_in_hour = 120;
constexpr std::chrono::milliseconds min_claim_pause{50};
constexpr unsigned max_pause_factor = 4;

} // namespace

claim_verdict judge_claims(const claim_state& state, const claim_listing& found,
                           const storage::store_keys& keys) {
  using enum claim_standing;
  if (const auto secret = open_secret(state.owner, keys); !secret)
    return {missing, secret.error().context};
  if (found.names.empty() && state.written.empty()) return {};
  if (found.names.empty())
    return {missing, "the cold store has no claim. Check cold_storage.url, and that the share is "
                     "mounted; if the objects are there, run `troupe cold claim`"};
  const auto is_known = [&](const std::string& name) { return state.knows(name); };
  if (std::ranges::none_of(found.names, is_known)
      && !std::ranges::contains(found.strangers, state.owner.id, &claim_owner::id))
    return {missing, "the cold store has only the claims of another cluster. Check "
                     "cold_storage.url; if that cluster is gone for good, run `troupe cold claim`"};
  if (std::ranges::all_of(found.names, is_known)) return {sole};
  return {shared, "the cold store has a claim that this cluster has not written, as from a copy of "
                  "a store_dir. Stop the other servers for good or make them read_only, then run "
                  "`troupe cold claim`"};
}

void claim_core::set_term(std::uint64_t term, nanos now) {
  if (term == 0) write_failure_.clear();
  if (std::exchange(term_, term) == term) return;
  claim_at_ = now;
  counts_at_ = now + rules_.hour;
  if (!is_taking_over_ && !steps_.empty()) steps_.resize(is_busy_ ? 1 : 0);
  look_again();
}

void claim_core::take_over(bool has_objects) {
  wanted_take_over_ = has_objects;
  look_again();
}

claim_core::nanos claim_core::pause() const {
  return std::max<nanos>(rules_.hour / pauses_in_hour, min_claim_pause)
         * std::clamp(setbacks_, 1U, max_pause_factor);
}

claim_core::nanos claim_core::long_pause() const {
  return std::max<nanos>(rules_.hour / claim_tries_in_hour, min_claim_pause);
}

std::optional<claim_core::step> claim_core::next(nanos now) {
  if (now < due_at()) return std::nullopt;
  if (steps_.empty()) {
    steps_.emplace_back(list{});
    is_taking_over_ = wanted_take_over_.has_value();
    look_at_ = nanos::max(); // a change during the listing brings another one
  }
  is_busy_ = true;
  return steps_.front();
}

void claim_core::on_listed(const claim_state& state, const claim_listing& found, nanos now,
                           std::uint64_t random) {
  using enum claim_standing;
  is_busy_ = false;
  steps_.clear();
  const claim_verdict seen = judge_claims(state, found, rules_.keys);
  if (seen.standing == std::exchange(last_found_, seen.standing) || seen.standing == sole)
    verdict_ = seen;
  const bool is_settled = seen.is_found() && verdict_ == seen;
  setbacks_ = is_settled ? 0 : setbacks_ + 1;
  look_at_ = std::min(look_at_,
                      now + std::max(pause(), is_settled ? rules_.hour / looks_in_hour : nanos{}));
  if (is_taking_over_) {
    if (auto ok = plan_take_over(state, found, random); !ok) on_done(ok, now);
    return;
  }
  if (term_ == 0 || rules_.is_read_only || seen.standing == missing) return;
  if (now < claim_at_) {
    look_at_ = std::min(look_at_, claim_at_);
    if (seen.standing == sole && now >= delete_at_) plan_deletion(state, random);
    return;
  }
  claim_at_ = now + (state.written.empty() ? pause() : long_pause());
  static_cast<void>(plan_claim(state, state.owner,
                               seen.standing == sole ? found.names : std::vector<std::string>{},
                               now >= counts_at_, random)); // the verdict has opened the secret
}

result<void> claim_core::plan_claim(const claim_state& state, claim_owner owner,
                                    std::vector<std::string> earlier, bool is_counted,
                                    std::uint64_t random) {
  if (owner.id == 0) owner.id = random | 1;
  const auto sealed = reseal(std::move(owner), rules_.keys);
  if (!sealed) return sealed.error();
  const std::string name = std::format("{:016x}", random);
  steps_.emplace_back(
      claim_named{name, state.announced.empty() ? "" : state.announced.back(), *sealed});
  steps_.emplace_back(write{name, *sealed});
  steps_.emplace_back(claim_written{name, is_counted});
  if (!earlier.empty()) steps_.emplace_back(remove{std::move(earlier)});
  return {};
}

result<void> claim_core::plan_take_over(const claim_state& state, const claim_listing& found,
                                        std::uint64_t random) {
  if (rules_.is_read_only) return error{errc::unavailable, "cold_storage is read_only"};
  const bool has_objects = *wanted_take_over_;
  claim_owner owner = state.owner;
  // The claims may be the last place of a secret, without which no object can be recovered.
  for (const claim_owner& other : found.strangers) {
    const auto own = open_secret(owner, rules_.keys), theirs = open_secret(other, rules_.keys);
    if (!theirs && !(own && other.id == owner.id)) return theirs.error(); // else an earlier key
    if (!theirs) continue;
    const bool is_free = owner.sealed_secret.empty() || (owner == state.owner && !has_objects);
    if (is_free && (!theirs->empty() || owner.id == 0)) owner = other;
    else if (!theirs->empty() && (!own || *own != *theirs))
      return error{errc::unavailable, "the claims there have the secret of another cluster's "
                                      "objects. Give this cluster another cold_storage.url"};
  }
  if (owner.id == 0 && !found.names.empty())
    return error{errc::unavailable, "no claim there can be read, and it may have the secret of the "
                                    "objects. Restore it, or delete it by hand"};
  return plan_claim(state, std::move(owner), found.names, false, random);
}

void claim_core::plan_deletion(const claim_state& state, std::uint64_t random) {
  std::vector<left_prefix> due;
  for (const left_prefix& one : state.left)
    if (state.owner.counted >= due_count(one.claim, rules_.claims_to_wait)) due.push_back(one);
  if (due.empty()) return;
  const left_prefix& one = due[random % due.size()]; // one that keeps failing blocks no other
  if (one.stage == prefix_stage::left)
    steps_.emplace_back(left_prefix{one.stream_id, prefix_stage::deleting, one.claim});
  steps_.emplace_back(remove_prefix{one.stream_id});
  steps_.emplace_back(left_prefix{one.stream_id, prefix_stage::deleted, one.claim});
}

void claim_core::on_done(const result<void>& how, nanos now) {
  is_busy_ = false;
  if (!steps_.empty() && std::holds_alternative<write>(steps_.front()))
    write_failure_ = how ? "" : how.error().context;
  const auto* const edit = steps_.empty() ? nullptr : std::get_if<claim_edit>(&steps_.front());
  if (const auto* done = edit != nullptr ? std::get_if<claim_written>(edit) : nullptr) {
    // Also after a failure, since the edit may have been committed.
    if (done->is_counted) counts_at_ = now + rules_.hour;
    if (how && !is_taking_over_) claim_at_ = std::max(now + rules_.hour, counts_at_);
  }
  if (how) {
    steps_.pop_front();
    if (!steps_.empty()) return;
    look_again();
  } else {
    steps_.clear();
    ++setbacks_;
    look_at_ = now + pause();
    delete_at_ = now + long_pause();
  }
  if (!std::exchange(is_taking_over_, false)) return;
  wanted_take_over_.reset();
  outcome_ = how;
}

cold_claims::report claim_core::report(cold_claims::report last, const claim_domain& domain,
                                       const claim_state_ptr& state) const {
  using enum claim_standing;
  cold_claims::report out = std::move(last);
  if (std::exchange(out.state, state) != state && state) {
    const auto secret = open_secret(state->owner, rules_.keys);
    out.now.key = secret && !secret->empty()
                      ? std::make_shared<storage::data_key>(*secret, storage::cipher_kind::chacha)
                      : nullptr;
    out.now.counted = state->owner.counted;
  }
  // A node with a key writes nothing in plain, and one without it nothing beside sealed objects.
  const bool has_right_key = state && (out.now.key != nullptr) == !rules_.keys.key.empty()
                             && (out.now.key || state->owner.sealed_secret.empty());
  const bool is_current = domain.is_single || domain.is_current;
  out.now.to_wait = rules_.claims_to_wait;
  out.now.may_write = verdict_.is_found() && has_right_key && !rules_.is_read_only;
  out.now.may_order = out.now.may_write && is_current;
  out.missing_claim = verdict_.standing == missing ? verdict_.reason : "";
  // A node that is cut off from its cluster cannot tell a foreign claim from a new one.
  const bool can_tell = is_current || !out.foreign_claim.empty();
  out.foreign_claim = verdict_.standing == shared && can_tell ? verdict_.reason : "";
  if (out.foreign_claim.empty() && !write_failure_.empty())
    out.foreign_claim = "it cannot write its claim: " + write_failure_;
  return out;
}

} // namespace troupe::jetstream

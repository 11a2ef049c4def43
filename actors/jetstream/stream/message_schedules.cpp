#include "actors/jetstream/stream/message_schedules.hpp"

#include <algorithm>

#include "actors/auth/time_zones.hpp"
#include "protocol/headers.hpp"
#include "protocol/subject/subject.hpp"

namespace troupe::jetstream {

namespace {

struct occurrence {
  enum class state : uint8_t { found, no_schedule, bad_pattern, bad_zone };
  state what = state::no_schedule;
  std::int64_t time = 0;
  bool repeats = false;
};

occurrence next_occurrence(const schedule_headers& said, std::int64_t created, std::int64_t after) {
  using state = occurrence::state;
  const utc_offset zone = said.time_zone ? find_time_zone(*said.time_zone) : utc_offset{};
  if (said.time_zone && !zone) return {state::bad_zone};
  if (said.schedule.value_or("").empty()) return {};
  const auto pattern = schedule_pattern::parse(*said.schedule);
  if (!pattern || (said.time_zone && !pattern->takes_zone())) return {state::bad_pattern};
  const auto time = pattern->next(created, after, zone);
  if (!time) return {state::bad_pattern};
  return {state::found, *time, pattern->repeats()};
}

std::optional<api_errc> check_schedule_options(const stream_config& config,
                                               const incoming_message& m) {
  const schedule_headers& said = m.said.schedule;
  const std::string_view ttl = said.ttl.value_or(""), rollup = said.rollup.value_or("");
  const std::string_view target = said.target.value_or(""), source = said.source.value_or("");
  const auto is_other_subject = [&](std::string_view subject) {
    return subject != m.subject && is_valid_publish_subject(subject)
           && std::ranges::any_of(config.subjects, [&](const std::string& filter) {
                return matches_filter(subject, filter);
              });
  };
  if (parse_message_ttl(ttl).what == message_ttl::kind::invalid)
    return api_errc::message_schedules_ttl_invalid;
  if (!rollup.empty() && rollup != "sub") return api_errc::message_schedules_rollup_invalid;
  if (!ttl.empty() && !config.allow_msg_ttl) return api_errc::message_ttl_disabled;
  if (!is_other_subject(target)) return api_errc::message_schedules_target_invalid;
  if (!source.empty() && (source == target || !is_other_subject(source)))
    return api_errc::message_schedules_source_invalid;
  if (m.said.rollup != rollup_kind::none && m.said.rollup != rollup_kind::subject)
    return api_errc::message_schedules_rollup_invalid;
  return std::nullopt;
}

/// `model`: the headers of the message that supplies the body.
std::string generated_headers(std::string_view model, std::string_view scheduler,
                              const schedule_headers& said, const occurrence& next) {
  std::string block = remove_headers_with_prefix(model, "Nats-Schedule");
  for (const std::string_view key : {"Nats-Msg-Id", "Nats-TTL", "Nats-Rollup"})
    block = remove_header(block, key);
  block = add_header(block, "Nats-Scheduler", scheduler);
  block = add_header(block, "Nats-Schedule-Next",
                     next.repeats ? to_text(api_time::at(next.time)) : std::string(schedule_ends));
  if (!said.ttl.value_or("").empty()) block = add_header(block, "Nats-TTL", *said.ttl);
  if (!said.rollup.value_or("").empty()) block = add_header(block, "Nats-Rollup", *said.rollup);
  return block;
}

} // namespace

objection check_schedule(const stream_config& config, incoming_message& m, std::int64_t now) {
  const schedule_headers& said = m.said.schedule;
  if (said.schedule.value_or("").empty() && !said.time_zone) return {};
  if (!config.allow_msg_schedules)
    return publish_result::refusal(api_errc::message_schedules_disabled);
  switch (next_occurrence(said, now, now).what) {
  case occurrence::state::no_schedule:
    return {};
  case occurrence::state::bad_zone:
    return publish_result::refusal(api_errc::message_schedules_time_zone_invalid);
  case occurrence::state::bad_pattern:
    return publish_result::refusal(api_errc::message_schedules_pattern_invalid);
  case occurrence::state::found:
    break;
  }
  if (const auto code = check_schedule_options(config, m)) return publish_result::refusal(*code);
  if (m.said.rollup == rollup_kind::none)
    m.set_headers(set_header(m.headers, "Nats-Rollup", "sub"));
  return {};
}

void message_schedules::note(const storage::message_view& m, const schedule_headers& said,
                             std::int64_t after) {
  const occurrence first = next_occurrence(said, m.time, after);
  if (first.what == occurrence::state::found) start(m.subject, {first.time, m.sequence});
  else stop(m.subject);
}

void message_schedules::start(std::string_view subject, slot when) {
  stop(subject);
  by_time_.emplace(when, by_subject_.emplace(subject, when).first->first);
}

void message_schedules::stop(std::string_view subject) {
  const auto at = by_subject_.find(subject);
  if (at == by_subject_.end()) return;
  by_time_.erase(at->second);
  by_subject_.erase(at);
}

void message_schedules::sweep(const storage::stream_store& store) {
  if (by_subject_.size() <= 2 * store.totals().subjects + items_per_step) return;
  std::erase_if(by_time_, [&](const auto& one) { return !store.contains(one.first.second); });
  std::erase_if(by_subject_, [&](const auto& one) { return !store.contains(one.second.second); });
}

std::optional<stream_seq> message_schedules::fire(const storage::stream_store& store,
                                                  std::int64_t now, const publisher& publish) {
  constexpr std::size_t cost_of_one = 8;
  for (step_budget budget; budget && next_due() <= now; budget.spend(cost_of_one)) {
    const stream_seq seq = by_time_.begin()->first.second;
    const std::string subject{by_time_.begin()->second};
    auto model = store.read(seq);
    if (would_wait(model)) return seq;
    if (!model) {
      stop(subject);
      continue;
    }
    const std::string own_headers{model->headers};
    const schedule_headers said = read_publish_headers(own_headers).schedule;
    const occurrence next = next_occurrence(said, model->time, now);
    if (const auto source = said.source ? store.subject(*said.source).value() : std::nullopt) {
      model = store.read(source->last);
      if (would_wait(model)) return source->last;
    }
    budget.spend(model);
    if (next.repeats) start(subject, {next.time, seq});
    else stop(subject);
    if (!model || !is_valid_publish_subject(said.target.value_or(""))) continue;
    const std::string headers = generated_headers(model->headers, subject, said, next);
    const std::string body{model->body};
    incoming_message generated{message_origin::schedule, *said.target, headers, body};
    if (!publish(generated) && !next.repeats) start(subject, {now + second_ns, seq});
  }
  return std::nullopt;
}

} // namespace troupe::jetstream

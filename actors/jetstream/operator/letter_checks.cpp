#include "actors/jetstream/operator/letter_checks.hpp"

#include "protocol/client/go_quote.hpp"
#include "protocol/headers.hpp"
#include "protocol/jetstream/asset_options.hpp"
#include "protocol/jetstream/dead_letter.hpp"
#include "protocol/jetstream/stream_rules.hpp"
#include "protocol/subject/subject.hpp"
#include "storage/ids/stored_id.hpp"

namespace troupe::jetstream {
namespace {

constexpr std::size_t most_known_origins = 1024;

letter_id id_of_letter(const std::string& stream, const letter_place& at) {
  const storage::id_hash hash = storage::hash_of_id(
      stream + '.' + std::to_string(value(at.sequence)) + '.' + std::to_string(at.time));
  std::uint64_t id = 0;
  for (std::size_t n = 0; n < sizeof id; ++n)
    id = id << 8 | static_cast<std::uint8_t>(hash[n]);
  return letter_id{id};
}

error no_dead_letter() { return {errc::malformed, "it is no dead letter"}; }

} // namespace

template <class T, class F>
const result<T>& letter_checks::look_up(std::map<std::string, result<T>>& known,
                                        const std::string& key, F ask) {
  if (const auto at = known.find(key); at != known.end()) return at->second;
  if (known.size() >= most_known_origins) known.clear();
  return known.emplace(key, repeat_within(timeout_, port_, ask)).first->second;
}

result<void> letter_checks::check_origin(const std::string& stream, std::string_view subject) {
  if (!is_asset_name(stream) || !is_valid_subject(stream) || stream == wishes_.stream)
    return no_dead_letter();
  if (wishes_.objection_to) {
    if (!is_valid_literal_subject(subject)) return no_dead_letter();
    if (std::string why = wishes_.objection_to(subject); !why.empty())
      return error{errc::unauthorized, std::move(why)};
  }
  const auto& origin =
      look_up(origins_, stream, [&](auto timeout) { return port_.stream(stream, timeout); });
  if (!origin)
    return error{origin.error().code, "stream " + go_quote(stream) + ": " + origin.error().context};
  std::string why = redrive_obstacle(origin->config, subject, wishes_.takes_claimed);
  if (why.empty()) return {};
  return error{errc::unavailable, std::move(why)};
}

/// Letters to this subject may be stored under another one: by a transform or a source of their
/// stream, or, if no stream takes it, by a mapping.
bool letter_checks::may_be_renamed(const std::string& subject) {
  if (letters_.subject_transform || !letters_.sources.empty()) return true;
  const auto& taken =
      look_up(taken_, subject, [&](auto timeout) { return port_.is_taken(subject, timeout); });
  return taken && !*taken;
}

result<void> letter_checks::check_sender(const stored_letter& letter, const std::string& stream,
                                         const std::string& name, std::string_view subject) {
  if (!is_asset_name(name) || !is_valid_subject(name)) return no_dead_letter();
  // Each reader of a bucket may create consumers there, so a consumer proves nothing.
  if (subject.starts_with('$'))
    return error{errc::unavailable, "a subject with $ in front needs --origin"};
  const auto& sender = look_up(senders_, stream + '.' + name,
                               [&](auto timeout) { return port_.consumer(stream, name, timeout); });
  const std::string to = sender ? dead_letter_subject(*sender, subject) : std::string();
  if (!to.empty() && (to == letter.subject || may_be_renamed(to))) return {};
  return error{errc::unavailable,
               "consumer " + go_quote(name) + " of stream " + go_quote(stream) + ": "
                   + (sender ? "it sends no such letters" : sender.error().context)
                   + "; if the letter is genuine, name that stream with --origin"};
}

result<redriven_job> letter_checks::job_of(stored_letter letter, const std::string& origin) {
  if (letter.is_damaged) return error{errc::malformed, "it is damaged on the disk"};
  const auto claimed = find_header(letter.headers, dead_claimed_header);
  std::string subject(
      find_header(letter.headers, dead_subject_header).value_or(claimed.value_or("")));
  std::string consumer(find_header(letter.headers, dead_consumer_header).value_or(""));
  if (auto ok = check_origin(origin, subject); !ok) return ok.error();
  if (claimed && !wishes_.takes_claimed)
    return error{
        errc::unavailable,
        "it may be forged: it came through an import, or from a login that may not publish to "
            + go_quote(subject)};
  if (wishes_.origin.empty())
    if (auto ok = check_sender(letter, origin, consumer, subject); !ok) return ok.error();
  if (is_letter_of_schedule(letter.headers))
    return error{errc::unavailable, "it is a schedule, and would end the one that its subject has"};
  return redriven_job{std::move(subject),
                      redriven_headers(letter.headers),
                      std::move(letter.body),
                      original_of_letter(letter.headers),
                      {{id_of_letter(wishes_.stream, letter.place), std::move(consumer)}}};
}

} // namespace troupe::jetstream

#include "protocol/jetstream/redrive_requests.hpp"

#include <algorithm>

#include "protocol/client/go_quote.hpp"
#include "protocol/codec/field_codec.hpp"
#include "protocol/headers.hpp"
#include "protocol/jetstream/asset_options.hpp"
#include "protocol/line_word.hpp"
#include "protocol/subject/subject.hpp"

namespace troupe {

void fields(auto& io, letter_place& x) { io(x.sequence, x.time); }
void fields(auto& io, stored_letter& x) { io(x.place, x.subject, x.headers, x.body, x.is_damaged); }
void fields(auto& io, job_death& x) { io(x.letter, x.consumer); }
void fields(auto& io, redriven_job& x) { io(x.subject, x.headers, x.body, x.original, x.deaths); }
void fields(auto& io, read_letters& x) { io(x.from, x.last, x.filter); }
void fields(auto& io, find_letters& x) { io(x.places, x.removes); }
void fields(auto& io, store_jobs& x) { io(x.epoch, x.is_forced, x.jobs); }
void fields(auto& io, drop_receipts& x) { io(x.letters); }
void fields(auto& io, redrive_response& x) { io(x.letters, x.next, x.found, x.refusals, x.epoch); }

namespace {

/// The level in the mark of each body. The mark tells a response from an error in JSON.
constexpr level_number redrive_level = 2;

bool is_sound_redrive(const read_letters& x) { return is_valid_subject(x.filter); }
bool is_sound_redrive(const find_letters& x) { return x.places.size() <= letters_per_batch; }
bool is_sound_redrive(const drop_receipts& x) { return x.letters.size() <= letters_per_batch; }
bool is_sound_redrive(const store_jobs& x) {
  return x.jobs.size() <= letters_per_batch && std::ranges::all_of(x.jobs, [](const auto& job) {
           return job.deaths.size() <= letters_per_job && is_header_block(job.headers);
         });
}

} // namespace

std::string encode_redrive(const redrive_request& request) {
  return encode_fields(request, redrive_level);
}

std::string encode_redrive(const redrive_response& response) {
  return encode_fields(response, redrive_level);
}

std::optional<redrive_request> decode_redrive_request(std::string_view bytes) {
  auto out = decode_fields<redrive_request>(bytes);
  if (!out || !std::visit([](const auto& one) { return is_sound_redrive(one); }, *out))
    return std::nullopt;
  return out;
}

std::optional<redrive_response> decode_redrive_response(std::string_view bytes) {
  if (!bytes.starts_with(level_mark)) return std::nullopt;
  return decode_fields<redrive_response>(bytes);
}

std::string redrive_obstacle(const stream_config& origin, std::string_view subject,
                             bool is_forced) {
  if (!is_valid_literal_subject(subject) || !is_line_word(subject) || subject.starts_with("$JS.")
      || subject.starts_with("$SYS.") || origin.name.starts_with("$MQTT"))
    return "it is no dead letter";
  const auto stream = [&] { return "stream " + go_quote(origin.name); };
  if (origin.mirror) return stream() + " is a mirror, which takes no messages";
  if (origin.allow_msg_counter) return stream() + " has counters, which would count it again";
  const auto& change = origin.subject_transform;
  const bool transforms = change && (change->src.empty() || matches_filter(subject, change->src));
  if (!transforms && stores_subject(origin, subject)) return {};
  const bool can_have_had_it = change || !origin.sources.empty();
  if (can_have_had_it && is_forced) return {};
  return stream()
         + (transforms ? " would transform its subject a second time"
                       : " does not take the subject " + go_quote(subject))
         + (can_have_had_it ? "; --origin with --force stores it as it is" : "");
}

} // namespace troupe

// The bodies of `$JS.API.STREAM.REDRIVE.<stream>`, a call that only `troupe redrive` can make.
//
// A batch takes four steps: read the letters, store their jobs in the origin, remove the letters,
// and drop the origin's receipts. Each may be repeated. A stream does a bounded part of a list, and
// answers for that part. An error of the whole call is JSON, as for any other call.
//
// Pure. The decoders are safe on any bytes.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include "protocol/jetstream/sequence.hpp"
#include "protocol/jetstream/stream_config.hpp"

namespace troupe {

inline constexpr std::size_t letters_per_batch = 1024, letters_per_job = 64;

/// A hash of a letter's stream, sequence and time.
enum class letter_id : std::uint64_t {};

/// The time tells a letter from a message of a later stream with the same name.
struct letter_place {
  stream_seq sequence{};
  std::int64_t time = 0;
};

struct stored_letter {
  letter_place place;
  std::string subject{}, headers{}, body{};
  bool is_damaged = false; // only its sequence is known
};

struct job_death {
  letter_id letter{};
  std::string consumer;
};

struct redriven_job {
  std::string subject, headers, body;
  std::string original; // the sequence and time that its letters name; may be empty
  std::vector<job_death> deaths{};
};

struct read_letters {
  stream_seq from{}, last{};
  std::string filter;
};
struct find_letters {
  std::vector<letter_place> places;
  bool removes = false;
};
struct store_jobs {
  /// As the origin has told it before the letters were read or found. With any other one, nothing
  /// is stored: another command may have finished these letters, and dropped their receipts.
  std::string epoch;
  bool is_forced = false; // see `redrive_obstacle`
  std::vector<redriven_job> jobs{};
};
struct drop_receipts {
  std::vector<letter_id> letters;
};
using redrive_request = std::variant<read_letters, find_letters, store_jobs, drop_receipts>;

struct redrive_response {
  std::vector<stored_letter> letters{}; // read_letters, which goes on at `next`
  stream_seq next{};
  std::vector<std::uint8_t> found{};   // find_letters: 1 or 0 for each
  std::vector<std::string> refusals{}; // store_jobs: empty for a job that the stream has
  std::string epoch{};                 // store_jobs, drop_receipts
};

std::string encode_redrive(const redrive_request& request);
std::string encode_redrive(const redrive_response& response);
std::optional<redrive_request> decode_redrive_request(std::string_view bytes);
std::optional<redrive_response> decode_redrive_response(std::string_view bytes);

/// Why the stream gets no job with this subject; empty if it does. A letter is trusted as far as
/// its sender may publish to the subject, so only force stores what such a publish would not.
std::string redrive_obstacle(const stream_config& origin, std::string_view subject, bool is_forced);

} // namespace troupe

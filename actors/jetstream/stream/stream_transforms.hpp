// The two subject transforms of a stream: `subject_transform` before a message is checked, and
// `republish` after it is stored. Pure.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "actors/jetstream/commit/held_answers.hpp"
#include "actors/jetstream/stream/incoming_message.hpp"
#include "protocol/jetstream/stream_config.hpp"
#include "protocol/subject/transform.hpp"
#include "storage/message.hpp"

namespace troupe::jetstream {

class stream_transforms {
public:
  explicit stream_transforms(const stream_config& config);

  /// A subject that the transform's source does not match stays as it is.
  void rename(incoming_message& m, std::int64_t now);

  bool republishes() const { return republish_.has_value(); }
  /// `previous`: the last message of the subject before this one.
  void republish(const stream_config& config, const storage::message_view& m, stream_seq previous,
                 held_answers& out);

private:
  std::uint64_t chance(std::int64_t now);

  std::optional<subject_transform> input_, republish_;
  std::uint64_t chance_ = 0;
  std::string headers_;
  bool is_confined_ = false;
};

} // namespace troupe::jetstream

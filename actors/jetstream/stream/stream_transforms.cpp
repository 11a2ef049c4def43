#include "actors/jetstream/stream/stream_transforms.hpp"

#include <utility>

#include "actors/jetstream/stream/message_search.hpp"
#include "protocol/jetstream/confinement.hpp"
#include "protocol/jetstream/direct_get.hpp"
#include "protocol/jetstream/reserved_subject.hpp"

namespace troupe::jetstream {

stream_transforms::stream_transforms(const stream_config& config) {
  // The rules have checked both; one without a destination does nothing.
  const auto make = [](const auto& configured) -> std::optional<subject_transform> {
    if (!configured || configured->dest.empty()) return std::nullopt;
    auto made = subject_transform::make(configured->src, configured->dest);
    return made ? std::optional{std::move(*made)} : std::nullopt;
  };
  input_ = make(config.subject_transform);
  republish_ = make(config.republish);
  is_confined_ = is_confined(config.metadata);
}

/// For {{random(n)}}.
std::uint64_t stream_transforms::chance(std::int64_t now) {
  chance_ = (chance_ + static_cast<std::uint64_t>(now)) * 0x9E3779B97F4A7C15;
  return chance_ ^= chance_ >> 32;
}

void stream_transforms::rename(incoming_message& m, std::int64_t now) {
  if (!input_) return;
  auto subject = input_->match(m.subject, chance(now));
  if (subject && is_valid_subject(*subject)) m.set_subject(std::move(*subject));
}

void stream_transforms::republish(const stream_config& config, const storage::message_view& m,
                                  stream_seq previous, held_answers& out) {
  const auto to = republish_->match(m.subject, chance(m.time));
  if (!to || !is_valid_publish_subject(*to) || is_forbidden_destination(*to)) return;
  const bool headers_only = config.republish->headers_only;
  write_republish_headers(headers_, config.name, as_stored_message(m), value(previous),
                          headers_only);
  if (is_confined_ && !m.headers.empty()) headers_ = confined_republish_headers(headers_);
  out.add(answer_kind::only_if_committed, *to, headers_,
          headers_only ? std::string_view{} : m.body);
}

} // namespace troupe::jetstream

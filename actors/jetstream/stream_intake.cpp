#include "actors/jetstream/stream_intake.hpp"

namespace troupe::jetstream {

stream_intake::stream_intake(stream_core& core, const stream_facts& facts)
    : core_(core), acks_(core.config().name, facts.domain) {}

void stream_intake::publish(const published_message& m, std::int64_t now, held_answers& out) {
  const publish_result how = core_.accept(m.subject, m.headers, m.body, now);
  if (how.why) return refuse(m.reply, *how.why, out);
  if (m.reply.empty() || core_.config().no_ack) return;
  text_.clear();
  if (how.what == publish_result::outcome::duplicate) acks_.duplicate(text_, value(how.seq));
  else acks_.stored(text_, value(how.seq));
  out.add(answer_kind::stored, m.reply, {}, text_);
}

void stream_intake::refuse(std::string_view reply, const api_error& why, held_answers& out) {
  if (!reply.empty() && !core_.config().no_ack)
    out.add(answer_kind::plain, reply, {}, refusal(why));
}

std::string stream_intake::refusal(const api_error& why) const {
  std::string text;
  acks_.refused(text, why);
  return text;
}

blocking_work stream_intake::advance(std::int64_t now, held_answers&) {
  const auto missing = core_.advance(now);
  if (!missing) return {};
  return [where = core_.store().place_of(*missing)] {
    std::string buffer;
    if (where) static_cast<void>(where->read(buffer, storage::wait_mode::may_wait));
  };
}

} // namespace troupe::jetstream

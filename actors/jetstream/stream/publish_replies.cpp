#include "actors/jetstream/stream/publish_replies.hpp"

#include "protocol/jetstream/advisory.hpp"

namespace troupe::jetstream {

void publish_replies::acknowledge(const reply_target& to, const publish_result& how,
                                  std::string_view counter) {
  if (to.subject.empty()) return;
  if (how.why) return refuse(to, *how.why);
  if (to.senders != nullptr && how.what != publish_result::outcome::duplicate && counter.empty())
    return to.senders->add_stored(*to.stamp, value(how.seq));
  text_.clear();
  if (how.what == publish_result::outcome::duplicate) acks_.duplicate(text_, value(how.seq));
  else if (counter.empty()) acks_.stored(text_, value(how.seq));
  else acks_.counted(text_, value(how.seq), counter);
  to.send(answer_kind::stored, text_);
}

void publish_replies::commit(const reply_target& to, const publish_result& last,
                             std::string_view batch, std::uint64_t count) {
  if (last.why) return refuse(to, *last.why);
  text_.clear();
  acks_.committed(text_, value(last.seq), batch, count,
                  last.what == publish_result::outcome::duplicate);
  to.send(answer_kind::stored, text_);
}

void publish_replies::refuse(const reply_target& to, const api_error& why) const {
  const bool is_overload = is(why, api_errc::stream_too_many_requests);
  to.send(answer_kind::plain, refusal(why),
          is_overload ? "NATS/1.0 429 Too Many Requests\r\n\r\n" : "");
}

std::string publish_replies::refusal(const api_error& why) const {
  std::string text;
  acks_.refused(text, why);
  return text;
}

void publish_replies::announce_abandoned(std::string_view batch, std::string_view reason,
                                         std::int64_t now, held_answers& out) {
  const auto members = [&](json_writer& w) {
    w.member("stream", stream_);
    w.member("batch", batch);
    w.member("reason", reason);
  };
  out.add(answer_kind::plain, advisory_subject("STREAM.BATCH_ABANDONED", stream_), {},
          write_advisory({"stream_batch_abandoned", ids_.next(), now, domain_}, members));
}

} // namespace troupe::jetstream

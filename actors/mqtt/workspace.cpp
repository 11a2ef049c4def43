#include "actors/mqtt/workspace.hpp"

#include "protocol/mqtt/topic.hpp"
#include "protocol/text_scan.hpp"

namespace troupe::mqtt {

kept_message::kept_message(const message_view& message) {
  bytes_.reserve(message.bytes());
  const std::string_view all =
      bytes_.append(message.topic).append(message.properties).append(message.payload);
  view_ = {all.substr(0, message.topic.size()),
           all.substr(message.topic.size(), message.properties.size()),
           all.substr(all.size() - message.payload.size()), message.expires_ms};
}

const std::string* workspace::topic_of(std::string_view of) {
  if (!is_same_text(of, last_subject_)) {
    last_subject_.clear(); // a conversion that throws leaves no stale pair
    has_topic_ = to_topic(of, topic_);
    last_subject_.assign(of);
  }
  return has_topic_ ? &topic_ : nullptr;
}

const workspace::converted_headers& workspace::properties_of(std::string_view block,
                                                             std::string_view reply) {
  if (block != last_block_ || reply != last_reply_) {
    converted_headers fresh;
    fresh.is_whole = to_properties(block, reply, fresh.properties);
    std::string own_block(block), own_reply(reply);
    converted_ = std::move(fresh);
    last_block_ = std::move(own_block);
    last_reply_ = std::move(own_reply);
  }
  return converted_;
}

kept_message_ptr workspace::keep(const message_view& message) {
  kept_message_ptr kept = last_kept_.lock();
  if (kept && kept->view() == message) return kept;
  kept = std::make_shared<const kept_message>(message);
  last_kept_ = kept;
  return kept;
}

} // namespace troupe::mqtt

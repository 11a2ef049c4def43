#include "actors/links/link_input.hpp"

#include <algorithm>
#include <array>

namespace troupe::links {

/// A lone request needs a small page, a stream of messages large ones.
void link_input::add_page() {
  const buffer_ref& page =
      pages_.emplace_back(pool_.take(static_cast<uint8_t>(std::min<size_t>(pages_.size(), 2))));
  next_ = front_of(page);
  limit_ = limit_of(page);
}

void link_input::append_copy(peer_op op) {
  std::string_view queues = op.queues.text();
  const std::array texts{&op.origin, &op.account, &op.subject, &op.reply,
                         &op.queue,  &queues,     &op.payload};
  op.consumed = 0;
  for (const std::string_view* text : texts)
    op.consumed += text->size();
  const buffer_ref block = buffer_pool::take_large(op.consumed);
  char* at = block->data();
  for (std::string_view* text : texts) {
    *text = {at, text->copy(at, text->size())};
    at += text->size();
  }
  op.queues = name_list(queues);
  append(op, block.get());
}

} // namespace troupe::links

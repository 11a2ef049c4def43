#include "storage/message.hpp"

#include <string>
#include <string_view>

#include "storage/segment/segment_format.hpp"

namespace troupe::storage {

result<message_view> place::read(std::string& buffer, wait_mode mode) const {
  std::string_view bytes;
  if (block_) {
    bytes = {block_->data.get() + offset_, size_};
  } else if (file_) {
    buffer.resize(size_);
    const auto got = file_->read_at(buffer.data(), size_, offset_, mode);
    if (!got) return got.error();
    if (*got < size_ && mode == wait_mode::no_wait) return error{errc::unavailable, "would wait"};
    bytes = {buffer.data(), *got};
  }
  return read_message(bytes, sequence_, key_.get(), buffer);
}

result<message_view> read_message(std::string_view record, stream_seq sequence, const data_key* key,
                                  std::string& buffer) {
  if (key != nullptr && record.data() != buffer.data()) record = buffer.assign(record);
  auto found = format::decode_record(record);
  if (!found || found->message.sequence != sequence
      || !format::open_message(*found, buffer.data(), key))
    return error{errc::malformed, "message " + std::to_string(value(sequence)) + " is damaged"};
  return found->message;
}

} // namespace troupe::storage

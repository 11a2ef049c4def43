#include "storage/log/thin_entry.hpp"

#include <algorithm>
#include <utility>

#include "protocol/compress/crc32c.hpp"
#include "storage/bytes.hpp"
#include "storage/replica/entry_format.hpp"

namespace troupe::storage {
namespace {

uint32_t with_record_sum(uint32_t sum, uint32_t record_sum) {
  return crc32c({reinterpret_cast<const char*>(&record_sum), sizeof record_sum}, sum);
}

/// Takes the messages out of a thin entry's frames, in their order.
class drafted_messages {
public:
  drafted_messages(std::string frames, const thin_entry& thin)
      : bytes_(std::move(frames)), salt_(thin.salt) {
    if (!thin.secret.empty()) key_.emplace(std::string{thin.secret}, cipher_kind::chacha);
  }

  std::optional<message_view> next() {
    const std::string_view all = bytes_;
    if (at_ == frame_end_) {
      const auto frame = format::decode_frame(all.substr(at_), salt_);
      if (!frame) return std::nullopt;
      at_ += format::frame_bytes;
      frame_end_ = at_ + frame->body_bytes;
    }
    auto record = format::decode_record(all.substr(at_, frame_end_ - at_));
    if (!record || !format::open_message(*record, &bytes_[at_], key_ ? &*key_ : nullptr))
      return std::nullopt;
    sum_ = with_record_sum(sum_, format::get<uint32_t>(&bytes_[at_]));
    at_ += record->size;
    return record->message;
  }
  bool ends_with(uint32_t sum) const { return at_ == bytes_.size() && sum_ == sum; }

private:
  std::string bytes_;
  uint64_t salt_;
  std::optional<data_key> key_;
  size_t at_ = 0, frame_end_ = 0;
  uint32_t sum_ = 0;
};

} // namespace

std::optional<thin_entry> decode_thin_entry(std::string_view body) {
  format::byte_reader in{body};
  const thin_entry thin{in.fixed<uint64_t>(), in.number(), in.number(), in.number(),
                        in.fixed<uint32_t>(), in.sized(),  in.rest()};
  if (!in.ok() || thin.salt == 0 || std::max({thin.offset, thin.size}) > max_draft_bytes
      || thin.whole_bytes > thin.size + thin.effects.size())
    return std::nullopt;
  return thin;
}

std::optional<std::string> join_entry(const thin_entry& thin, std::string frames) {
  drafted_messages messages{std::move(frames), thin};
  std::string entry;
  entry.reserve(thin.whole_bytes);
  for (format::byte_reader in{thin.effects}; entry.size() < thin.whole_bytes;) {
    entry += in.sized();
    for (uint64_t left = in.number(); left > 0; --left) {
      const auto message = messages.next();
      if (!message) return std::nullopt;
      format::put_message(entry, *message);
    }
    if (!in.ok()) return std::nullopt;
  }
  if (entry.size() != thin.whole_bytes || !messages.ends_with(thin.sum)) return std::nullopt;
  return entry;
}

/// A stream would put the record of a skip between the messages.
bool entry_splitter::can_take(std::string_view entry) const {
  uint64_t end = outline_.end;
  for (format::effect effect; !entry.empty();) {
    if (!format::take_effect(entry, effect) || effect.kind == format::effect_kind::skip)
      return false;
    if (effect.kind == format::effect_kind::message)
      end += format::frame_bytes + format::record_size(effect.message, draft_.key.get());
  }
  return end <= max_draft_bytes;
}

std::optional<std::string> entry_splitter::add(const raft::log_entry& entry) {
  if (entry.kind != raft::entry_kind::command || !entry.body) return std::string{};
  const std::string_view whole = *entry.body;
  if (!can_take(whole)) return std::nullopt;
  const uint64_t offset = outline_.end;
  std::string effects;
  uint32_t sum = 0;
  std::string_view text = whole.substr(0, 0); // the effects before the present run of messages
  uint64_t run = 0;
  const auto end_run = [&] {
    format::put_sized(effects, text);
    format::put_number(effects, std::exchange(run, 0));
  };
  format::effect effect;
  for (std::string_view rest = whole; !rest.empty();) {
    const char* const begin = rest.data();
    if (!format::take_effect(rest, effect)) break; // `can_take` has decoded them all
    if (effect.kind == format::effect_kind::message) {
      sum = with_record_sum(sum, add_message(effect.message));
      ++run;
      continue;
    }
    const bool follows_messages = run > 0;
    if (follows_messages) end_run();
    text = {follows_messages ? begin : text.data(), rest.data()};
  }
  if (!frame_) return std::string{};
  end_run();
  close_frame();
  outline_.last = entry.at;
  std::string thin;
  format::put_fixed(thin, draft_.salt);
  for (const uint64_t number : {offset, outline_.end - offset, uint64_t{whole.size()}})
    format::put_number(thin, number);
  format::put_fixed(thin, sum);
  format::put_sized(thin, draft_.key ? std::string_view{draft_.key->secret()} : "");
  return thin + effects;
}

uint32_t entry_splitter::add_message(const message_view& message) {
  const size_t size = format::record_size(message, draft_.key.get());
  if (frame_ && format::frame_bytes + frame_->body_bytes + size > format::max_frame_bytes)
    close_frame();
  uint64_t offset = outline_.end;
  if (!frame_) {
    frame_ = format::frame_header{.salt = draft_.salt, .is_continued = true};
    frame_at_ = own_.size();
    own_.append(format::frame_bytes, '\0');
    offset += format::frame_bytes;
  }
  const size_t at = own_.size();
  if (draft_.key || message.body.size() < min_spliced_bytes) {
    format::append_record(own_, format::record_kind::message, message, draft_.key.get());
  } else {
    own_.append(format::record_bytes, '\0').append(message.subject).append(message.headers);
    format::encode_message_head(message, &own_[at]);
    shared_.push_back({own_.size(), message.body});
  }
  frame_->body_bytes += static_cast<uint32_t>(size);
  ++frame_->records;
  frame_->next = message.sequence + 1;
  frame_->live = std::min(draft_.live, frame_->next);
  outline_.add(message.sequence, offset, size);
  return format::get<uint32_t>(&own_[at]);
}

void entry_splitter::close_frame() {
  if (frame_) format::encode_frame(*frame_, &own_[frame_at_]);
  frame_.reset();
}

} // namespace troupe::storage

#include "actors/jetstream/cold/claim_file.hpp"

#include <utility>

#include "actors/observe/logger.hpp"
#include "protocol/codec/field_codec.hpp"
#include "storage/sealed_file.hpp"

namespace troupe::jetstream {
namespace {

constexpr std::string_view claim_file_magic = "TRPcls\r\n";

} // namespace

result<std::shared_ptr<claim_file>> claim_file::open(std::shared_ptr<storage::file_system> files,
                                                     const storage::store_directory& store) {
  auto out = std::make_shared<claim_file>();
  out->files_ = std::move(files);
  out->path_ = store.path() + "/claims";
  const auto bytes = storage::read_file(*out->files_, out->path_);
  if (!bytes && bytes.error().code == errc::not_found) return out;
  if (!bytes) return bytes.error();
  const auto content = storage::decode_sealed_file(claim_file_magic, *bytes, {});
  if (!content && content.error().code == errc::unsupported)
    return error{errc::unsupported, out->path_ + ": " + content.error().context};
  auto state = content ? decode_fields<claim_state>(*content) : std::nullopt;
  if (!state) {
    log::error("JetStream: {} is damaged. Run `troupe cold claim`", out->path_);
    return out;
  }
  // A crash may have come between the entry of a prefix and the removal of its stream.
  for (const storage::stream_meta& meta : store.streams())
    if (!meta.config.empty())
      std::erase_if(state->left, [&](const left_prefix& one) { return one.stream_id == meta.id; });
  out->state_ = std::make_shared<const claim_state>(std::move(*state));
  return out;
}

claim_state_ptr claim_file::state() const {
  const std::lock_guard lock(mutex_);
  return state_;
}

result<void> claim_file::change(const std::function<result<void>(claim_state&)>& edit) {
  const std::lock_guard only_writer(writing_);
  claim_state next = *state();
  if (auto ok = edit(next); !ok || next == *state()) return ok;
  const std::string bytes = storage::encode_sealed_file(claim_file_magic, encode_fields(next), {});
  if (auto ok = storage::replace_file(*files_, path_, bytes); !ok) return ok;
  auto made = std::make_shared<const claim_state>(std::move(next));
  const std::lock_guard lock(mutex_);
  state_ = std::move(made);
  return {};
}

result<void> claim_file::apply(const claim_edit& edit) {
  return change([&](claim_state& state) {
    auto ok = state.check(edit);
    state.apply(edit);
    return ok;
  });
}

result<void> claim_file::forget(const claim_state& sent) {
  return change([&](claim_state& state) {
    std::erase_if(state.left, [&](const auto& one) { return sent.find_left(one.stream_id); });
    state = {.left = std::move(state.left)};
    return result<void>{};
  });
}

} // namespace troupe::jetstream

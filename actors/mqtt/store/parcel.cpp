#include "actors/mqtt/store/parcel.hpp"

#include <charconv>
#include <utility>

#include "protocol/mqtt/store_subjects.hpp"
#include "protocol/peer/gateway_reply.hpp"

namespace troupe::mqtt {

std::optional<parcel> read_any_parcel(std::string_view bytes) {
  parcel out;
  field_reader in(bytes);
  in(out.head);
  if (!in.is_ok()) return std::nullopt;
  out.body = in.rest();
  return out;
}

std::optional<parcel> read_parcel(std::string_view bytes) {
  const std::optional<parcel> in = read_any_parcel(bytes);
  return in && speaks_level(in->head.version) ? in : std::nullopt;
}

level_number level_for(const parcel_head& hello) {
  const uint64_t further = std::min<uint64_t>(hello.number, own_release().level - first_level);
  return first_level + static_cast<level_number>(further);
}

std::string subject_of(channel_id id) {
  return std::string(channel_prefix) + std::to_string(static_cast<uint64_t>(id));
}

std::optional<channel_id> channel_in(std::string_view reply) {
  if (const auto routed = read_routed_reply(reply)) reply = routed->inbox;
  if (!reply.starts_with(channel_prefix)) return std::nullopt;
  reply.remove_prefix(channel_prefix.size());
  uint64_t id = 0;
  if (std::from_chars(reply.data(), reply.data() + reply.size(), id).ec != std::errc{})
    return std::nullopt;
  return channel_id{id};
}

parcel_joiner::outcome parcel_joiner::add(parcel& in, std::string& keeper) {
  if (in.head.part == 0) {
    clear();
    if (in.head.is_last) return outcome::whole;
    number_ = in.head.number;
  }
  if (in.head.part != next_part_++ || in.head.number != number_
      || joined_.size() + in.body.size() > most_bytes) {
    clear();
    return outcome::broken;
  }
  joined_.append(in.body);
  if (!in.head.is_last) return outcome::waits;
  keeper = std::exchange(joined_, {});
  in.body = keeper;
  clear();
  return outcome::whole;
}

} // namespace troupe::mqtt

#include "protocol/raft/beat.hpp"

#include <algorithm>
#include <utility>

#include "protocol/json/record.hpp"

namespace troupe {
namespace {

/// A beat with plain numbers for its ids.
struct beat_document {
  std::uint32_t level = 0, reactors = 0;
  std::uint64_t sender = 0, start = 0, domain = 0;
  bool is_fit = false, is_leaving = false, has_streams = false, is_outpost = false;
  std::string name, cluster;
  std::vector<std::string> tags;
  std::int64_t memory_room = 0, disk_room = 0;
  std::vector<std::uint64_t> hears;
  bool is_memory_full = false, is_disk_full = false, is_meta_offline = false;
  std::string release;
  level_number domain_level = first_level;
  std::uint64_t run = 0, frames = 0;
  std::vector<std::uint64_t> peer_stores{}; // node, run and frames of each
  std::int64_t steady = -1, system_epoch = 0, agreed_epoch = 0;
  std::vector<std::int64_t> leads{};
  bool has_sick_disk = false, finds_cold_claim = false, awaits_floor = false;
};

std::optional<raft::clock_reading> clock_of(const beat_document& in) {
  using raft::longest_uptime;
  const auto is_span = [](std::int64_t x) { return x >= -longest_uptime && x <= longest_uptime; };
  const auto is_epoch = [](std::int64_t x) {
    return x >= -longest_uptime && x <= raft::latest_epoch;
  };
  if (in.steady < 0 || !is_span(in.steady) || !is_epoch(in.system_epoch)
      || !is_epoch(in.agreed_epoch) || in.leads.size() != in.hears.size()
      || !std::ranges::all_of(in.leads, is_span))
    return std::nullopt;
  raft::clock_reading out{in.steady, in.system_epoch, {}, in.leads};
  if (in.agreed_epoch != 0) out.agreed_epoch = in.agreed_epoch;
  return out;
}

bool is_version_text(std::string_view text) {
  constexpr std::size_t longest = 64;
  return text.size() <= longest
         && std::ranges::all_of(text, [](char c) { return c > ' ' && c <= '~'; });
}

void write_store_marks(const raft::beat& from, beat_document& out) {
  out.run = from.store.run;
  out.frames = from.store.frames;
  for (const auto& [node, mark] : from.peer_stores)
    out.peer_stores.insert(out.peer_stores.end(), {value(node), mark.run, mark.frames});
}

bool read_store_marks(const beat_document& in, raft::beat& out) {
  const std::vector<std::uint64_t>& all = in.peer_stores;
  if (all.size() % 3 != 0 || all.size() > 3 * raft::most_peers) return false;
  out.store = {in.run, in.frames};
  // A store counts on from the run that a peer names, so that has to leave room.
  for (std::size_t i = 0; i < all.size(); i += 3)
    if (all[i + 1] != 0 && all[i + 1] < UINT64_MAX / 2)
      out.peer_stores.push_back({raft::node_id{all[i]}, {all[i + 1], all[i + 2]}});
  return true;
}

} // namespace

template <>
struct json_record<beat_document> {
  static constexpr std::string_view go_name = "Beat";
  static constexpr auto fields = std::to_array<record_field<beat_document>>({
      field<&beat_document::level>("level"),
      field<&beat_document::sender>("node"),
      field<&beat_document::start>("start"),
      field<&beat_document::reactors>("reactors"),
      field_if<&beat_document::is_fit>("fit"),
      field_if<&beat_document::is_leaving>("leaving"),
      field_if<&beat_document::name>("name"),
      field_if<&beat_document::cluster>("cluster"),
      field_if<&beat_document::tags>("tags"),
      field_if<&beat_document::domain>("domain"),
      field_if<&beat_document::has_streams>("has_streams"),
      field_if<&beat_document::is_outpost>("outpost"),
      field_if<&beat_document::memory_room>("memory_room"),
      field_if<&beat_document::disk_room>("disk_room"),
      field_if<&beat_document::is_memory_full>("memory_full"),
      field_if<&beat_document::is_disk_full>("disk_full"),
      field_if<&beat_document::is_meta_offline>("meta_offline"),
      field_if<&beat_document::hears>("hears"),
      field_if<&beat_document::run>("run"),
      field_if<&beat_document::frames>("frames"),
      field_if<&beat_document::peer_stores>("peer_stores"),
      field<&beat_document::release>("release"),
      field<&beat_document::domain_level>("domain_level"),
      field<&beat_document::steady>("steady"),
      field_if<&beat_document::system_epoch>("system_epoch"),
      field_if<&beat_document::agreed_epoch>("agreed_epoch"),
      field_if<&beat_document::leads>("leads"),
      field_if<&beat_document::has_sick_disk>("sick_disk"),
      field_if<&beat_document::finds_cold_claim>("cold_claim"),
      field_if<&beat_document::awaits_floor>("awaits_floor"),
  });
};

namespace raft {

std::string write_beat(const beat& from) {
  beat_document out{.level = from.level,
                    .reactors = from.reactors,
                    .sender = value(from.sender),
                    .start = value(from.start),
                    .domain = value(from.facts.domain),
                    .is_fit = from.is_fit,
                    .is_leaving = from.is_leaving,
                    .has_streams = from.facts.has_streams,
                    .is_outpost = from.facts.is_outpost,
                    .name = from.facts.name,
                    .cluster = from.facts.cluster,
                    .tags = from.facts.tags,
                    .memory_room = from.facts.memory_room,
                    .disk_room = from.facts.disk_room,
                    .hears = {},
                    .is_memory_full = from.facts.is_memory_full,
                    .is_disk_full = from.facts.is_disk_full,
                    .is_meta_offline = from.facts.is_meta_offline,
                    .release = from.release,
                    .domain_level = from.facts.domain_level};
  for (const incarnation peer : from.hears)
    out.hears.push_back(value(peer));
  write_store_marks(from, out);
  out.has_sick_disk = from.has_sick_disk;
  out.awaits_floor = from.awaits_floor;
  out.finds_cold_claim = from.facts.finds_cold_claim;
  if (from.clock) {
    out.steady = from.clock->steady;
    out.system_epoch = from.clock->system_epoch;
    out.agreed_epoch = from.clock->agreed_epoch.value_or(0);
    out.leads = from.clock->leads;
  }
  return to_json(out);
}

std::optional<beat> read_beat(std::string_view payload) {
  if (payload.size() > most_beat_bytes) return std::nullopt;
  const json_extent found = find_whole_json_value(payload);
  if (found.what != json_extent::kind::value) return std::nullopt;
  json_decoder decoder{payload.substr(found.begin, found.end - found.begin), false};
  beat_document in;
  decode(decoder, in);
  if (!decoder.error().empty() || in.level == 0 || in.sender == 0 || in.start == 0
      || in.reactors == 0 || in.reactors > max_reactors || in.hears.size() > most_peers
      || in.tags.size() > most_node_tags || !is_version_text(in.release) || in.domain_level == 0)
    return std::nullopt;
  beat out{.level = in.level,
           .sender = node_id{in.sender},
           .start = incarnation{in.start},
           .reactors = in.reactors,
           .is_fit = in.is_fit,
           .is_leaving = in.is_leaving,
           .facts = {std::move(in.name), std::move(in.cluster), std::move(in.tags),
                     domain_id{in.domain}, in.has_streams, in.memory_room, in.disk_room,
                     in.is_outpost, in.domain_level},
           .hears = {},
           .release = std::move(in.release)};
  for (const std::uint64_t peer : in.hears)
    out.hears.push_back(incarnation{peer});
  if (!read_store_marks(in, out)) return std::nullopt;
  out.facts.is_memory_full = in.is_memory_full;
  out.facts.is_disk_full = in.is_disk_full;
  out.facts.is_meta_offline = in.is_meta_offline;
  out.facts.finds_cold_claim = in.finds_cold_claim;
  out.clock = clock_of(in);
  out.has_sick_disk = in.has_sick_disk;
  out.awaits_floor = in.awaits_floor;
  return out;
}

} // namespace raft
} // namespace troupe

#include "actors/jetstream/meta/meta_catalog.hpp"

#include <algorithm>
#include <utility>

#include "actors/jetstream/meta/catalog_versions.hpp"
#include "protocol/codec/field_codec.hpp"
#include "protocol/jetstream/cold_rules.hpp"
#include "protocol/raft/names.hpp"

namespace troupe::jetstream {

/// Stored entries and catalogs of lower levels have no cold messages, whatever their metadata says.
constexpr level_number first_cold_level = 3;

void fields(auto& io, catalog_node& x) { io(x.id, x.name, x.cluster, x.tags, x.has_offered); }
void fields(auto& io, stream_tombstone& x) { io(x.id, x.account, x.name, x.nodes); }
void fields(auto& io, stream_removal& x) { io(x.account, x.name); }
void fields(auto& io, restore_begin& x) { io(x.stream); }
void fields(auto& io, node_departure& x) { io(x.node, x.role); }
void fields(auto& io, domain_state& x) { io(x.level, x.rescues, x.departures); }
/// `has_cold` is a bit beside the kind of the change, since level 3 has stores without that flag.
template <class Codec>
void fields(Codec& io, stream_moves& x) {
  constexpr unsigned cold_bit = 0x40;
  const unsigned cold = io.level() >= first_cold_level ? cold_bit : 0;
  peer_change& change = x.change;
  auto kind = static_cast<std::uint8_t>(std::to_underlying(change.kind) | (x.has_cold ? cold : 0));
  io(x.group, x.founder, x.leaving, kind, change.wanted, change.origin, change.origin_config,
     change.began);
  io.since(2, x.evacuated);
  if constexpr (std::same_as<Codec, field_reader>) {
    change.kind = static_cast<change_kind>(kind & ~cold);
    x.has_cold = (kind & cold) != 0;
  }
}
void fields(auto& io, catalog_snapshot& x) { io(x.domain, x.at, x.members, x.catalog); }

void catalog_account::put(stream_assignment stream, const stream_config& config) {
  registry.put(config);
  assignment_ptr& slot = streams[stream.name];
  if (slot) weight -= catalog_weight(slot->config.size());
  weight += catalog_weight(stream.config.size());
  slot = std::make_shared<const stream_assignment>(std::move(stream));
}

void catalog_account::erase(const std::string& name) {
  weight -= catalog_weight(streams.at(name)->config.size());
  registry.erase(name);
  streams.erase(name);
}

const catalog_account& account_in(const catalog_accounts& all, std::string_view name) {
  static const catalog_account none;
  const auto at = all.find(name);
  return at == all.end() ? none : at->second;
}

result<void> meta_catalog::apply(raft::log_index at, const catalog_command& command) {
  if (const auto* node = std::get_if<catalog_node>(&command)) {
    nodes_[node->id] = *node;
  } else if (const auto* removal = std::get_if<stream_removal>(&command)) {
    remove(*removal);
  } else if (const auto* done = std::get_if<removals_done>(&command)) {
    confirm(*done);
  } else if (const auto* state = std::get_if<domain_state>(&command)) {
    return set_domain(*state);
  } else if (const auto* begin = std::get_if<restore_begin>(&command)) {
    return begin_restore(begin->stream);
  } else if (const auto* edit = std::get_if<consumer_edit>(&command)) {
    consumers_.apply(*edit);
  } else if (const auto* claim = std::get_if<claim_edit>(&command)) {
    edit_claims(*claim);
  } else if (const auto* end = std::get_if<restore_end>(&command)) {
    if (const assignment_ptr open = find_restore(end->account, end->name);
        open && open->id == end->id)
      end_restore(end->account, end->name);
  } else {
    stream_assignment stream = std::get<stream_assignment>(command);
    const assignment_ptr before = find(stream.account, stream.name);
    if (before && stream.assigned != assigned_long_ago) stream.assigned = before->assigned;
    else if (stream.assigned == raft::log_index{}) stream.assigned = at;
    stream.version = at + version_base(domain_.rescues);
    stream.steady = before ? steady_peers(*before, stream) : std::vector<raft::node_id>{};
    stream.moves.has_cold |= before && has_cold(*before);
    return put(std::move(stream));
  }
  return {};
}

bool meta_catalog::has_cold(const stream_assignment& stream) const {
  return stream.moves.has_cold
         || (domain_.level >= first_cold_level
             && is_tiered_stream(*account(stream.account).registry.find(stream.name)));
}

void meta_catalog::edit_claims(const claim_edit& edit) {
  auto next = std::make_shared<claim_state>(*claims_);
  next->apply(edit);
  claims_ = std::move(next);
}

// A leader with a stale catalog may follow any wish since the group has last settled.
std::vector<raft::node_id> meta_catalog::steady_peers(const stream_assignment& before,
                                                      const stream_assignment& next) const {
  std::vector<raft::node_id> out = next.moves.change.wanted;
  if (!before.is_changing() || before.group() != next.group()) return out;
  // A removed node is forgotten with its replica, which such a leader could still promote.
  const auto is_forgotten = [&](raft::node_id node) {
    return is_gone(node) && !has_node(next.peers, node) && !has_node(next.moves.leaving, node);
  };
  if (std::ranges::any_of(before.peers, is_forgotten)
      || std::ranges::any_of(before.moves.leaving, is_forgotten))
    return {};
  std::erase_if(out, [&](raft::node_id node) { return !has_node(before.steady, node); });
  return out;
}

result<void> meta_catalog::check(const catalog_command& command) const {
  if (const auto* state = std::get_if<domain_state>(&command);
      state != nullptr && !speaks_level(state->level))
    return error{errc::unavailable, later_level_text(state->level)};
  const auto* stream = std::get_if<stream_assignment>(&command);
  if (const auto* begin = std::get_if<restore_begin>(&command)) stream = &begin->stream;
  if (stream == nullptr) return {};
  if (stream->peers.empty()) return error{errc::malformed, "a stream has no peers"};
  const assignment_ptr before = find(stream->account, stream->name);
  if (before && before->config == stream->config) return {};
  const auto config = read_stream_config(stream->config);
  if (!config) return config.error();
  if (config->name != stream->name) return error{errc::malformed, "a stream has two names"};
  return {};
}

result<void> meta_catalog::put(stream_assignment stream) {
  auto config = read_stream_config(stream.config);
  stream.unsupported = config ? "" : unsupported_text(config.error().context);
  if (!config) config = outline_stream_config(stream.name, stream.config);
  if (stream.peers.empty() || config->name != stream.name)
    return error{errc::malformed, "a stream has no peers, or two names"};
  end_restore(stream.account, stream.name);
  stream.moves.has_cold |= domain_.level >= first_cold_level && is_tiered_stream(*config);
  // A stream that comes back, as from an old store, keeps what is left of its objects.
  if (const left_prefix* left = claims_->find_left(stream.id))
    edit_claims(left_prefix{stream.id, prefix_stage::deleted, left->claim});
  catalog_account& in = accounts_[stream.account];
  if (const assignment_ptr before = find(stream.account, stream.name))
    count(*before, *in.registry.find(stream.name), -1);
  count(stream, *config, 1);
  in.put(std::move(stream), *config);
  return {};
}

void meta_catalog::remove(const stream_removal& which) {
  const assignment_ptr stream = find(which.account, which.name);
  if (!stream) return;
  catalog_account& in = accounts_.at(which.account);
  count(*stream, *in.registry.find(which.name), -1);
  stream_tombstone tombstone{stream->id, which.account, which.name, stream->peers};
  std::ranges::copy(stream->moves.leaving, std::back_inserter(tombstone.nodes));
  if (drop_gone_nodes(tombstone)) add_tombstone(std::move(tombstone));
  if (has_cold(*stream) && claims_->owner.id != 0) edit_claims(left_prefix{stream->id});
  consumers_.erase(which.account, which.name);
  in.erase(which.name);
  if (in.streams.empty()) accounts_.erase(which.account);
}

result<void> meta_catalog::begin_restore(const stream_assignment& stream) {
  if (stream.peers.empty()) return error{errc::malformed, "a stream has no peers"};
  end_restore(stream.account, stream.name);
  const stream_config config = outline_stream_config(stream.name, stream.config);
  count_bytes(stream, config, 1);
  restores_[stream.account].put(stream, config);
  return {};
}

void meta_catalog::end_restore(const std::string& account, const std::string& name) {
  const assignment_ptr stream = find_restore(account, name);
  if (!stream) return;
  catalog_account& in = restores_.at(account);
  count_bytes(*stream, *in.registry.find(name), -1);
  in.erase(name);
  if (in.streams.empty()) restores_.erase(account);
}

assignment_ptr meta_catalog::find_restore(std::string_view account, std::string_view stream) const {
  const auto& streams = account_in(restores_, account).streams;
  const auto at = streams.find(stream);
  return at == streams.end() ? nullptr : at->second;
}

void meta_catalog::add_tombstone(stream_tombstone tombstone) {
  const std::uint64_t id = tombstone.id;
  erase_tombstone(id);
  ++deleted_[tombstone.account];
  tombstones_[id] = std::move(tombstone);
}

void meta_catalog::erase_tombstone(std::uint64_t id) {
  const auto gone = tombstones_.extract(id);
  if (gone && --deleted_.at(gone.mapped().account) == 0) deleted_.erase(gone.mapped().account);
}

std::uint64_t meta_catalog::weight_of_deleted(const std::string& account) const {
  const auto at = deleted_.find(account);
  return at == deleted_.end() ? 0 : at->second * catalog_weight(0);
}

bool meta_catalog::drop_gone_nodes(stream_tombstone& tombstone) const {
  std::erase_if(tombstone.nodes, [this](raft::node_id node) { return is_gone(node); });
  return !tombstone.nodes.empty();
}

result<void> meta_catalog::set_domain(const domain_state& next) {
  if (!speaks_level(next.level)) return error{errc::unavailable, later_level_text(next.level)};
  domain_ = next;
  for (auto at = tombstones_.begin(); at != tombstones_.end();)
    if (stream_tombstone& one = (at++)->second; !drop_gone_nodes(one)) erase_tombstone(one.id);
  return {};
}

const catalog_node* meta_catalog::find_node(std::string_view name) const {
  const catalog_node* found = nullptr;
  for (const auto& [id, node] : nodes_)
    if ((node.name == name || raft::to_text(id) == name)
        && (found == nullptr || is_gone(found->id)))
      found = &node;
  return found;
}

node_role meta_catalog::role_of(raft::node_id node) const {
  const auto at = std::ranges::find(domain_.departures, node, &node_departure::node);
  return at == domain_.departures.end() ? node_role::member : at->role;
}

void meta_catalog::confirm(const removals_done& done) {
  for (const std::uint64_t id : done.ids) {
    const auto at = tombstones_.find(id);
    if (at == tombstones_.end()) continue;
    std::erase(at->second.nodes, done.node);
    if (at->second.nodes.empty()) erase_tombstone(id);
  }
}

void meta_catalog::count(const stream_assignment& stream, const stream_config& config,
                         std::int64_t sign) {
  for (const raft::node_id node : stream.moves.leaving)
    loads_[node].leaving += sign;
  for (const raft::node_id peer : stream.peers) {
    node_load& load = loads_[peer];
    load.streams += sign;
    if (stream.peers.size() > 1) load.groups += sign;
    if (peer == stream.peers.front()) load.first_peer_of += sign;
  }
  count_bytes(stream, config, sign);
}

void meta_catalog::count_bytes(const stream_assignment& stream, const stream_config& config,
                               std::int64_t sign) {
  // Wraps instead of overflowing, so that a removal undoes any addition.
  const auto reserved =
      static_cast<std::uint64_t>(std::max<std::int64_t>(reserved_bytes_of(config), 0))
      * static_cast<std::uint64_t>(sign);
  for (const raft::node_id peer : stream.peers) {
    node_load& load = loads_[peer];
    std::int64_t& sum =
        config.storage == storage_type::memory ? load.reserved_memory : load.reserved_storage;
    sum = static_cast<std::int64_t>(static_cast<std::uint64_t>(sum) + reserved);
  }
}

assignment_ptr meta_catalog::find(std::string_view account_name, std::string_view stream) const {
  const auto& streams = account(account_name).streams;
  const auto at = streams.find(stream);
  return at == streams.end() ? nullptr : at->second;
}

node_load meta_catalog::load_of(raft::node_id node) const {
  const auto at = loads_.find(node);
  return at == loads_.end() ? node_load{} : at->second;
}

std::uint64_t meta_catalog::weight() const {
  std::uint64_t sum = tombstones_.size() * catalog_weight(0) + consumers_.weight();
  for (const auto& [name, in] : accounts_)
    sum += in.weight;
  return sum;
}

// Bytes.

namespace {

/// Without the bound that `field_reader` has for a list, since the writer has none.
template <class T>
std::vector<T> read_catalog_list(field_reader& in) {
  std::vector<T> list;
  std::uint64_t left = 0;
  for (in(left); left > 0 && in.is_ok(); --left)
    in(list.emplace_back());
  return list;
}

} // namespace

catalog_image meta_catalog::image() const {
  catalog_image out;
  for (const auto& [id, node] : nodes_)
    out.nodes.push_back(node);
  for (const auto& [name, in] : accounts_)
    for (const auto& [stream_name, stream] : in.streams)
      out.streams.push_back(stream);
  for (const auto& [id, tombstone] : tombstones_)
    out.tombstones.push_back(tombstone);
  out.domain = domain_;
  out.consumers = consumers_.image();
  if (*claims_ != claim_state{}) out.claims = claims_;
  for (const auto& [name, in] : restores_)
    for (const auto& [stream_name, stream] : in.streams)
      out.restores.push_back(stream);
  return out;
}

std::string catalog_image::encode() const {
  auto out = field_writer::marked(domain.level);
  out(nodes, streams.size());
  for (const assignment_ptr& stream : streams)
    out(*stream);
  out(tombstones, domain);
  for (const assignment_ptr& stream : streams)
    out(stream->moves);
  out.since(2, restores.size());
  for (const assignment_ptr& stream : restores)
    out.since(2, *stream);
  if (!consumers.empty() || claims) out.since(2, consumers);
  if (claims) out.since(first_cold_level, *claims);
  return out.take();
}

result<meta_catalog> meta_catalog::decode(std::string_view bytes) {
  domain_state state;
  std::vector<stream_assignment> restores;
  auto in = field_reader::marked(bytes);
  const auto members = read_catalog_list<catalog_node>(in);
  auto streams = read_catalog_list<stream_assignment>(in);
  const auto deleted = read_catalog_list<stream_tombstone>(in);
  if (!in.is_done()) {
    in(state);
    for (stream_assignment& stream : streams)
      in(stream.moves);
    if (in.level() >= 2) restores = read_catalog_list<stream_assignment>(in);
  }
  meta_catalog out;
  if (in.level() >= 2 && !in.is_done())
    for (const consumer_edit& list : read_catalog_list<consumer_edit>(in))
      out.consumers_.apply(list);
  claim_state claims;
  if (!in.is_done()) in.since(first_cold_level, claims);
  out.claims_ = std::make_shared<const claim_state>(std::move(claims));
  if (!in.is_done()) return error{errc::malformed, "the catalog is malformed"};
  if (auto ok = out.set_domain(state); !ok) return ok.error();
  for (const catalog_node& node : members)
    out.nodes_[node.id] = node;
  for (stream_assignment& stream : streams)
    if (auto ok = out.put(std::move(stream)); !ok) return ok.error();
  for (const stream_tombstone& tombstone : deleted)
    out.add_tombstone(tombstone);
  for (const stream_assignment& stream : restores)
    if (auto ok = out.begin_restore(stream); !ok) return ok.error();
  return out;
}

std::string encode_command(const catalog_command& command, level_number level) {
  auto out = field_writer::marked(level);
  out(command);
  if (const auto* stream = std::get_if<stream_assignment>(&command)) out(stream->moves);
  return out.take();
}

std::optional<catalog_command> decode_command(std::string_view bytes) {
  catalog_command command;
  auto in = field_reader::marked(bytes);
  in(command);
  if (auto* stream = std::get_if<stream_assignment>(&command); stream != nullptr && !in.is_done())
    in(stream->moves);
  if (!in.is_done()) return std::nullopt;
  return command;
}

std::string encode_snapshot(const catalog_snapshot& snapshot, level_number level) {
  if (!snapshot.image) return encode_fields(snapshot, level);
  return encode_fields(
      catalog_snapshot{snapshot.domain, snapshot.at, snapshot.members, snapshot.image->encode()},
      level);
}

std::optional<catalog_snapshot> decode_snapshot(std::string_view bytes) {
  auto snapshot = decode_fields<catalog_snapshot>(bytes);
  if (snapshot && !is_sorted(snapshot->members)) return std::nullopt;
  return snapshot;
}

result<found_catalog> parse_snapshot(std::string_view bytes, raft::domain_id domain) {
  auto snapshot = decode_snapshot(bytes);
  if (!snapshot || snapshot->domain != domain) return found_catalog{};
  auto catalog = meta_catalog::decode(snapshot->catalog);
  if (!catalog) return catalog.error();
  return found_catalog{parsed_catalog{std::move(*snapshot), std::move(*catalog)}};
}

} // namespace troupe::jetstream

#include "actors/jetstream/operator/cold_commands.hpp"

#include <caf/send.hpp>

#include <algorithm>
#include <charconv>
#include <chrono>
#include <map>
#include <ranges>
#include <thread>

#include "actors/jetstream/cold/cold_tools.hpp"
#include "actors/jetstream/operator/cold_chain.hpp"
#include "actors/jetstream/report/cluster_board.hpp"
#include "actors/observe/logger.hpp"
#include "actors/observe/units.hpp"
#include "actors/workers/awaited_answer.hpp"
#include "protocol/client/go_quote.hpp"
#include "storage/cold/cold_state.hpp"

namespace troupe::jetstream {
namespace {

using storage::blob_entry;
using storage::cold_head;
using storage::cold_row;
using named_stream = std::pair<std::string, std::string>; // account and name

constexpr std::chrono::minutes cold_answer_timeout{10};
constexpr std::chrono::seconds cold_inquiry_timeout{5}, cold_commit_timeout{30};
constexpr std::size_t max_named_objects = 20;

/// Returns the stream id of a prefix or of an object's name; 0 if it is neither.
std::uint64_t id_of_prefix(std::string_view name) {
  name = name.substr(0, name.find('/'));
  std::uint64_t id = 0;
  std::from_chars(name.data(), name.data() + name.size(), id, 16);
  return cold_prefix_of(id) == name ? id : 0;
}

std::string quoted_stream(const named_stream& name) {
  return go_quote(name.first + " > " + name.second);
}

class cold_command {
public:
  cold_command(const manager_parts& parts, const manager_handle& manager, const cold_handle& cold,
               cold_claims::report claims)
      : parts_(parts), manager_(manager), cold_(cold), tools_(*parts.storage->cold),
        claims_(std::move(claims)) {}

  result<std::string> check();
  result<std::string> claim();
  result<std::string> recover(const std::string& target);
  result<std::string> drop(const std::string& object);

private:
  /// Returns the streams of the node and of its cluster, by their ids.
  std::map<std::uint64_t, named_stream> streams() const;
  bool is_in_catalog(const named_stream& name) const;
  /// Waits some seconds for a state that no actor announces.
  bool comes_true(const std::function<bool()>& condition) const;
  const left_prefix* find_left(std::uint64_t id) const {
    const left_prefix* const own = file_->find_left(id);
    return own != nullptr ? own : claims_.state->find_left(id);
  }
  result<std::vector<std::uint64_t>> prefixes() const;
  result<cold_head> read_head(std::uint64_t id, const blob_entry& entry) const;
  /// Returns the stream that the last readable object names.
  result<named_stream> origin_of(std::uint64_t id, const std::vector<blob_entry>& objects) const;
  bool leads(const named_stream& name) const;
  result<known_objects> ask(std::uint64_t id, std::string drop) const;
  result<std::string> check_prefix(std::uint64_t id, const named_stream* stream);
  result<std::vector<std::string>> recoverable();
  result<void> recover_prefix(const std::string& target);
  result<void> write_rows(const stream_place& place, const std::vector<cold_head>& chain);
  void note_failure(const std::string& name, const error& why);

  const manager_parts& parts_;
  const manager_handle& manager_;
  const cold_handle& cold_;
  cold_tools& tools_;
  const cold_claims::report claims_;
  const claim_state_ptr file_ = parts_.storage->claims->state(); // the actor may not have seen it
  std::string text_;
  bool has_failed_ = false;
};

// Looking.

std::map<std::uint64_t, named_stream> cold_command::streams() const {
  std::map<std::uint64_t, named_stream> out;
  if (const auto& cluster = parts_.tools->cluster)
    for (const auto& one : cluster->board->with_directory([](auto& all) { return all.entries(); }))
      out[one.stream->id] = {one.stream->account, one.stream->name};
  const std::lock_guard lock(parts_.catalog->mutex);
  for (const auto& [account, of] : parts_.catalog->accounts)
    for (const auto& [name, stream] : of.streams)
      out[stream.id()] = {account, name};
  return out;
}

bool cold_command::is_in_catalog(const named_stream& name) const {
  const auto& cluster = parts_.tools->cluster;
  return cluster && cluster->board->with_directory([&](auto& all) { return all.find(name); });
}

bool cold_command::comes_true(const std::function<bool()>& condition) const {
  const auto deadline = std::chrono::steady_clock::now() + cold_commit_timeout;
  while (!condition()) {
    if (std::chrono::steady_clock::now() > deadline || tools_.watchers.stopping()) return false;
    std::this_thread::sleep_for(std::chrono::milliseconds(20));
  }
  return true;
}

result<std::vector<std::uint64_t>> cold_command::prefixes() const {
  const auto top = tools_.store->list({});
  if (!top) return top.error();
  std::vector<std::uint64_t> ids;
  for (const blob_entry& entry : *top)
    if (const std::uint64_t id = id_of_prefix(entry.name); id != 0 && entry.is_folder)
      ids.push_back(id);
  return ids;
}

result<cold_head> cold_command::read_head(std::uint64_t id, const blob_entry& entry) const {
  const std::string name = cold_prefix_of(id) + '/' + entry.name;
  const error damaged{errc::malformed, "the object is damaged"};
  if (entry.is_archived)
    return error{errc::unavailable, name + " is archived; restore it in the bucket first"};
  if (entry.size < storage::cold_head_prefix_bytes) return damaged;
  constexpr std::uint64_t usual_head_bytes = 4096;
  auto bytes = tools_.store->read(name, 0, std::min(entry.size, usual_head_bytes));
  const auto size = bytes ? storage::cold_head_size(*bytes) : bytes.error();
  if (!size) return size.error();
  if (*size > entry.size) return damaged;
  if (*size > bytes->size()) bytes = tools_.store->read(name, 0, *size);
  if (!bytes) return bytes.error();
  auto head =
      storage::decode_cold_head(std::string_view(*bytes).substr(0, *size), claims_.now.key.get());
  if (head && (head->row.name != name || head->row.size != entry.size)) return damaged;
  return head;
}

result<named_stream> cold_command::origin_of(std::uint64_t id,
                                             const std::vector<blob_entry>& objects) const {
  result<cold_head> head = error{errc::not_found, "it has no object"};
  for (auto at = objects.rbegin(); at != objects.rend(); ++at)
    if (head = read_head(id, *at); head || head.error().code != errc::malformed) break;
  if (!head) return head.error();
  return named_stream{head->origin.account, head->origin.stream};
}

bool cold_command::leads(const named_stream& name) const {
  return std::ranges::any_of(tools_.board.snapshot().streams, [&](const auto& one) {
    return one.is_leader && one.account == name.first && one.stream == name.second;
  });
}

result<known_objects> cold_command::ask(std::uint64_t id, std::string drop) const {
  awaited_answer<known_objects> answer;
  const bool drops = !drop.empty();
  tools_.inquiries.post(id, {std::move(drop), answer.reply()});
  auto known = answer.get(drops ? cold_commit_timeout : cold_inquiry_timeout);
  static_cast<void>(tools_.inquiries.take(id));
  return known;
}

// The commands.

result<std::string> cold_command::check_prefix(std::uint64_t id, const named_stream* stream) {
  const std::string prefix = cold_prefix_of(id);
  // The stream goes on during the listing, so it is asked before and after.
  const bool is_led = stream != nullptr && leads(*stream);
  const auto before = is_led ? ask(id, {}) : known_objects{};
  const auto objects = tools_.store->list(prefix);
  if (!objects) return objects.error();
  const auto after = is_led ? ask(id, {}) : known_objects{};
  double bytes = 0;
  std::map<std::string, std::uint64_t> listed;
  for (const blob_entry& one : *objects) {
    bytes += static_cast<double>(one.size);
    listed[prefix + '/' + one.name] = one.is_archived ? 0 : one.size;
  }
  std::string out =
      std::format("{}: {}, {}, ", prefix, observe::format_count(listed.size(), "object"),
                  observe::format_bytes(bytes));
  if (stream == nullptr) {
    const auto origin = origin_of(id, *objects);
    const std::string name = origin ? quoted_stream(*origin) : '(' + origin.error().context + ')';
    const left_prefix* const left = find_left(id);
    if (left == nullptr)
      return out + "of no stream; `troupe cold recover` brings back " + name + '\n';
    const std::uint64_t due = due_count(left->claim, claims_.now.to_wait);
    return out
           + std::format("of the deleted stream {}; they go in {} hours at the earliest\n", name,
                         due - std::min(due, claims_.now.counted + 1));
  }
  out += "of stream " + quoted_stream(*stream);
  if (!is_led || !before || !after) return out + "; only its leader can compare them with it\n";
  out += '\n';
  std::size_t named = 0;
  const auto name_one = [&](const std::string& name, std::string_view fault) {
    if (++named <= max_named_objects) out += std::format("  {} {}\n", go_quote(name), fault);
  };
  for (const auto& [name, size] : before->rows) {
    const auto found = listed.find(name);
    if (!after->rows.contains(name) || (found != listed.end() && found->second == size)) continue;
    has_failed_ = true;
    name_one(name, std::format("is {}: put it back, or give it up with `troupe cold drop`",
                               found == listed.end() ? "missing" : "damaged or archived"));
  }
  for (const auto& [name, size] : listed)
    if (!before->has(name) && !after->has(name))
      name_one(name, "is unknown to the stream, and is never deleted");
  if (named > max_named_objects) out += std::format("  and {} more\n", named - max_named_objects);
  return out;
}

result<std::string> cold_command::check() {
  const std::string& fault =
      claims_.missing_claim.empty() ? claims_.foreign_claim : claims_.missing_claim;
  const auto sole = tools_.claims.check_sole(*tools_.store);
  std::string out = std::format("{}: {}\n", tools_.options.url,
                                sole             ? "it has this cluster's claim, and no other"
                                : !fault.empty() ? fault
                                : tools_.options.read_only ? "this server only reads"
                                                           : sole.error().context);
  auto ids = prefixes();
  if (!ids) return ids.error();
  const auto all = streams();
  for (const auto& [id, name] : all)
    if (leads(name) && !std::ranges::contains(*ids, id)) ids->push_back(id);
  std::ranges::stable_partition(*ids, [&](std::uint64_t id) { return !all.contains(id); });
  for (const std::uint64_t id : *ids) {
    const auto lines = check_prefix(id, all.contains(id) ? &all.at(id) : nullptr);
    if (!lines) return lines.error();
    out += *lines;
  }
  if (has_failed_) return error{errc::io_failed, out.substr(0, out.size() - 1)};
  return out;
}

result<std::string> cold_command::claim() {
  const auto ids = prefixes();
  if (!ids) return ids.error();
  // At a wrong url the listing has none of the cluster's objects.
  const bool has_objects = std::ranges::any_of(streams(), [&](const auto& one) {
    return std::ranges::contains(*ids, one.first) || tools_.board.bytes_of(one.second.first) > 0;
  });
  awaited_answer<void> done;
  caf::anon_send(cold_, take_over_claims{has_objects, done.reply()});
  if (const auto ok = done.get(cold_answer_timeout); !ok)
    return error{errc::io_failed, ok.error().context};
  if (!comes_true([this] { return tools_.claims.get().may_write; }))
    return error{errc::io_failed, "the claim is written, but this server does not find it yet"};
  log::warn("Cold storage: the operator has claimed {} for this cluster", tools_.options.url);
  return "This cluster has claimed " + tools_.options.url + ", and has deleted all other claims.\n";
}

result<std::string> cold_command::drop(const std::string& object) {
  const std::uint64_t id = id_of_prefix(object);
  const auto all = streams();
  if (!all.contains(id) || !storage::is_blob_name(object))
    return error{errc::not_found, "no stream has such an object: see `troupe cold check`"};
  if (!leads(all.at(id)))
    return error{errc::unavailable, "run this on the leader of " + quoted_stream(all.at(id))};
  // Without the claim, all objects may seem to be missing.
  if (auto ok = tools_.claims.check_sole(*tools_.store); !ok) return ok.error();
  bool is_bad = false;
  for (const observe::cold_stream_snapshot& one : tools_.board.snapshot().streams)
    is_bad |= std::ranges::contains(one.bad_objects, object, &observe::bad_cold_object::name);
  // A read of its last byte also finds an object that was cut short.
  const auto known = ask(id, {});
  if (!known) return known.error();
  const auto byte =
      tools_.store->read(object, known->rows.contains(object) ? known->rows.at(object) - 1 : 0, 1);
  is_bad |= !byte && byte.error().code == errc::io_failed;
  if (!is_bad && byte)
    return error{errc::unavailable, "the object is there, and no reader has found it damaged"};
  if (!is_bad && byte.error().code != errc::not_found)
    return error{errc::unavailable, byte.error().context};
  if (const auto done = ask(id, object); !done) return done.error();
  return "Stream " + quoted_stream(all.at(id)) + " has lost the messages of " + object + ".\n";
}

// Recovery.

void cold_command::note_failure(const std::string& name, const error& why) {
  text_ += std::format("{} is NOT recovered: {}\n", go_quote(name), why.context);
  has_failed_ = true;
}

/// Returns the prefixes without a stream, but for those of deleted streams and of namesakes.
result<std::vector<std::string>> cold_command::recoverable() {
  const auto ids = prefixes();
  if (!ids) return ids.error();
  const auto all = streams();
  std::map<named_stream, std::vector<std::string>> by_name;
  for (const std::uint64_t id : *ids) {
    if (all.contains(id) || find_left(id) != nullptr) continue;
    const auto objects = tools_.store->list(cold_prefix_of(id));
    if (objects && objects->empty()) continue;
    const auto origin = objects ? origin_of(id, *objects) : objects.error();
    if (origin) by_name[*origin].push_back(cold_prefix_of(id));
    else note_failure(cold_prefix_of(id), origin.error());
  }
  std::vector<std::string> out;
  for (const auto& [name, found] : by_name) {
    if (found.size() == 1) out.push_back(found.front());
    else
      note_failure(name.first + " > " + name.second,
                   {errc::unavailable, std::format("name one of its prefixes: {:n:}", found)});
  }
  return out;
}

result<std::string> cold_command::recover(const std::string& target) {
  if (!claims_.now.may_write && !(tools_.options.read_only && claims_.missing_claim.empty()))
    return error{errc::unavailable,
                 "this server has not found its cluster's claim. After the loss of all disks, run "
                 "`troupe cold claim` first"};
  const auto targets = target == "*" ? recoverable() : std::vector{target};
  if (!targets) return targets.error();
  for (const std::string& one : *targets)
    if (const auto ok = recover_prefix(one); !ok) note_failure(one, ok.error());
  if (has_failed_) return error{errc::io_failed, text_.substr(0, text_.size() - 1)};
  return text_.empty() ? "No prefix is without its stream.\n" : text_;
}

result<void> cold_command::recover_prefix(const std::string& target) {
  const std::uint64_t id = id_of_prefix(target);
  if (id == 0) return error{errc::not_found, "this is no prefix: see `troupe cold check`"};
  if (streams().contains(id))
    return error{errc::unavailable, "a stream has this prefix. If it has lost its cold messages, "
                                    "back it up and delete it first"};
  awaited_answer<void> kept, ended;
  caf::anon_send(cold_, propose_claim_edit{left_prefix{id, prefix_stage::kept}, kept.reply()});
  if (auto ok = kept.get(cold_answer_timeout); !ok) return ok;
  if (find_left(id) != nullptr) text_ += "The deletion of " + target + " is cancelled.\n";
  const auto objects = tools_.store->list(cold_prefix_of(id));
  if (!objects) return objects.error();
  std::vector<cold_head> heads;
  for (const blob_entry& entry : *objects) {
    auto head = read_head(id, entry);
    if (head) heads.push_back(std::move(*head));
    else if (head.error().code != errc::malformed) return head.error();
    else note_failure(cold_prefix_of(id) + '/' + entry.name, head.error());
  }
  const auto chain = chain_objects(std::move(heads), target.contains('/') ? target : "");
  if (!chain) return chain.error();
  const storage::cold_origin& origin = chain->back().origin;
  const auto config = read_stream_config(origin.config);
  if (!config) return config.error();
  const named_stream name{origin.account, config->name};
  if (is_in_catalog(name))
    return error{errc::unavailable, "another stream has the name " + quoted_stream(name)};
  awaited_answer<stream_place> begun;
  caf::anon_send(manager_, begin_recovery{name.first, *config, id, chain->front().row.first_time,
                                          begun.reply()});
  const auto place = begun.get(cold_answer_timeout);
  if (!place) return place.error();
  const auto written = write_rows(*place, *chain);
  caf::anon_send(manager_, end_recovery{name.first, name.second, id, static_cast<bool>(written),
                                        ended.reply()});
  if (auto ok = ended.get(cold_answer_timeout); !written || !ok) return written ? ok : written;
  if (const auto& cluster = parts_.tools->cluster;
      cluster && cluster->board->has_catalog() && !comes_true([&] { return is_in_catalog(name); }))
    return error{errc::io_failed, "the cluster has not adopted it yet: see the meta leader's log"};
  const std::string line =
      std::format("Stream {} is recovered from {}, with the sequences {} to {}",
                  quoted_stream(name), observe::format_count(chain->size(), "object"),
                  value(chain->front().row.first), value(chain->back().row.end) - 1);
  log::warn("{}", line);
  text_ += line + ". Its later messages and its consumers are missing.\n";
  for (const auto& [one, next] : *chain | std::views::pairwise)
    if (next.row.number != one.row.number + 1)
      text_ +=
          std::format("No object has its sequences {} to {}: they were removed, or are LOST.\n",
                      value(one.row.end), value(next.row.first) - 1);
  return {};
}

result<void> cold_command::write_rows(const stream_place& place,
                                      const std::vector<cold_head>& chain) {
  const storage::stream_files files{place.files.get(), place.store.directory, place.store.key};
  storage::cold_record state{0, chain.back().row.end, chain.back().row.number, {}};
  for (const cold_head& head : chain) {
    const cold_row& row = head.row;
    const auto directory =
        tools_.store->read(row.name, row.index_offset, storage::cold_directory_bytes(row));
    if (!directory) return directory.error();
    if (const auto table = storage::chunk_table::of(row, *directory); !table) {
      note_failure(row.name, table.error());
      continue;
    }
    if (auto ok =
            replace_file(*files.system, files.list_path(row.salt), cold_list_of(row, *directory));
        !ok)
      return ok;
    state.changes.emplace_back(storage::cold_stored{row, {}, {}});
    state.progress.row_sum += row.salt;
  }
  return install_cold_state(files, std::move(state));
}

} // namespace

result<std::string> run_cold_command(const manager_parts& parts, const manager_handle& manager,
                                     const cold_handle& cold, std::string_view verb,
                                     const std::string& target) {
  const cold_claims::report claims = parts.storage->cold->claims.whole();
  if (!claims.state)
    return error{errc::unavailable,
                 claims.missing_claim.empty()
                     ? "the server does not have its cluster's catalog: see /healthz"
                     : claims.missing_claim};
  cold_command command(parts, manager, cold, claims);
  if (verb == "check") return command.check();
  if (verb == "claim") return command.claim();
  if (verb == "recover") return command.recover(target);
  if (verb == "drop") return command.drop(target);
  return error{errc::malformed, "there is no such command"};
}

} // namespace troupe::jetstream

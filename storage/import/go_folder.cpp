#include "storage/import/go_folder.hpp"

#include <algorithm>
#include <deque>
#include <utility>

#include "protocol/client/go_quote.hpp"
#include "protocol/jetstream/line_rules.hpp"
#include "storage/bytes.hpp"

namespace troupe::storage {
namespace {

bool has_entry(const std::vector<directory_entry>& entries, std::string_view name) {
  return std::ranges::find(entries, name, &directory_entry::name) != entries.end();
}

bool is_readable_file(file_system& files, const std::string& path) {
  const auto opened = files.open(path);
  return opened && read_part(**opened, 0, 1);
}

/// Symbolic links count as folders, also broken ones: their stream may lie on a missing disk.
result<std::vector<std::string>> all_go_folders(file_system& files, const std::string& path) {
  const auto entries = files.list(path);
  if (!entries && entries.error().code != errc::not_found) return entries.error();
  std::vector<std::string> names;
  if (!entries) return names;
  for (const directory_entry& entry : *entries)
    if (entry.is_directory || !is_readable_file(files, path + "/" + entry.name))
      names.push_back(entry.name);
  return names;
}

/// nats-server renames the folder of a stream to begin with a dot before it removes it.
result<std::vector<std::string>> go_folders(file_system& files, const std::string& path) {
  auto names = all_go_folders(files, path);
  if (names) std::erase_if(*names, [](const std::string& name) { return name.starts_with('.'); });
  return names;
}

/// Each slash in an account's name gives a level of folders. Another store and the snapshots of a
/// file system, such as `.zfs`, have the same shape, but are no accounts.
bool continues_account_name(std::string_view account, const directory_entry& entry) {
  constexpr int most_slashes = 4;
  return entry.is_directory && entry.name != "streams" && entry.name != "jetstream"
         && entry.name != "_js_" && !entry.name.starts_with('.') && account != "jetstream"
         && !account.starts_with('.') && std::ranges::count(account, '/') < most_slashes;
}

result<go_meta> read_meta_inf(file_system& files, const std::string& folder) {
  const auto entries = files.list(folder);
  if (!entries) return entries.error();
  if (has_entry(*entries, "meta.key"))
    return error{errc::unauthorized, "nats-server has encrypted it: move it with `nats backup "
                                     "stream` and `nats backup restore stream`"};
  const auto text = read_file(files, folder + "/meta.inf");
  if (!text) return text.error();
  auto meta = read_go_meta(*text);
  if (!meta) return error{errc::malformed, folder + "/meta.inf: " + meta.error().context};
  return meta;
}

/// Returns the time of creation.
template <class Config>
result<int64_t> read_go_config(file_system& files, const std::string& folder,
                               result<Config> (*decode)(std::string_view), Config& config) {
  const auto meta = read_meta_inf(files, folder);
  if (!meta) return meta.error();
  auto decoded = decode(meta->config);
  if (!decoded) return error{errc::malformed, folder + "/meta.inf: " + decoded.error().context};
  config = std::move(*decoded);
  return meta->created;
}

/// A compressed block ends with the same checksum as the plain one.
result<uint64_t> last_record_sum(file_system& files, const std::string& folder) {
  const auto blocks = list_go_blocks(files, folder);
  if (!blocks) return blocks.error();
  for (auto at = blocks->rbegin(); at != blocks->rend(); ++at) {
    const auto block = files.open(at->second);
    const auto size = block ? (*block)->size() : block.error();
    if (!size) return size.error();
    if (*size < sizeof(uint64_t)) continue;
    const auto sum = read_part(**block, *size - sizeof(uint64_t), sizeof(uint64_t));
    if (!sum) return sum.error();
    return format::byte_reader{*sum}.fixed<uint64_t>();
  }
  return uint64_t{0};
}

error unfit_for_import(const std::string& what, const api_error& why) {
  return {errc::malformed,
          what + ": " + go_quote(to_text(why)) + "; correct it in nats-server, and import again"};
}

result<go_consumer> read_go_consumer(file_system& files, const go_folder& stream,
                                     const std::string& name) {
  const std::string folder = stream.path + "/obs/" + name;
  go_consumer consumer;
  consumer.name = name;
  const auto created = read_go_config(files, folder, read_consumer_config, consumer.config);
  if (!created) return created.error();
  consumer.created = *created;
  consumer_config as_stored = consumer.config; // under the name of its folder
  as_stored.name = name;
  if (const auto why = check_consumer_lines(as_stored))
    return unfit_for_import("consumer " + go_quote(name), *why);
  consumer.replicas = consumer.config.num_replicas;
  if (consumer.replicas > 1) consumer.config.num_replicas = 0;
  const auto bytes = read_file(files, folder + "/o.dat");
  if (!bytes && bytes.error().code == errc::not_found) return consumer;
  if (!bytes) return bytes.error();
  auto state = read_go_consumer_state(*bytes);
  if (!state)
    return error{errc::malformed, folder + "/o.dat: " + state.error().context
                                      + "; without this file the consumer starts again"};
  consumer.state = std::move(*state);
  consumer.has_state = true;
  return consumer;
}

result<void> add_go_sources(file_system& files, const go_folder& folder, go_stream_setup& setup) {
  if (setup.config.sources.empty()) return {};
  const std::string path = folder.path + "/sources.db";
  const auto bytes = read_file(files, path);
  if (!bytes) return bytes.error().code == errc::not_found ? result<void>{} : bytes.error();
  auto found = read_go_sources(*bytes);
  if (!found) {
    setup.notes.push_back(path + ": " + found.error().context
                          + "; each source goes on behind its last copy");
    return {};
  }
  setup.sources.last = found->last;
  for (const stream_source& source : setup.config.sources) {
    const auto at = std::ranges::find(found->positions, source_key(source), &source_position::key);
    // nats-server writes 0 for a position that it does not know.
    if (at != found->positions.end() && at->sequence > 0) setup.sources.positions.push_back(*at);
  }
  return {};
}

} // namespace

result<go_store> list_go_store(file_system& files, const std::string& root) {
  const auto folders = all_go_folders(files, root);
  if (!folders) return folders.error();
  go_store store;
  for (std::deque<std::string> accounts(folders->begin(), folders->end()); !accounts.empty();
       accounts.pop_front()) {
    const std::string account = accounts.front();
    if (account == "lost+found") continue;
    const std::string path = (root + "/").append(account);
    const auto entries = files.list(path);
    if (!entries) return entries.error();
    if (has_entry(*entries, "store.meta")) continue; // a store of Troupe
    if (has_entry(*entries, "_js_")) store.meta_group = path + "/_js_/_meta_";
    for (const directory_entry& entry : *entries)
      if (continues_account_name(account, entry)) accounts.push_back(account + "/" + entry.name);
    const auto names = go_folders(files, path + "/streams");
    if (!names) return names.error();
    for (const std::string& name : *names)
      store.streams.push_back({account, name, (path + "/streams/").append(name)});
  }
  return store;
}

/// The file has the time at which the server began its log, in nanoseconds.
std::string read_go_server_mark(file_system& files, const std::string& meta_group) {
  auto text = read_file(files, meta_group + "/meta.inf");
  return text ? std::move(*text) : "";
}

result<std::map<uint64_t, std::string>> list_go_blocks(file_system& files,
                                                       const std::string& folder) {
  const auto entries = files.list(folder);
  if (!entries) return entries.error();
  std::map<uint64_t, std::string> blocks;
  for (const directory_entry& entry : *entries)
    if (const uint64_t number = file_number(entry.name, ".blk"); number != 0)
      blocks[number] = folder + "/" + entry.name;
  return blocks;
}

bool has_stale_index(file_system& files, const std::string& folder) {
  const auto blocks = list_go_blocks(files, folder + "/msgs");
  if (!blocks || blocks->empty() || is_readable_file(files, folder + "/meta.key")) return false;
  const uint64_t number = blocks->rbegin()->first;
  const auto sum = last_record_sum(files, folder + "/msgs");
  if (!sum || *sum == 0) return false;
  std::string wanted;
  format::put_fixed(wanted, *sum);
  // 2.9 has two files for a block, and does not always renew the first.
  const std::string block = folder + "/msgs/" + std::to_string(number);
  for (const std::string& path : {folder + "/msgs/index.db", block + ".idx", block + ".fss"})
    if (const auto index = read_file(files, path);
        index && index->find(wanted) != std::string::npos)
      return false;
  return true;
}

result<go_mark> read_go_mark(file_system& files, const go_folder& folder) {
  const auto meta = read_meta_inf(files, folder.path);
  if (!meta) return meta.error();
  const auto sum = last_record_sum(files, folder.path + "/msgs");
  if (!sum) return sum.error();
  return go_mark{meta->created, *sum};
}

result<go_stream_setup> read_go_setup(file_system& files, const go_folder& folder) {
  go_stream_setup setup;
  const auto created = read_go_config(files, folder.path, read_stream_config, setup.config);
  if (!created) return created.error();
  if (setup.config.name != folder.name)
    return error{errc::malformed, "meta.inf names another stream"};
  if (const auto why = check_stream_lines(setup.config))
    return unfit_for_import("its configuration", *why);
  setup.replicas = std::exchange(setup.config.num_replicas, 1);
  const auto sum = last_record_sum(files, folder.path + "/msgs");
  if (!sum) return sum.error();
  setup.mark = {*created, *sum};
  const auto names = go_folders(files, folder.path + "/obs");
  if (!names) return names.error();
  // A stream without one of its consumers might drop the messages that only this one needs.
  for (const std::string& name : *names) {
    auto consumer = read_go_consumer(files, folder, name);
    if (!consumer) return consumer.error();
    setup.consumers.push_back(std::move(*consumer));
  }
  if (auto done = add_go_sources(files, folder, setup); !done) return done.error();
  return setup;
}

} // namespace troupe::storage

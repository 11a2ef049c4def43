#include "storage/tools/store_import.hpp"

#include <set>
#include <utility>
#include <vector>

#include "protocol/client/go_quote.hpp"
#include "protocol/jetstream/consumer_config.hpp"
#include "protocol/jetstream/line_rules.hpp"
#include "protocol/jetstream/stream_config.hpp"
#include "storage/consumer_log.hpp"
#include "storage/import/go_format.hpp"
#include "storage/import/go_stream.hpp"
#include "storage/store_directory.hpp"

namespace troupe::storage {
namespace {

/// Returns the time of creation.
template <class Config>
result<int64_t> read_meta_inf(file_system& files, const std::string& folder,
                              result<Config> (*decode)(std::string_view), Config& config) {
  if (files.open(folder + "/meta.key"))
    return error{errc::unauthorized, "nats-server has encrypted it: move it with `nats stream "
                                     "backup` and `nats stream restore`"};
  const auto text = read_file(files, folder + "/meta.inf");
  if (!text) return text.error();
  const auto meta = read_go_meta(*text);
  auto decoded = meta ? decode(meta->config) : meta.error();
  if (!decoded) return error{errc::malformed, folder + "/meta.inf: " + decoded.error().context};
  config = std::move(*decoded);
  return meta->created;
}

error unfit_for_import(const std::string& what, const api_error& why) {
  return {errc::malformed,
          what + ": " + go_quote(to_text(why)) + "; correct it in nats-server, and import again"};
}

/// nats-server renames a folder to begin with a dot before it removes it.
result<std::vector<std::string>> go_folders(file_system& files, const std::string& path) {
  const auto entries = files.list(path);
  if (!entries && entries.error().code != errc::not_found) return entries.error();
  std::vector<std::string> names;
  if (entries)
    for (const directory_entry& entry : *entries)
      if (!entry.name.starts_with('.')
          && (entry.is_directory || files.list(path + "/" + entry.name)))
        names.push_back(entry.name);
  return names;
}

class stream_import {
public:
  stream_import(const tool_context& tool, store_directory& into, file_system& source,
                std::string folder, std::string label)
      : tool_(tool), into_(into), source_(source), folder_(std::move(folder)),
        label_(std::move(label)) {}

  result<void> run(const std::string& account, const std::string& name) {
    const auto created = read_meta_inf(source_, folder_, read_stream_config, config_);
    if (!created) return created.error();
    if (config_.name != name) return error{errc::malformed, "meta.inf names another stream"};
    if (const auto why = check_stream_lines(config_))
      return unfit_for_import("its configuration", *why);
    if (std::exchange(config_.num_replicas, 1) > 1)
      tool_.print(label_ + "has one replica from now on");
    // Without a configuration it does not exist yet.
    auto meta = into_.create(account, name, "", *created);
    if (!meta) return meta.error();
    auto done = fill(*meta);
    if (!done) (void)into_.remove(meta->id);
    return done;
  }

private:
  result<void> fill(stream_meta& meta) {
    store_options options;
    options.directory = into_.directory_of(meta.id);
    options.stream_id = meta.id;
    options.key = meta.key;
    const auto opened = stream_store::open(*tool_.files, options);
    if (!opened) return opened.error();
    stream_store& store = **opened;
    const auto notes = copy_go_messages(source_, folder_, meta.name, store);
    if (!notes) return notes.error();
    for (const std::string& note : *notes)
      tool_.problem(label_ + note);
    if (auto done = finish_messages(store); !done) return done;

    const auto log = consumer_log::open(*tool_.files, options.directory, {}, meta.key);
    if (!log) return log.error();
    const auto consumers = go_folders(source_, folder_ + "/obs");
    if (!consumers) return consumers.error();
    // A stream without one of its consumers might drop the messages that only this one needs.
    for (const std::string& name : *consumers)
      if (auto done = copy_consumer(name, store, **log); !done) return done;
    if (const auto job = (*log)->take_job()) {
      if (auto done = job->run(); !done) return done;
      if (job->disk_is_full()) return error{errc::limit_exceeded, "no space left on the disk"};
    }
    meta.config = to_json(config_);
    if (auto done = into_.update(meta); !done) return done;
    tool_.print(label_ + "imported " + std::to_string(store.totals().messages) + " messages, "
                + std::to_string(consumers->size()) + " consumers");
    return {};
  }

  /// Compresses and summarizes, so that the first start is as quick as any other.
  result<void> finish_messages(stream_store& store) const {
    store.set_compression(config_.compression == store_compression::s2);
    while (const auto work = store.plan_compaction()) {
      if (auto done = work->run(); !done) return done;
      store.compacted(*work);
      if (auto done = store.commit_here(); !done) return done;
    }
    store.rest();
    return store.commit_here();
  }

  result<void> copy_consumer(const std::string& name, const stream_store& store,
                             consumer_log& log) {
    const std::string folder = folder_ + "/obs/" + name;
    consumer_config config;
    const auto created = read_meta_inf(source_, folder, read_consumer_config, config);
    if (!created) return created.error();
    consumer_config as_stored = config; // under the name of its folder
    as_stored.name = name;
    if (const auto why = check_consumer_lines(as_stored))
      return unfit_for_import("consumer " + go_quote(name), *why);
    if (config.num_replicas > 1) config.num_replicas = 0;
    const auto bytes = read_file(source_, folder + "/o.dat");
    if (!bytes && bytes.error().code != errc::not_found) return bytes.error();
    auto state = read_go_consumer_state(bytes ? *bytes : "");
    if (!state)
      return error{errc::malformed, folder + "/o.dat: " + state.error().context
                                        + "; without this file the consumer starts again"};
    std::erase_if(state->pending, [&](const pending_message& m) {
      return m.time == 0 && !store.contains(m.stream);
    });
    log.reset(log.create(name, to_json(config), *created), *state);
    return {};
  }

  const tool_context& tool_;
  store_directory& into_;
  file_system& source_;
  std::string folder_, label_;
  stream_config config_;
};

} // namespace

result<void> import_store(const tool_context& tool, file_system& source, const std::string& from) {
  const std::string root = source.list(from + "/jetstream") ? from + "/jetstream/" : from + "/";
  const auto accounts = go_folders(source, root);
  if (!accounts) return accounts.error();
  std::vector<std::pair<std::string, std::string>> found;
  for (const std::string& account : *accounts) {
    const auto names = go_folders(source, root + account + "/streams");
    if (!names) return names.error();
    if (source.open(root + account + "/store.meta")) continue; // a store of Troupe
    for (const std::string& name : *names)
      found.emplace_back(account, name);
  }
  if (found.empty())
    return error{errc::not_found, from + " has no streams: name the store_dir of nats-server"};

  const auto into = store_directory::open(*tool.files, tool.store_dir, tool.keys);
  if (!into) return into.error();
  for (const std::string& note : (*into)->notes())
    tool.problem(note);
  std::set<std::pair<std::string, std::string>> known;
  for (const stream_meta& meta : (*into)->streams())
    if (!meta.config.empty()) known.emplace(meta.account, meta.name);
    else if (auto done = (*into)->remove(meta.id); !done) return done;
  for (const auto& [account, name] : found) {
    const std::string label = (account + " > ").append(name).append(": ");
    stream_import one{tool, **into, source, (root + account + "/streams/").append(name), label};
    if (known.contains({account, name})) tool.print(label + "left out, the store has it already");
    else if (auto done = one.run(account, name); !done)
      tool.problem(label + "not imported: " + done.error().context);
  }
  return {};
}

} // namespace troupe::storage

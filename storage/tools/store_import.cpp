#include "storage/tools/store_import.hpp"

#include <algorithm>
#include <memory>
#include <optional>
#include <utility>
#include <vector>

#include "storage/consumer_log.hpp"
#include "storage/import/copy_origin.hpp"
#include "storage/import/go_assignments.hpp"
#include "storage/import/go_folder.hpp"
#include "storage/import/go_recovery.hpp"
#include "storage/import/go_stream.hpp"
#include "storage/source_checkpoint.hpp"
#include "storage/store_directory.hpp"
#include "storage/stream_folder.hpp"
#include "storage/tools/cluster_gaps.hpp"
#include "storage/tools/dry_run_file_system.hpp"
#include "storage/tools/import_record.hpp"
#include "storage/tools/stream_comparison.hpp"

namespace troupe::storage {
namespace {

constexpr std::string_view replace_advice =
    "; --replace puts the store's stream aside and imports that of nats-server";
constexpr std::string_view cluster_advice =
    "; import all servers into an empty folder, first the one that is furthest ahead";

struct import_context {
  const tool_context& tool;
  file_system& source;
  store_directory& into;
  import_record& record;
  on_difference policy;
  std::string_view advice; // for a difference
  const go_recovery& recovery;
  std::string member; // stands for the server's name; empty: it was in no cluster
};

class stream_import {
public:
  stream_import(const import_context& context, const go_folder& folder)
      : context_(context), tool_(context.tool), folder_(folder),
        label_(folder.account + " > " + folder.name + ": "), unchanged_(*tool_.files) {}

  /// `known`: the store's stream of that name, or null. Returns the stream that was created.
  std::optional<stream_meta> run(const stream_meta* known) {
    if (const auto done = import(known); !done)
      tool_.problem(label_ + "not imported: " + done.error().context);
    for (const std::string& note : theirs_.notes)
      tool_.problem(label_ + note);
    return created_;
  }

private:
  void report(std::string_view kind, std::string text, tool_counts counts = {}) const {
    tool_.report({kind, folder_.account, folder_.name, std::move(text), std::move(counts)});
  }

  tool_counts totals() const {
    return {{"messages", messages_.messages}, {"consumers", theirs_.consumers.size()}};
  }

  result<void> import(const stream_meta* known) {
    auto setup = context_.recovery.read_setup(folder_);
    if (!setup) return setup.error();
    theirs_ = std::move(*setup);
    if (known != nullptr) {
      const auto stays = reconcile(*known);
      if (!stays) return stays.error();
      if (*stays) return {};
    }
    // Without a configuration it does not exist yet.
    auto meta = context_.into.create(folder_.account, folder_.name, "", theirs_.mark.created);
    if (!meta) return meta.error();
    meta->config = to_json(theirs_.config);
    auto done = copy(*meta);
    if (done && known != nullptr) done = put_aside(*known);
    if (done) done = context_.into.update(*meta);
    if (!done) {
      (void)context_.into.remove(meta->id);
      return done;
    }
    if (is_one_of_several())
      report("note",
             "a cluster serves it with " + std::to_string(theirs_.replicas)
                 + " replicas once it has that many servers' copies; a server alone, with one");
    else if (theirs_.replicas > 1) report("note", "has one replica from now on");
    report("imported",
           "imported " + std::to_string(messages_.messages) + " messages, "
               + std::to_string(theirs_.consumers.size()) + " consumers",
           totals());
    note_in_record(*meta);
    created_ = std::move(*meta);
    return {};
  }

  // A stream that the store has already.

  /// False: it is to be replaced.
  result<bool> reconcile(const stream_meta& known) {
    const auto end = read_go_messages(context_.source, folder_.path, folder_.name,
                                      {[this](const message_view& m) { messages_.add(m); }, {}});
    if (!end) return end.error();
    messages_.last = end->last;
    const bool replaces = context_.policy == on_difference::replace;
    if (replaces && !is_exact_copy(known)) return false;
    add_notes(*end);
    if (replaces) confirm(known);
    else if (context_.record.has(folder_, theirs_.mark, content_for(known)))
      report("present", "left out, it was imported before and is unchanged in nats-server",
             totals());
    else if (auto done = merge(known); !done) return done.error();
    if (auto done = extend_origin(context_.into.directory_of(known.id)); !done) return done.error();
    return true;
  }

  bool is_exact_copy(const stream_meta& known) {
    const auto ours = inspect(known);
    const auto found = ours ? compare_streams(theirs_, messages_, *ours) : ours.error();
    return found && found->has_all() && !found->has_more;
  }

  /// Each server of a cluster has the consumers that were placed on it.
  result<void> merge(const stream_meta& known) {
    auto ours = inspect(known);
    auto found = ours ? compare_streams(theirs_, messages_, *ours) : ours.error();
    if (!found) return found.error();
    if (!found->difference.empty())
      return error{errc::malformed, found->difference.append(context_.advice)};
    const size_t missing = found->missing_consumers.size();
    if (const bool adds_sources = found->lacks_source_positions; adds_sources || missing > 0) {
      if (adds_sources) found->missing_consumers.push_back(source_checkpoint());
      if (auto done = add_consumers(*ours, found->missing_consumers); !done) return done;
      found = compare_streams(theirs_, messages_, *ours);
      if (!found) return found.error();
      if (!found->missing_consumers.empty() || found->lacks_source_positions)
        return error{errc::io_failed, "the consumers that were added cannot be read back"};
      if (missing > 0)
        report("added", "added " + std::to_string(missing) + " consumers",
               {{"consumers", missing}});
      if (adds_sources) report("added", "added the positions of its sources");
    }
    for (const std::string& difference : found->consumer_differences)
      tool_.problem((label_ + difference).append(context_.advice));
    if (found->has_all()) confirm(known);
    return {};
  }

  /// A stream that has been served has no origin any more.
  result<void> extend_origin(const std::string& directory) const {
    if (!is_one_of_several()) return {};
    auto stored = read_origin(*tool_.files, directory, tool_.keys);
    if (!stored) return stored.error();
    std::optional<copy_origin>& origin = *stored;
    return origin ? write_own_origin(directory, std::move(*origin)) : result<void>{};
  }

  void confirm(const stream_meta& known) {
    report("present",
           "left out, the store has its " + std::to_string(messages_.messages) + " messages and "
               + std::to_string(theirs_.consumers.size()) + " consumers",
           totals());
    note_in_record(known);
  }

  /// Into a store of its own, which the tools and a server can open.
  result<void> put_aside(const stream_meta& known) {
    const std::string from = context_.into.directory_of(known.id);
    const std::string folder = context_.into.path() + "/replaced" + from.substr(from.rfind('/'));
    const auto aside = store_directory::open(*tool_.files, folder, tool_.keys);
    if (!aside) return aside.error();
    if (auto done = move_stream_folder(*tool_.files, from, (*aside)->directory_of(known.id)); !done)
      return done;
    report("note",
           "the store's stream of this name is now in " + folder + ", a store_dir of its own");
    if (auto done = tool_.files->sync_directory((*aside)->path() + "/streams"); !done) return done;
    return tool_.files->sync_directory(context_.into.path() + "/streams");
  }

  // A new stream.

  result<void> copy(const stream_meta& meta) {
    if (auto done = copy_messages(meta); !done) return done;
    auto ours = inspect(meta);
    if (!ours) return ours.error();
    std::vector<stored_consumer> consumers;
    for (const go_consumer& consumer : theirs_.consumers) {
      auto one = imported_consumer(consumer, *ours->store);
      if (!one) return one.error();
      consumers.push_back(std::move(*one));
    }
    if (!theirs_.sources.positions.empty()) consumers.push_back(source_checkpoint());
    if (auto done = add_consumers(*ours, consumers); !done) return done;
    if (auto done = verify(*ours); !done || !is_one_of_several()) return done;
    const store_state all = ours->store->totals();
    const copy_extent extent{assigned_at(), value(all.first), value(all.last), all.messages,
                             !theirs_.notes.empty()};
    return write_own_origin(ours->directory, {theirs_.replicas, extent, {}, {}});
  }

  int64_t assigned_at() const {
    const result<go_assignments>& all = context_.recovery.assignments();
    if (!all) return 0;
    const auto found = all->find({folder_.account, folder_.name});
    return found == all->end() ? 0 : found->second.created;
  }

  result<void> copy_messages(const stream_meta& meta) {
    store_options options;
    options.directory = context_.into.directory_of(meta.id);
    options.stream_id = meta.id;
    options.key = meta.key;
    const auto opened = stream_store::open(*tool_.files, options);
    if (!opened) return opened.error();
    stream_store& store = **opened;
    messages_ = {};
    const auto end = copy_go_messages(context_.source, folder_.path, folder_.name, store,
                                      [this](const message_view& m) { messages_.add(m); });
    if (!end) return end.error();
    messages_.last = end->last;
    add_notes(*end);
    // Compresses and summarizes, so that the first start is as quick as any other.
    store.set_compression(theirs_.config.compression == store_compression::s2);
    while (const auto work = store.plan_compaction()) {
      if (auto done = work->run(); !done) return done;
      store.compacted(*work);
      if (auto done = store.commit_here(); !done) return done;
    }
    store.rest();
    return store.commit_here();
  }

  result<void> verify(const inspected_stream& ours) {
    const auto again = context_.recovery.read_setup(folder_);
    if (!again) return again.error();
    if (setup_hash(*again) != setup_hash(theirs_))
      return error{errc::unavailable, "it has changed during the import: stop nats-server first"};
    const auto found = compare_streams(theirs_, messages_, ours);
    if (!found) return found.error();
    if (found->has_all() && !found->has_more) return {};
    const std::string why = !found->difference.empty() ? found->difference
                            : found->consumer_differences.empty()
                                ? "it has other consumers or another end"
                                : found->consumer_differences.front();
    return error{errc::io_failed, "the copy was read back, and is wrong: " + why};
  }

  // Both.

  bool is_one_of_several() const { return !context_.member.empty() && theirs_.replicas > 1; }

  result<void> write_own_origin(const std::string& directory, copy_origin origin) const {
    origin.add_server(context_.member);
    for (const go_consumer& consumer : theirs_.consumers)
      if (consumer.replicas > 1) origin.consumer_replicas[consumer.name] = consumer.replicas;
    return write_origin(*tool_.files, directory, origin, tool_.keys);
  }

  result<inspected_stream> inspect(const stream_meta& meta) {
    inspected_stream stream{meta, context_.into.directory_of(meta.id), nullptr, {}, {}};
    if (auto done = open_inspected(unchanged_, stream); !done) return done.error();
    return stream;
  }

  /// Then reads all consumers of `ours` from the file again.
  result<void> add_consumers(inspected_stream& ours,
                             const std::vector<stored_consumer>& consumers) {
    if (ours.meta.group != 0)
      return error{errc::unavailable,
                   "it lacks consumers, and is replicated by now: create them through the API"};
    const auto log =
        consumer_log::open(*tool_.files, ours.directory, ours.store->totals().last, ours.meta.key);
    if (!log) return log.error();
    for (const stored_consumer& one : consumers)
      (*log)->reset((*log)->create(one.name, one.config, one.created), one.state);
    const auto job = (*log)->take_job();
    if (!job) return {};
    if (auto done = job->run(); !done) return done;
    if (job->disk_is_full()) return error{errc::limit_exceeded, "no space left on the disk"};
    return read_inspected_consumers(unchanged_, ours);
  }

  stored_consumer source_checkpoint() const {
    const go_sources& sources = theirs_.sources;
    return make_metadata(
        metadata_kind::sources,
        write_source_checkpoint(std::min(sources.last, messages_.last), sources.positions));
  }

  void add_notes(const go_stream_end& end) {
    theirs_.notes.insert(theirs_.notes.end(), end.notes.begin(), end.notes.end());
  }

  std::string content_for(const stream_meta& meta) const {
    content_hash hash = messages_.hash;
    return hash.add(value(messages_.last)).add(setup_hash(theirs_)).add(meta.id).text();
  }

  void note_in_record(const stream_meta& meta) {
    if (auto done = context_.record.add(folder_, theirs_.mark, content_for(meta)); !done)
      tool_.problem(label_ + "the import is not recorded: " + done.error().context);
  }

  const import_context& context_;
  const tool_context& tool_;
  const go_folder& folder_;
  std::string label_;
  dry_run_file_system unchanged_;
  go_stream_setup theirs_;
  message_digest messages_; // of nats-server
  std::optional<stream_meta> created_;
};

result<go_store> find_go_store(file_system& source, const std::string& from) {
  const auto inner = source.list(from + "/jetstream");
  if (!inner && inner.error().code != errc::not_found) return inner.error();
  auto found = list_go_store(source, inner ? from + "/jetstream" : from);
  if (found && found->streams.empty())
    return error{errc::not_found, from + " has no streams: name the store_dir of nats-server"};
  return found;
}

std::string read_member(file_system& source, const std::string& meta_group) {
  const std::string mark = read_go_server_mark(source, meta_group);
  return content_hash{}.add(mark.empty() ? meta_group : mark).text();
}

/// The log of a server that was stopped may end with changes that it has never confirmed.
result<void> check_recovery(const tool_context& tool, const go_recovery& recovery,
                            bool is_of_cluster, bool is_forced) {
  const std::string remedy =
      is_of_cluster ? "start all servers of nats-server's cluster without clients, wait until "
                      "`nats stream report` shows all replicas as current, stop them with SIGTERM, "
                      "and import each again into an empty folder"
                    : "start nats-server, stop it with SIGTERM, and import again";
  const std::vector<std::string> missing = recovery.find_missing();
  const bool refuses = !missing.empty() && recovery.has_crashed() && !is_forced;
  for (const std::string& line : missing)
    (refuses ? tool.problem : tool.warn)(line);
  if (refuses)
    return error{errc::unavailable,
                 "nothing was imported: nats-server has crashed or still runs, and may have "
                 "confirmed these changes. To recover them, "
                     + remedy + ". --force imports without them"};
  if (!missing.empty())
    tool.warn("this import lacks those changes. To recover any that were confirmed, " + remedy);
  else if (recovery.has_crashed() && is_of_cluster)
    tool.warn(
        "nats-server has crashed. If the other servers went on without this one, it may bring "
        "back messages or consumers that they have deleted. To rule that out, "
        + remedy);
  return {};
}

/// `streams`: all that the store has now.
void warn_of_cluster(const import_context& context, const std::string& meta_group,
                     const streams_by_name& streams) {
  const result<go_assignments>& cluster = context.recovery.assignments();
  const auto gaps = cluster
                        ? find_cluster_gaps(*cluster, *context.tool.files, context.into, streams)
                        : cluster.error();
  context.tool.warn("this is the store of one server of a cluster. Import those of all its servers "
                    "before Troupe starts, each on its own server or all into one folder: each "
                    "has only what was placed on it");
  if (!gaps)
    return context.tool.warn("cannot tell from " + meta_group
                             + " what is still missing: " + gaps.error().context
                             + ". No store has memory streams, or consumers with mem_storage");
  for (const std::string& gap : *gaps)
    context.tool.warn(gap);
}

} // namespace

result<void> import_store(const tool_context& tool, file_system& source, const std::string& from,
                          import_options options) {
  const auto theirs = find_go_store(source, from);
  if (!theirs) return theirs.error();
  const bool is_of_cluster = !theirs->meta_group.empty();
  if (is_of_cluster && options.policy == on_difference::replace)
    return error{errc::malformed,
                 (from + " is the store of one server of a cluster, so --replace would drop the "
                  + "consumers of the others")
                     .append(cluster_advice)};
  const go_recovery recovery{source, *theirs};
  if (auto ok = check_recovery(tool, recovery, is_of_cluster, options.is_forced); !ok) return ok;
  const auto into = store_directory::open(*tool.files, tool.store_dir, tool.keys);
  if (!into) return into.error();
  for (const std::string& note : (*into)->notes())
    tool.problem(note);
  auto record = import_record::read(*tool.files, **into);
  if (!record) return record.error();
  streams_by_name known;
  for (const stream_meta& meta : (*into)->streams())
    if (!meta.config.empty()) known[{meta.account, meta.name}] = meta;
    else if (auto done = (*into)->remove(meta.id); !done) return done;
  const std::string_view advice = is_of_cluster ? cluster_advice : replace_advice;
  const std::string member = is_of_cluster ? read_member(source, theirs->meta_group) : "";
  const import_context context{tool,           source, **into,   *record,
                               options.policy, advice, recovery, member};
  for (const go_folder& folder : theirs->streams) {
    const auto ours = known.find({folder.account, folder.name});
    const stream_meta* const meta = ours == known.end() ? nullptr : &ours->second;
    if (auto created = stream_import{context, folder}.run(meta))
      known[{folder.account, folder.name}] = std::move(*created);
  }
  if (is_of_cluster) warn_of_cluster(context, theirs->meta_group, known);
  return {};
}

} // namespace troupe::storage

#include "actors/jetstream/members/group_files.hpp"

#include <algorithm>
#include <future>

#include "actors/jetstream/replica/replica_notes.hpp"
#include "actors/observe/logger.hpp"
#include "actors/reactor/cluster_clock.hpp"
#include "actors/reactor/machine_port.hpp"
#include "protocol/jetstream/publish_headers.hpp"
#include "storage/consumer/consumer_file.hpp"
#include "storage/replica/mending.hpp"
#include "storage/replica/replica_files.hpp"

namespace troupe::jetstream {

namespace {

/// A sole voter appends an entry at each start, before it has looked at its files.
constexpr std::uint64_t beyond_first_entries = 1000;

result<std::vector<raft::log_entry>> read_entries_here(raft::log_writer& log, raft::group_id group,
                                                       raft::log_index from) {
  using entries = result<std::vector<raft::log_entry>>;
  constexpr std::size_t most_bytes = 4 << 20;
  const auto promise = std::make_shared<std::promise<entries>>();
  std::future<entries> read = promise->get_future();
  log.read(group, from, most_bytes, [promise](entries got) { promise->set_value(std::move(got)); });
  yield_until([&] { return read.wait_for(std::chrono::seconds(0)) == std::future_status::ready; });
  return read.get();
}

/// An opening repairs the file, so the stream's actor will not find this damage again.
void report_consumer_damage(const storage::consumer_log& consumers,
                            const storage::store_options& options) {
  for (const std::string& note : consumers.notes())
    log::warn("JetStream: {}", note);
  if (!consumers.notes().empty() && options.on_lost) options.on_lost({});
}

storage::apply_listener listener_of_ids(storage::stream_ids& ids) {
  return {
      [&ids](const storage::message_view& m) {
        const std::string_view id = read_publish_headers(m.headers).msg_id;
        if (!id.empty()) ids.note(id, m.sequence, m.time);
      },
      [&ids](std::string_view id, stream_seq seq, std::int64_t time) { ids.keep(id, seq, time); }};
}

} // namespace

result<group_files> group_files::open(storage::file_system& files,
                                      const storage::store_options& options, bool has_group,
                                      std::chrono::nanoseconds window,
                                      const std::shared_ptr<prepared_store>& prepared) {
  group_files out;
  if (prepared) {
    out.store_ = {prepared, prepared->messages.store.get()};
  } else {
    storage::store_options paging = options;
    paging.pages = static_cast<bool>(files.open(options.directory + "/cold.log"));
    auto opened = open_store(files, std::move(paging), window, cluster_time());
    if (!opened) return opened.error();
    for (const std::string& note : opened->store->recovery().notes)
      log::warn("JetStream: {}", note);
    out.store_ = std::move(opened->store);
  }
  // This forgets the deliveries of messages that a crash has taken.
  if (!has_group) {
    const auto plain = storage::consumer_log::open(
        files, options.directory, out.store_->totals().last, options.key, options.extent);
    if (!plain) return plain.error();
    report_consumer_damage(**plain, options);
  }
  auto consumers = storage::consumer_log::open_replicated(files, options.directory, options.key);
  if (!consumers) return consumers.error();
  report_consumer_damage(**consumers, options);
  const auto hole = storage::read_hole(files, options.directory);
  if (!hole) return hole.error();
  out.hole_ =
      (*consumers)->notes().empty() ? *hole : std::max(*hole, storage::hole_kind::consumers);
  out.on_lost_ = options.on_lost;
  out.consumers_ = std::move(*consumers);
  out.is_in_memory_ = options.kind == storage::medium::memory;
  return out;
}

result<void> group_files::write() {
  if (auto ok = store_->commit_here(); !ok) return ok;
  const auto job = consumers_->take_job();
  if (!job) return {};
  if (auto ok = job->run(); !ok) return ok;
  if (job->disk_is_full()) return error{errc::limit_exceeded, std::string(disk_full_text)};
  consumers_->committed(*job);
  return {};
}

result<void> group_files::accept_losses(const storage::checkpoint_record& checkpoint,
                                        raft::log_index last) {
  const replica_checkpoint promised = promised_by(checkpoint);
  if (on_lost_ && store_->mark().index < promised.marks.messages.index)
    log::warn("JetStream: the last segment in \"{}\" lacks its end, so removed messages may "
              "return. Check the disk",
              store_->files().directory);
  if (const stream_seq own = store_->totals().last; own < promised.last()) {
    if (on_lost_) on_lost_({own + 1, promised.last() - own});
    store_->skip(promised.last() - own, store_->marks().last_time);
  }
  // The entries' changes would not fit damaged consumers, so these stay as they are.
  if (hole_ >= storage::hole_kind::consumers
      || consumers_->mark().index < promised.marks.consumers.index) {
    if (on_lost_) on_lost_({});
    return replace_consumers({last + 1, raft::term_number{1}}, consumers_->take_entries());
  }
  return write();
}

result<void> group_files::apply_log(raft::log_writer& log, raft::group_id group) {
  if (is_in_memory_) return {}; // the log has only its vote
  const storage::stored_group stored = log.load(group);
  // The entries of a replica that awaits a transfer do not continue its files.
  if (!stored.checkpoint || stored.checkpoint->is_receiving || hole_ == storage::hole_kind::all)
    return {};
  const raft::log_index last = stored.before_entries.index + stored.entries.size();
  if (auto ok = accept_losses(*stored.checkpoint, last); !ok) return ok;
  for (raft::log_index done = stored.checkpoint->at.index; done < last;) {
    const auto entries = read_entries_here(log, group, done + 1);
    if (!entries) return entries.error();
    if (auto ok = apply(*entries); !ok) return ok;
    if (!entries->empty()) done = entries->back().at.index;
  }
  return {};
}

result<void> group_files::apply(std::span<const raft::log_entry> entries) {
  if (entries.empty() || hole_ == storage::hole_kind::all) return {};
  storage::replica_files replica(*store_, *consumers_);
  const storage::apply_listener listener = listener_of_ids(store_->ids());
  for (const raft::log_entry& entry : entries) {
    if (entry.kind != raft::entry_kind::command || !entry.body) continue;
    for (;;) { // only a store with cold messages is paged here
      const auto missing = replica.apply(entry.at, *entry.body, false, listener);
      if (!missing) return missing.error();
      if (!*missing) break;
      if (auto ok = store_->prefetch(**missing)(); !ok) return ok;
    }
  }
  return write();
}

result<void> group_files::replace_consumers(raft::log_position at,
                                            std::vector<storage::stored_consumer> all) {
  std::erase_if(all, [](const storage::stored_consumer& one) {
    return !storage::outlasts(one, storage::stream_passage::scaling);
  });
  std::uint32_t number = 0;
  for (storage::stored_consumer& one : all)
    one.number = storage::consumer_number{++number};
  if (auto ok = consumers_->install(at, storage::encode_consumers(all)); !ok) return ok;
  return write();
}

bool group_files::lacks_beginning(const storage::stored_group& stored) const {
  const raft::log_index last = stored.before_entries.index + stored.entries.size();
  return last != raft::log_index{}
         && value(std::max(last, store_->mark().index)) < beyond_first_entries;
}

result<void> group_files::leave_group() {
  if (hole_ != storage::hole_kind::none)
    if (auto ok = storage::close_hole(store_->files(), false); !ok) return ok;
  return replace_consumers({raft::log_index{1}, raft::term_number{1}}, consumers_->take_entries());
}

result<void> group_files::begin_group(const unfiled_state& unfiled) {
  std::vector<storage::stored_consumer> all = unfiled.complete(
      consumers_->take_entries(), is_in_memory_ ? storage::medium::memory : storage::medium::disk);
  const raft::log_position at{storage::cold_reach_of(*store_) + beyond_first_entries,
                              raft::term_number{1}};
  store_->set_mark(at);
  return replace_consumers(at, std::move(all));
}

} // namespace troupe::jetstream

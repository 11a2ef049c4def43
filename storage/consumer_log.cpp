#include "storage/consumer_log.hpp"

#include <algorithm>
#include <memory>
#include <string>
#include <string_view>
#include <utility>

#include "storage/group_commit.hpp"
#include "storage/journal.hpp"

namespace troupe::storage {
namespace {

/// Half of what a record can hold.
constexpr size_t most_entered_bytes = 128 << 20;

error too_many_changes() {
  return {errc::malformed, "the changes of the consumers exceed 128 MiB"};
}

} // namespace

// Jobs.

result<void> consumer_job::write() {
  auto done = file_->write(record_, shrinks_);
  if (!done) return done.error();
  written_ = std::move(*done);
  return {};
}

void consumer_job::offer(journal& shared) {
  if (sync_ && written_.in && written_.in->named) shared.offer(*written_.in);
}

result<void> consumer_job::prepare_sync(sync_list& list) {
  file_->list_sync(written_, sync_, list);
  return {};
}

result<void> consumer_job::sync() { return file_->sync(written_, sync_); }

result<void> consumer_job::finish() {
  if (auto done = file_->finish(written_, vouches_); !done) return done;
  extent_outcome_ = file_->record_extent(is_extent_due_ || vouches_);
  return {};
}

result<void> consumer_job::run() {
  commit_lane lane;
  commit_entry alone{.lane = &lane, .consumers = this};
  commit_group({&alone, 1});
  return alone.how;
}

// The log.

result<std::unique_ptr<consumer_log>> consumer_log::open(file_system& files,
                                                         const std::string& directory,
                                                         stream_seq last, data_key_ptr key,
                                                         extent_rule rule) {
  return load(files, directory, last, std::move(key), rule);
}

result<std::unique_ptr<consumer_log>>
consumer_log::open_replicated(file_system& files, const std::string& directory, data_key_ptr key) {
  return load(files, directory, std::nullopt, std::move(key), extent_rule::none);
}

result<std::unique_ptr<consumer_log>> consumer_log::load(file_system& files,
                                                         const std::string& directory,
                                                         std::optional<stream_seq> last,
                                                         data_key_ptr key, extent_rule rule) {
  auto opened = consumer_file::open(files, directory, last, std::move(key), rule);
  if (!opened) return opened.error();
  std::unique_ptr<consumer_log> log{new consumer_log};
  log->file_ = std::move(opened->file);
  log->consumers_ = std::move(opened->consumers);
  log->may_shrink_ = opened->may_shrink || !opened->is_vouched;
  log->unsynced_ = !opened->is_vouched;
  log->notes_ = std::move(opened->notes);
  log->mark_ = opened->mark;
  if (!last) {
    log->replayed_ = std::make_unique<consumer_replay>();
    log->replayed_->adopt(std::exchange(log->consumers_, {}));
  }
  for (const stored_consumer& consumer : log->consumers_)
    log->know(consumer);
  return log;
}

void consumer_log::know(const stored_consumer& consumer) {
  changes_.know(consumer.number, consumer.state.delivered);
  last_ = std::max(last_, consumer.number);
}

consumer_number consumer_log::create(std::string_view name, std::string_view config,
                                     int64_t created) {
  do
    last_ = consumer_number{static_cast<uint32_t>(last_) + 1};
  while (last_ == consumer_number{} || changes_.knows(last_)); // the numbers have wrapped
  changes_.create(last_, name, config, created);
  record_extent();
  return last_;
}

void consumer_log::update(consumer_number number, std::string_view config) {
  changes_.update(number, config);
}

void consumer_log::remove(consumer_number number) { changes_.remove(number); }

void consumer_log::delivered(consumer_number number, stream_seq stream, consumer_seq consumer,
                             int64_t time, uint32_t deliveries) {
  changes_.delivered(number, {stream, consumer, time, deliveries});
}

void consumer_log::acked(consumer_number number, stream_seq stream) {
  changes_.acked(number, stream);
}

void consumer_log::acked_up_to(consumer_number number, stream_seq stream, consumer_seq consumer) {
  changes_.acked_up_to(number, {consumer, stream});
}

void consumer_log::reset(consumer_number number, const consumer_state& state) {
  changes_.restart(number, state.ack_floor);
  for (const pending_message& message : state.pending)
    changes_.delivered(number, message);
  changes_.advance(number, state.delivered);
}

std::shared_ptr<consumer_job> consumer_log::take_job(stream_store::durability when) {
  const bool sync = when == stream_store::durability::now;
  const bool needs_mark = !replayed_ && changes_.has_held_message();
  std::string record = replayed_ ? std::exchange(entered_, {}) : changes_.take(std::move(spare_));
  if (needs_mark) append_mark(record, {});
  const bool is_last = std::exchange(vouches_, false) && (jobs_ > 0 || !record.empty());
  const bool tidies = is_last || shrinks_ != consumer_file::shrinking::none;
  if (record.empty() && !(sync && unsynced_) && !tidies) return nullptr;
  auto job = std::make_shared<consumer_job>();
  job->has_changes_ = !record.empty();
  job->vouches_ = tidies || (sync && record.empty());
  job->shrinks_ = std::exchange(shrinks_, consumer_file::shrinking::none);
  may_shrink_ = may_shrink_ || job->has_changes_;
  job->file_ = file_;
  job->record_ = std::move(record);
  job->sync_ = sync;
  job->is_extent_due_ = sync && std::exchange(is_extent_due_, false);
  job->number_ = ++jobs_;
  unsynced_ = !sync;
  return job;
}

void consumer_log::shrink(bool is_stream_empty) {
  if (!may_shrink_) return;
  shrinks_ = is_stream_empty ? consumer_file::shrinking::fully : consumer_file::shrinking::lightly;
  may_shrink_ = !is_stream_empty;
}

void consumer_log::committed(consumer_job& job) {
  if (job.disk_is_full()) unsynced_ = true;
  if (!replayed_) spare_ = std::move(job.record_);
}

// Replication.

/// A number of a removed consumer may be given again: all replicas apply the removal first.
void consumer_log::lead() {
  changes_ = {};
  replayed_->visit([&](const stored_consumer& consumer) { know(consumer); });
}

std::string consumer_log::take_staged_changes() {
  std::string record = changes_.take();
  record.erase(0, format::log_record_bytes);
  return record;
}

void consumer_log::add_entered(raft::log_position at, std::string_view changes) {
  if (entered_.empty()) entered_.assign(format::log_record_bytes, '\0');
  append_mark(entered_.append(changes), at);
  mark_ = at;
}

result<void> consumer_log::enter(raft::log_position at, std::string_view changes) {
  if (entered_.size() + changes.size() > most_entered_bytes) return too_many_changes();
  if (auto done = replayed_->apply_entry(changes); !done) return done;
  add_entered(at, changes);
  return {};
}

/// One record has it all, so it survives a crash as a whole or not at all.
result<void> consumer_log::install(raft::log_position at, std::string_view changes) {
  if (changes.size() > most_entered_bytes) return too_many_changes();
  consumer_replay fresh;
  if (auto done = fresh.apply_entry(changes); !done) return done;
  *replayed_ = std::move(fresh);
  entered_.assign(format::log_record_bytes, '\0') += static_cast<char>(format::change::clear);
  add_entered(at, changes);
  return {};
}

} // namespace troupe::storage

#include "storage/consumer_log.hpp"

#include <algorithm>
#include <memory>
#include <string>
#include <string_view>
#include <utility>

#include "storage/group_commit.hpp"
#include "storage/journal.hpp"

namespace troupe::storage {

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

result<void> consumer_job::sync() { return file_->sync(written_, sync_); }

result<void> consumer_job::finish() { return file_->finish(written_, vouches_); }

result<void> consumer_job::run() {
  commit_lane lane;
  commit_entry alone{.lane = &lane, .consumers = this};
  commit_group({&alone, 1});
  return alone.how;
}

// The log.

result<std::unique_ptr<consumer_log>> consumer_log::open(file_system& files,
                                                         const std::string& directory,
                                                         stream_seq last, data_key_ptr key) {
  auto opened = consumer_file::open(files, directory, last, std::move(key));
  if (!opened) return opened.error();
  std::unique_ptr<consumer_log> log{new consumer_log};
  log->file_ = std::move(opened->file);
  log->consumers_ = std::move(opened->consumers);
  log->may_shrink_ = opened->may_shrink || !opened->is_vouched;
  log->unsynced_ = !opened->is_vouched;
  log->notes_ = std::move(opened->notes);
  for (const stored_consumer& consumer : log->consumers_) {
    log->changes_.know(consumer.number, consumer.state.delivered);
    log->last_ = std::max(log->last_, consumer.number);
  }
  return log;
}

consumer_number consumer_log::create(std::string_view name, std::string_view config,
                                     int64_t created) {
  last_ = consumer_number{static_cast<uint32_t>(last_) + 1};
  changes_.create(last_, name, config, created);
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
  std::string record = changes_.take(std::move(spare_));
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
  spare_ = std::move(job.record_);
}

} // namespace troupe::storage

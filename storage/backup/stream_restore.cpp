#include "storage/backup/stream_restore.hpp"

#include <algorithm>
#include <utility>

#include "protocol/invariant.hpp"
#include "protocol/jetstream/backup_requests.hpp"
#include "protocol/jetstream/source_state.hpp"
#include "protocol/jetstream/stream_rules.hpp"
#include "storage/backup/archive_documents.hpp"
#include "storage/consumer_log.hpp"
#include "storage/import/go_format.hpp"
#include "storage/import/go_stream.hpp"

namespace troupe::storage {
namespace {

/// Sequences and times stay so far from the end of their range that sums cannot overflow.
constexpr uint64_t highest_archived_number = uint64_t{1} << 62;
constexpr uint64_t restore_commit_bytes = uint64_t{8} << 20;
/// Of all consumers together, which wait in memory until the messages are written.
constexpr uint64_t most_consumer_bytes = uint64_t{256} << 20;
constexpr uint64_t most_staged_files = 1'000'000;

error bad_backup(std::string why) { return {errc::malformed, std::move(why)}; }

bool is_sane_time(int64_t time) { return static_cast<uint64_t>(time) <= highest_archived_number; }

bool is_consistent(const stream_state& s) {
  if (s.consumer_count < 0 || s.last_seq > highest_archived_number) return false;
  if (s.first_seq == 0) return s.last_seq == 0 && s.messages == 0;
  return s.first_seq <= s.last_seq + 1 && s.messages <= s.last_seq + 1 - s.first_seq;
}

/// nats-server archives a consumer at another moment than the messages, so it may be ahead of them.
void fit_to_stream(consumer_state& state, stream_seq last) {
  consumer_position &delivered = state.delivered, &floor = state.ack_floor;
  delivered = {std::min(delivered.consumer, consumer_seq{highest_archived_number}),
               std::min(delivered.stream, last)};
  floor = {std::min(floor.consumer, delivered.consumer), std::min(floor.stream, delivered.stream)};
  std::erase_if(state.pending, [&](const pending_message& m) {
    return m.stream <= floor.stream || m.stream > delivered.stream;
  });
  for (pending_message& m : state.pending) {
    m.consumer = std::max(std::min(m.consumer, delivered.consumer), consumer_seq{1});
    // A time in the future is the delay of a NAK.
    m.time = std::clamp(m.time, int64_t{0}, int64_t{highest_archived_number});
  }
}

} // namespace

stream_restore::stream_restore(file_system& files, store_options options, restore_rules rules)
    : files_(files), options_(std::move(options)), rules_(std::move(rules)) {}

result<void> stream_restore::add(std::string_view bytes) {
  if (ended_) return {};
  reader_.add(bytes);
  while (!ended_) {
    const auto found = reader_.next();
    if (!found) return found.error();
    if (!*found) break;
    const archive_entry& entry = **found;
    ended_ = entry.sequence == stream_seq{} && entry.subject.empty();
    if (ended_) break;
    if (auto ok = reader_.is_tar() ? take_file(entry) : take_record(entry); !ok) return ok;
  }
  if (!store_ || store_->state().unwritten < restore_commit_bytes) return {};
  if (auto ok = store_->commit_here(); !ok || !rules_.offload) return ok;
  return rules_.offload(*store_);
}

result<void> stream_restore::open_store() {
  options_.first = next_ = stream_seq{1};
  options_.pages = rules_.offload != nullptr;
  auto store = stream_store::open(files_, options_);
  if (!store) return store.error();
  store_ = std::move(*store);
  return {};
}

result<void> stream_restore::admit_message(const message_view& m) {
  const auto refuse = [&](const char* why) {
    return bad_backup("message sequence " + std::to_string(value(m.sequence)) + why);
  };
  // A source, for example, adds headers to a message that had the greatest size.
  if (m.body.size() > rules_.max_message_bytes
      || m.headers.size() > rules_.max_message_bytes - m.body.size() + UINT16_MAX)
    return refuse(" exceeds maximum payload size");
  if (!is_sendable_subject(m.subject)) return refuse(" has an invalid subject");
  if (!is_sane_time(m.time)) return refuse(" has an invalid time");
  if (rules_.admit_headers && !m.headers.empty())
    if (auto ok = rules_.admit_headers(m.headers); !ok) return ok;
  message_bytes_ += store_->size_of(m.subject.size(), m.headers.size(), m.body.size());
  return rules_.reserve(std::max(message_bytes_ - store_->cold_totals().bytes, staged_bytes_));
}

result<void> stream_restore::take_consumer(std::string_view name,
                                           result<stored_consumer> consumer) {
  if (!is_asset_name(name) || name.size() > max_asset_name_bytes || consumers_.contains(name))
    return bad_backup("a consumer has an invalid or repeated name");
  if (consumer_bytes_ > most_consumer_bytes) return bad_backup("the consumers are too large");
  if (consumer) consumer->name = name;
  if (const auto ok = consumer ? rules_.admit(*consumer) : consumer.error(); !ok)
    return bad_backup("failed to add consumer \"" + std::string(name)
                      + "\": " + ok.error().context);
  if (consumer->created <= 0 || consumer->created > rules_.now) consumer->created = rules_.now;
  consumers_.emplace(name, std::move(*consumer));
  return {};
}

// Version 2.

result<void> stream_restore::take_record(const archive_entry& entry) {
  if (!store_) return take_state(entry);
  if (std::ssize(consumers_) == announced_.consumer_count) return take_message(entry);
  if (!entry.subject.starts_with(archive_consumer_prefix)) return bad_backup("expected a consumer");
  consumer_bytes_ += entry.body.size();
  return take_consumer(entry.subject.substr(archive_consumer_prefix.size()),
                       read_archived_consumer(entry.body));
}

result<void> stream_restore::take_state(const archive_entry& entry) {
  if (entry.subject != archive_state_name) return bad_backup("expected state.json first");
  auto state = read_archived_state(entry.body);
  if (!state) return bad_backup("error in state.json: " + state.error().context);
  if (!is_consistent(*state))
    return bad_backup("invalid stream state: inconsistent message count or sequence range");
  announced_ = std::move(*state);
  auto positions = read_archived_source_positions(entry.body);
  if (!positions) return bad_backup("error in state.json: " + positions.error().context);
  source_positions_ = without_origin_consumers(*positions);
  // The skip to the first sequence is written even if no message follows.
  return open_store();
}

result<void> stream_restore::take_message(const archive_entry& m) {
  if (m.sequence < next_ || value(m.sequence) < announced_.first_seq
      || value(m.sequence) > announced_.last_seq)
    return bad_backup("message sequence " + std::to_string(value(m.sequence)) + " out of order");
  if (auto ok = admit_message(m); !ok) return ok;
  if (m.sequence > next_) store_->skip(m.sequence - next_, m.time);
  next_ = store_->append(m.subject, m.headers, m.body, m.time) + 1;
  if (rules_.copied) rules_.copied(m);
  return {};
}

// Version 1.

result<void> stream_restore::take_file(const archive_entry& file) {
  const std::string_view path = file.subject;
  if (!store_) {
    if (path != "meta.inf") return bad_backup("unexpected content: meta.inf is not first");
    const auto meta = read_archived_stream_name(file.body);
    if (!meta) return meta.error();
    original_name_ = *meta;
    if (auto ok = open_store(); !ok) return ok;
    return files_.make_directory(staging() + "/msgs");
  }
  if (path == "meta.sum") return {};
  const std::string_view rest = path.substr(path.find('/') + 1);
  if (path.starts_with("msgs/")) return stage_file(rest, file.body);
  const size_t slash = rest.find('/');
  if (!path.starts_with("obs/") || slash == std::string_view::npos)
    return bad_backup("unexpected content");
  return take_consumer_file(rest.substr(0, slash), rest.substr(slash + 1), file.body);
}

result<void> stream_restore::take_consumer_file(std::string_view name, std::string_view file,
                                                std::string_view content) {
  // A pending message takes 3 bytes there at least, and 32 in memory.
  consumer_bytes_ += content.size() * (file == "o.dat" ? 10 : 1);
  if (file == "meta.inf") {
    const auto meta = read_go_meta(content);
    if (!meta) return meta.error();
    return take_consumer(name, stored_consumer{{}, {}, meta->config, meta->created, {}});
  }
  const auto consumer = consumers_.find(name);
  if (consumer == consumers_.end() || (file != "meta.sum" && file != "o.dat"))
    return bad_backup("unexpected content");
  if (file == "meta.sum") return {};
  if (consumer_bytes_ > most_consumer_bytes) return bad_backup("the consumers are too large");
  auto state = read_go_consumer_state(content);
  if (!state) return state.error();
  consumer->second.state = std::move(*state);
  return {};
}

/// A later file may remove messages of an earlier one, so all wait on the disk until the end.
result<void> stream_restore::stage_file(std::string_view name, std::string_view content) {
  if (file_number(name, ".fss") != 0) return {};
  const uint64_t block = file_number(name, ".blk"), index = file_number(name, ".idx");
  if ((block == 0 && index == 0 && name != "index.db") || ++staged_files_ > most_staged_files)
    return bad_backup("unexpected content");
  staged_bytes_ += std::max<size_t>(content.size(), 512);
  result<void> admitted = rules_.reserve(std::max(message_bytes_, staged_bytes_));
  std::string own_name = index != 0 ? std::to_string(index) + ".idx" : "index.db";
  if (block != 0 && admitted) {
    own_name = std::to_string(block) + ".blk";
    const auto read =
        read_go_block(content, original_name_, block, [&](const message_view& m, bool is_removed) {
          if (admitted && !is_removed) admitted = admit_message(m);
        });
    if (!read) return bad_backup(own_name + ": " + read.error().context);
  }
  return admitted ? replace_file(files_, staging() + "/msgs/" + own_name, content) : admitted;
}

// Both.

result<void> stream_restore::finish_messages() {
  if (reader_.is_tar()) {
    const auto end = copy_go_messages(files_, staging(), original_name_, *store_, rules_.copied);
    if (!end) return end.error();
    if (!end->notes.empty()) return bad_backup("the archive has a damaged index or message");
    const store_state state = store_->state();
    if (value(state.last) > highest_archived_number) return bad_backup("invalid stream state");
    return remove_tree(files_, staging());
  }
  const int64_t time = announced_.last_ts.unix_ns();
  if (announced_.last_seq >= value(next_))
    store_->skip(announced_.last_seq + 1 - value(next_), is_sane_time(time) ? time : 0);
  return store_->commit_here();
}

result<void> write_restored_consumers(file_system& files, const store_options& options,
                                      stream_seq last, std::span<stored_consumer> consumers) {
  auto log = consumer_log::open(files, options.directory, last, options.key);
  if (!log) return log.error();
  for (stored_consumer& consumer : consumers) {
    invariant(outlasts(consumer, stream_passage::backup));
    fit_to_stream(consumer.state, last);
    (*log)->reset((*log)->create(consumer.name, consumer.config, consumer.created), consumer.state);
  }
  const auto job = (*log)->take_job();
  if (!job) return {};
  if (auto ok = job->run(); !ok) return ok;
  if (job->disk_is_full()) return error{errc::limit_exceeded, "no space left on the disk"};
  return {};
}

result<void> stream_restore::finish() {
  if (!ended_ || !store_ || std::ssize(consumers_) < announced_.consumer_count)
    return bad_backup("backup was truncated");
  if (auto ok = finish_messages(); !ok) return ok;
  std::vector<stored_consumer> consumers;
  consumers.reserve(consumers_.size());
  for (auto& [name, consumer] : consumers_)
    consumers.push_back(std::move(consumer));
  if (!source_positions_.empty())
    consumers.push_back(make_metadata(metadata_kind::sources, source_positions_));
  if (auto ok = write_restored_consumers(files_, options_, store_->state().last, consumers); !ok)
    return ok;
  missing_ = announced_.messages - std::min(announced_.messages, store_->totals().messages);
  store_.reset();
  return {};
}

} // namespace troupe::storage

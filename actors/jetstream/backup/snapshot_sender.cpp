#include "actors/jetstream/backup/snapshot_sender.hpp"

#include <algorithm>
#include <deque>
#include <optional>
#include <utility>
#include <vector>

#include "actors/jetstream/manager/ask_streams.hpp"
#include "actors/jetstream/stream/due_work.hpp"
#include "actors/observe/logger.hpp"
#include "protocol/compress/s2.hpp"
#include "protocol/headers.hpp"
#include "protocol/jetstream/stream_rules.hpp"
#include "storage/backup/archive.hpp"
#include "storage/backup/archive_documents.hpp"
#include "storage/backup/part_chain.hpp"
#include "storage/stream_store.hpp"

namespace troupe::jetstream {
namespace {

constexpr std::size_t places_per_turn = 2048, gap_steps_per_turn = std::size_t{64} << 10;
/// A place keeps its message readable after the stream has removed it, and keeps its file open.
constexpr std::uint64_t most_places_ahead = 1 << 20, most_bytes_ahead = std::uint64_t{1} << 30;
constexpr std::size_t archive_frame_bytes = std::size_t{64} << 10;

class snapshot_sender {
public:
  snapshot_sender(caf::actor_system& system, const stream_handle& stream,
                  const snapshot_request& asked, const transfer& of)
      : system_(system), stream_(stream), asked_(asked), of_(of),
        acks_(of.new_subject("ACK") + '.'), bus_(of.open_bus()), acked_(bus_.listen(acks_ + '>')) {}

  result<stream_info> begin() {
    stream_info info;
    std::vector<storage::stored_consumer> consumers;
    bool has_begun = false;
    const auto look = [&](const stream_view& view) {
      has_begun = list_gaps(view.store);
      if (!has_begun) return;
      info = view.info();
      if (!asked_.no_consumers) consumers = view.consumers();
      next_ = stream_seq{std::max<std::uint64_t>({info.state.first_seq, asked_.from, 1})};
      last_ = stream_seq{info.state.last_seq};
      const std::uint64_t average = info.state.bytes / (info.state.messages + 1) + 1;
      ahead_ = std::clamp<std::uint64_t>(most_bytes_ahead / average, 1, most_places_ahead);
      for (const storage::sequence_range& range : view.store.recovery().lost)
        lost_ += range.count;
      gather(view.store);
    };
    while (!has_begun)
      if (const auto seen = inspect(look); !seen) return seen.error();
    if (lost_ > 0 && asked_.check_messages)
      return error{errc::malformed,
                   "snapshot check detected " + std::to_string(lost_) + " bad messages"};
    if (auto ok = look_ahead(); !ok) return ok.error();
    std::erase_if(consumers, [](const auto& one) { return !is_asset_name(one.name); });
    plain_ = storage::archive_start(info.state, consumers, of_.start);
    if (asked_.from != 0)
      storage::append_archive_entry(plain_,
                                    {{}, of_.start, storage::archive_gaps_name, {}, gaps_.bytes()});
    return info;
  }

  result<void> send_all() {
    of_.await_interest(bus_, asked_.deliver_subject);
    while (!places_.empty()) {
      if (auto ok = append(places_.front()); !ok) return ok;
      places_.pop_front();
      if (plain_.size() >= archive_frame_bytes)
        if (auto ok = flush(); !ok) return ok;
      if (places_.size() <= ahead_ / 2)
        if (auto ok = look_ahead(); !ok) return ok;
    }
    storage::append_archive_entry(plain_, {});
    if (auto ok = flush(); !ok) return ok;
    if (!packed_.empty()) of_.publish(asked_.deliver_subject, {}, {}, std::move(packed_));
    return {};
  }

  /// After send_all(): names the messages that the archive lacks.
  void warn_of_gaps(const stream_state& announced) const {
    if (lost_ > 0)
      log::warn("The snapshot of stream {} lacks {} messages that the stream had lost to damage",
                of_.label(), lost_);
    if (asked_.from == 0 && archived_ < announced.messages)
      log::warn("The snapshot of stream {} has {} of {} messages: the others were removed while it "
                "was sent",
                of_.label(), archived_, announced.messages);
  }

private:
  /// The cause names a path of the server, so only the log gets it.
  error unreadable(stream_seq seq, const error& why) const {
    log::error("Stream {}: {}", of_.label(), why.context);
    return {errc::io_failed, unreadable_text(seq)};
  }

  result<void> inspect(const std::function<void(const stream_view&)>& call) {
    result<void> done = error{errc::unavailable, "stream closed"};
    const auto look = [&](const stream_view& view) {
      call(view);
      done = {};
    };
    const inspect_stream order{look, running_};
    ask_streams<order_done>(system_, {&stream_, 1}, order, caf::infinite,
                            [](std::size_t, order_done) {});
    return done;
  }

  /// True once it has those before `from`. A message that goes meanwhile stays in the backup.
  bool list_gaps(const storage::stream_store& store) {
    const stream_seq end{asked_.from};
    if (listed_ >= end || store.totals().deleted == 0) return true;
    const bool has_more =
        store.deleted(listed_, gap_steps_per_turn, [&](storage::sequence_range gap) {
          if (gap.first < end) gaps_.add(gap);
          return gap.first < end;
        });
    return !has_more || listed_ >= end;
  }

  /// On the stream's reactor, while this thread waits.
  void gather(const storage::stream_store& store) {
    using outcome = storage::search_result::outcome;
    for (std::size_t n = 0; n < places_per_turn && wants_places(); ++n) {
      const storage::search_result found = store.next(">", next_, places_per_turn);
      next_ = found.what == outcome::none ? last_ + 1 : found.sequence;
      if (next_ > last_ || found.what == outcome::more) return;
      auto place = store.place_of(next_);
      if (!place) {
        unopened_ = place.error();
        return;
      }
      places_.push_back(std::move(*place));
      next_ = next_ + 1;
    }
  }

  bool wants_places() const { return !unopened_ && next_ <= last_ && places_.size() <= ahead_; }

  result<void> look_ahead() {
    // Places hold descriptors: a file that could not be opened gets a second try without them.
    if (places_.empty()) unopened_.reset();
    while (wants_places())
      if (auto ok = inspect([&](const stream_view& view) { gather(view.store); }); !ok) return ok;
    if (unopened_ && places_.empty()) return unreadable(next_, *unopened_);
    return {};
  }

  result<void> append(const storage::place& place) {
    auto message = place.read(buffer_, storage::wait_mode::may_wait);
    result<storage::place> moved = storage::place{};
    if (!message || message->subject.empty() || message->subject.front() == '\0') {
      // It may have been erased or compacted since.
      if (auto ok = inspect(
              [&](const stream_view& view) { moved = view.store.place_of(place.sequence()); });
          !ok)
        return ok;
      if (!moved && moved.error().code == errc::not_found) return {};
      message = moved ? moved->read(buffer_, storage::wait_mode::may_wait) : moved.error();
    }
    // The store reports a loss when it reads the message itself.
    if (!message && message.error().code == errc::malformed)
      static_cast<void>(inspect(
          [&](const stream_view& view) { static_cast<void>(view.store.read(place.sequence())); }));
    if (!message) return unreadable(place.sequence(), message.error());
    ++archived_;
    storage::append_archive_entry(plain_, *message);
    return {};
  }

  /// Compresses what is there and sends the whole chunks.
  result<void> flush() {
    if (*of_.stopping) return error{errc::unavailable, "JetStream is stopping"};
    s2_.append(packed_, plain_, s2_writer::effort::fast);
    plain_.clear();
    const auto size = static_cast<std::size_t>(asked_.chunk_size);
    std::size_t at = 0;
    for (; packed_.size() - at >= size; at += size) {
      if (++chunks_ > asked_.window_size / asked_.chunk_size)
        if (const auto ack = of_.receive(bus_, *acked_); !ack) return ack.error();
      of_.publish(asked_.deliver_subject,
                  acks_ + std::to_string(size) + '.' + std::to_string(chunks_), {},
                  packed_.substr(at, size));
    }
    packed_.erase(0, at);
    return {};
  }

  caf::actor_system& system_;
  const stream_handle& stream_;
  const snapshot_request& asked_;
  const transfer& of_;
  std::string acks_; // the prefix of the chunks' reply subjects
  node_bus bus_;
  const node_bus::inbox_ptr acked_;
  const std::shared_ptr<void> running_ = std::make_shared<char>();
  stream_seq next_{}, last_{}, listed_{};
  storage::gap_writer gaps_;
  std::uint64_t ahead_ = 0, archived_ = 0, lost_ = 0;
  std::optional<error> unopened_; // the file of `next_`
  std::deque<storage::place> places_;
  s2_writer s2_;
  std::string buffer_, plain_, packed_{s2_stream_start};
  std::int64_t chunks_ = 0;
};

std::string snapshot_status(const result<void>& sent) {
  if (sent) return header_builder(204, {}).finish();
  if (sent.error().code == errc::not_found) return header_builder(408, "No Flow Response").finish();
  return header_builder(500, sent.error().context).finish();
}

} // namespace

void send_snapshot(caf::actor_system& system, const stream_handle& stream,
                   const snapshot_request& asked, const transfer& of) {
  log::info("Starting snapshot for stream {}", of.label());
  const auto sender = std::make_unique<snapshot_sender>(system, stream, asked, of);
  const auto info = sender->begin();
  if (!info) {
    log::warn("Snapshot for stream {} failed: {}", of.label(), info.error().context);
    const api_error why = make_api_error(api_errc::stream_snapshot, info.error().context);
    return of.front->respond(of.request, error_response(api_call::stream_snapshot, why));
  }
  of.front->respond(of.request, snapshot_response(*info));
  of.advise("STREAM.SNAPSHOT_CREATE", "snapshot_create", [state = info->state](json_writer& w) {
    w.key("state");
    write_json(w, state);
  });
  const result<void> sent = sender->send_all();
  of.publish(asked.deliver_subject, {}, snapshot_status(sent), {});
  of.advise_end("STREAM.SNAPSHOT_COMPLETE", "snapshot_complete", [sent](json_writer& w) {
    if (!sent) w.member("error", sent.error().context);
  });
  if (!sent)
    return log::warn("Snapshot for stream {} failed: {}", of.label(), sent.error().context);
  sender->warn_of_gaps(info->state);
  log::info("Completed snapshot of {} bytes for stream {}", info->state.bytes, of.label());
}

} // namespace troupe::jetstream

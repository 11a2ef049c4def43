#include "actors/jetstream/migrate/copy_worker.hpp"

#include <chrono>
#include <memory>
#include <utility>

#include "actors/jetstream/backup/restore_limits.hpp"
#include "actors/jetstream/migrate/foreign_api.hpp"
#include "actors/jetstream/migrate/stream_copy.hpp"
#include "actors/jetstream/migrate/transfer_readers.hpp"
#include "actors/jetstream/stream/stream_files.hpp"
#include "actors/observe/logger.hpp"
#include "actors/reactor/cluster_clock.hpp"
#include "actors/reactor/machine_port.hpp"
#include "actors/session/migration_border.hpp"
#include "protocol/client/go_quote.hpp"
#include "protocol/jetstream/backup_requests.hpp"
#include "storage/backup/stream_restore.hpp"
#include "storage/stream_metadata.hpp"

namespace troupe::jetstream {
namespace {

constexpr std::chrono::milliseconds rest_between_rounds{10}, near_within{150};
constexpr std::chrono::seconds snapshot_patience{10}, rehearse_every{1};
constexpr int rests_per_rehearsal = 20;
/// The stream has accepted it, perhaps under a higher `max_payload` than today's.
constexpr std::uint64_t largest_copied_message = 64 << 20;

class copy_worker final : private copied_origin {
public:
  copy_worker(restore_job& job, const routing::internal_handle& listener, const link_census& census)
      : job_(job), census_(census), account_(job.of.request->account), limits_(job),
        port_(job.of.front, listener, *job.of.stopping), api_(port_, account_->name()) {}

  result<void> run() {
    const std::string subject = std::string(raft::subject_prefix) + "C." + nuid().next();
    orders_ = port_.listen(account_, subject);
    job_.of.front->respond(job_.of.request, restore_response(subject));
    result<void> done = copy();
    copy_.reset();
    if (done) {
      job_.prepared = std::move(prepared_);
      return done;
    }
    prepared_.reset();
    // The run has to learn the cause before the name is free again.
    report_.failure = done.error().context;
    if (deferred_) answer(*deferred_);
    while (!is_told_ && take_orders(move_lease)) {
    }
    return done;
  }

private:
  result<void> copy() {
    // A snapshot passes the stream's account at nats-server, and gets pass the system account.
    const auto readers = transfer_readers(port_, census_, account_->name());
    if (!readers) return readers.error();
    storage::message_digest snapshot;
    if (auto ok = readers->empty() ? take_snapshot(snapshot) : result<void>{}; !ok) return ok;
    if (auto ok = open(); !ok) return ok;
    copy_.emplace(prepared_->messages, static_cast<copied_origin&>(*this),
                  stream_copy::rules{job_.config.max_msgs_per_subject});
    if (auto ok = copy_->compare(snapshot); !ok) return ok;
    report_.is_following = true;
    while (!deferred_) {
      const nanos began = steady_now();
      // An election of nats-server passes; a stream that is gone does not.
      if (const auto round = copy_->follow(); round) failures_ = 0;
      else if (!is_passing(round.error()) || ++failures_ > most_failures) return round.error();
      if (auto ok = copy_->summarize(); !ok) return ok;
      const bool is_near = failures_ == 0 && steady_now() - began < near_within;
      if (auto ok = is_near ? store().commit_here() : result<void>{}; !ok) return ok;
      // A long rehearsal leaves a tail, which the next round has to fetch before the pause.
      report_.is_near = is_near && rehearse() < near_within;
      if (auto ok = take_orders(rest_between_rounds); !ok) return ok;
    }
    if (auto ok = finish(order_); !ok) return ok;
    for (answer(*std::exchange(deferred_, std::nullopt)); !deferred_;)
      if (auto ok = take_orders(move_lease); !ok) return ok;
    if (order_.step != copy_step::serve) return error{errc::malformed, "it was finished twice"};
    store().rest();
    answer(*deferred_);
    return {};
  }

  storage::stream_store& store() const { return *prepared_->messages.store; }

  /// Opens the snapshot's files as the stream's actor would, which takes them over at the end.
  result<void> open() {
    storage::store_options options = job_.place.store;
    options.opener = job_.opener;
    const bool is_replica = job_.config.num_replicas > 1;
    auto messages =
        open_stream_store(*job_.place.files, std::move(options), job_.config,
                          "Stream " + job_.of.label(), is_replica, [this] { keep_up(); });
    if (!messages) return messages.error();
    prepared_ = std::make_shared<prepared_store>(
        prepared_store{job_.place.files, std::move(*messages), is_replica});
    return take_orders({});
  }

  /// Answers the orders within a step that cannot be ended. The next take_orders() reports an end.
  void keep_up() { static_cast<void>(take_orders({})); }

  /// Has the copy search for the consumers' messages, if that is due. Returns the search's time.
  nanos rehearse() {
    const nanos asked = steady_now();
    if (deferred_ || asked < rehearse_at_) return {};
    std::vector<moved_consumer> consumers;
    if (const auto all = api_.consumers(job_.of.stream))
      for (const foreign_consumer& one : *all)
        consumers.push_back({one.name, to_json(one.config), one.created, one.summary, {}});
    const nanos began = steady_now();
    // The run neither begins the pause meanwhile, nor takes a long search for a copy that lags.
    report_.is_following = report_.is_near = false;
    copy_->rehearse(job_.config.retention, consumers, cluster_time());
    report_.is_following = true;
    const nanos ended = steady_now();
    rehearse_at_ = ended + std::max<nanos>(rehearse_every, rests_per_rehearsal * (ended - asked));
    return ended - began;
  }

  bool is_passing(const error& why) const { return why.code == errc::io_failed && !ended_; }

  /// A memory stream of a release before 2.15 has none; the gets then take all.
  result<void> take_snapshot(storage::message_digest& sent) {
    const std::string subject = std::string(migration_inbox_prefix) + nuid().next() + ".0";
    const node_bus::inbox_ptr chunks = port_.listen(account_, subject);
    if (auto ok = api_.begin_snapshot(job_.of.stream, subject); !ok)
      return job_.config.storage == storage_type::memory ? result<void>{} : ok;
    storage::restore_rules rules = limits_.rules();
    rules.max_message_bytes = largest_copied_message;
    rules.reserve = [this](std::uint64_t bytes) { return limits_.reserve(report_.bytes = bytes); };
    // An archive of nats-server before 2.15 is converted in one step, after its last chunk.
    rules.copied = [this, &sent](const storage::message_view& m) {
      constexpr std::uint64_t messages_between_orders = 64;
      sent.add(m);
      if (sent.messages % messages_between_orders == 0) keep_up();
    };
    packed_restore restore(job_, std::move(rules));
    for (;;) {
      auto chunk = port_.receive(*chunks, snapshot_patience);
      if (!chunk) return error{errc::io_failed, "nats-server's snapshot has stalled"};
      const auto status = parse_header_status(chunk->headers);
      if (status && status->code >= 400)
        return error{errc::unavailable,
                     "nats-server's snapshot: " + std::string(status->description)};
      if (chunk->body.empty()) return restore.files().finish();
      job_.bytes += chunk->body.size();
      if (auto ok = restore.add(chunk->body); !ok) return ok;
      port_.answer(account_, std::move(chunk->reply), {});
      if (auto ok = take_orders({}); !ok) return ok;
    }
  }

  result<void> finish(const copy_order& order) {
    const bool is_fed = job_.config.mirror || !job_.config.sources.empty();
    if (auto ok = copy_->settle(order.last, is_fed); !ok) return ok;
    auto found = find_positions(job_.config.retention, order.consumers, *copy_, cluster_time());
    if (!found) return found.error();
    report_.repeats = std::move(found->repeats);
    report_.failed = std::move(found->failed);
    std::vector<storage::stored_consumer> consumers;
    for (const moved_consumer& one : order.consumers) {
      storage::consumer_state& state = found->states[consumers.size()];
      consumers.push_back({{}, one.name, one.config, one.created, std::move(state)});
      const result<void> ok = is_asset_name(one.name)
                                  ? limits_.admit(consumers.back())
                                  : error{errc::malformed, "its name is invalid"};
      if (!ok)
        return error{ok.error().code, "consumer " + go_quote(one.name) + ": " + ok.error().context};
    }
    if (!order.source_checkpoint.empty())
      consumers.push_back(
          storage::make_metadata(storage::metadata_kind::sources, order.source_checkpoint));
    return storage::write_restored_consumers(*job_.place.files, job_.place.store,
                                             store().totals().last, consumers);
  }

  // Orders.

  /// Answers those that ask for a report, and defers another one.
  result<void> take_orders(nanos patience) {
    if (ended_) return *ended_;
    while (auto message = port_.receive(*orders_, std::exchange(patience, {}))) {
      heard_at_ = steady_now();
      auto order = decode_fields<copy_order>(message->body);
      if (!order) continue;
      if (order->step == copy_step::cancel) return end("the migration has given it up");
      if (order->step == copy_step::report) {
        answer(message->reply);
        continue;
      }
      order_ = std::move(*order);
      deferred_ = std::move(message->reply);
    }
    if (port_.is_stopping()) return end("JetStream is stopping");
    if (steady_now() - heard_at_ >= move_lease) return end("the migration has fallen silent");
    return {};
  }

  error end(std::string why) {
    is_told_ = true;
    return ended_.emplace(error{errc::unavailable, std::move(why)});
  }

  void answer(const std::string& reply) {
    if (copy_) {
      const storage::store_state state = store().totals();
      report_.messages = state.messages;
      report_.bytes = state.bytes;
      report_.last = value(state.last);
      report_.behind = copy_->behind();
    }
    is_told_ = is_told_ || (!report_.failure.empty() && !reply.empty());
    std::string body = encode_fields(report_, port_.level());
    if (reply.starts_with(copy_answer_prefix)) port_.send({account_, reply, {}, std::move(body)});
    else port_.answer(account_, reply, std::move(body));
  }

  // copied_origin

  result<foreign_state> state(bool with_deleted) override {
    auto info = api_.info(job_.of.stream, with_deleted);
    if (!info) return info.error();
    if (info->created != job_.meta.created)
      return error{errc::unavailable, "it was deleted and created anew meanwhile"};
    return std::move(info->state);
  }
  std::vector<result<foreign_message>> next_messages(std::span<const std::uint64_t> at) override {
    if (at.empty()) return {};
    return api_.next_messages(job_.of.stream, at);
  }
  result<void> go_on() override {
    if (auto ok = limits_.reserve(store().totals().bytes); !ok) return ok;
    return take_orders({});
  }

  static constexpr int most_failures = 3;

  restore_job& job_;
  const link_census& census_;
  const routing::account_ptr account_;
  restore_limits limits_;
  node_bus port_;
  foreign_api api_;
  node_bus::inbox_ptr orders_;
  std::shared_ptr<prepared_store> prepared_;
  std::optional<stream_copy> copy_;
  copy_report report_;
  copy_order order_;
  std::optional<std::string> deferred_; // the reply subject of `order_`
  nanos heard_at_ = steady_now(), rehearse_at_{};
  int failures_ = 0;
  std::optional<error> ended_; // by an order, or for lack of one
  bool is_told_ = false;
};

} // namespace

void copy_foreign_stream(restore_job& job, const routing::internal_handle& listener,
                         const link_census& census) {
  log::info("Stream {} is being copied from nats-server", job.of.label());
  const result<void> done = copy_worker(job, listener, census).run();
  if (!done && !job.failure)
    job.failure = make_api_error(api_errc::stream_restore, done.error().context);
}

} // namespace troupe::jetstream

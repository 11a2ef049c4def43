#include "actors/system/resolver_sync.hpp"

#include <algorithm>
#include <charconv>
#include <exception>
#include <utility>

#include "actors/observe/logger.hpp"

namespace troupe {
namespace {

constexpr size_t most_unmerged_bytes = size_t{256} * 1024 * 1024;
/// The timer fires at least this often, so that it follows a reloaded `interval`.
constexpr nanos longest_sync_sleep = std::chrono::seconds(1);

} // namespace

resolver_sync::resolver_sync(std::shared_ptr<claims_requests> claims,
                             std::shared_ptr<node_context> context,
                             routing::spawned_internal_client client, routing::account_ptr system)
    : claims_(std::move(claims)), context_(std::move(context)), client_(std::move(client)),
      system_(std::move(system)), inbox_(resolver_inbox_prefix + nuid().next()),
      timer_(timer_fired, this) {}

void resolver_sync::open() {
  client_.direct->subscribe(system_, inbox_, {}, [this](const auto& m) { on_pack(m); });
  client_.direct->subscribe(system_, inbox_ + ".*", {},
                            [this](const auto& m) { on_lookup_reply(m); });
  routing::run_on(client_.handle, [self = shared_from_this()](routing::internal_client& c) {
    // Only now that the reactor runs: the start reads stored accounts without waiting for it.
    self->claims_->accounts().ask_peers_by(
        [weak = self->weak_from_this()](const std::string& key) -> result<std::string> {
          const auto sync = weak.lock();
          if (sync && !sync->closed_) return sync->look_up(key);
          return error{errc::unavailable, "fetching jwt failed due to shutdown"};
        });
    self->synced_at_ = c.place().now();
    timer_fired(self.get(), c.place().now());
  });
}

void resolver_sync::close() {
  closed_ = true;
  timer_.cancel();
  for (auto& [number, pending] : std::exchange(lookups_, {}))
    pending.jwt->set_value({});
}

// -- one account ----------------------------------------------------------------------------------

result<std::string> resolver_sync::look_up(const std::string& key) {
  const uint64_t number = ++last_lookup_;
  const lookup pending{std::make_shared<std::promise<std::string>>()};
  std::future<std::string> reply = pending.jwt->get_future();
  const auto self = shared_from_this();
  routing::run_on(client_.handle, [self, number, key, pending](routing::internal_client&) {
    self->send_lookup(number, key, pending);
  });
  const nanos timeout = context_->policy()->options->operators.resolver.timeout;
  if (reply.wait_for(timeout) != std::future_status::ready) {
    routing::run_on(client_.handle,
                    [self, number](routing::internal_client&) { self->lookups_.erase(number); });
    log::warn("Account [{}] fetch failed: fetching jwt timed out", key);
    return error{errc::unavailable, "fetching jwt timed out"};
  }
  std::string jwt = reply.get();
  if (jwt.empty()) return error{errc::not_found, "account jwt not found"};
  return jwt;
}

void resolver_sync::send_lookup(uint64_t number, const std::string& key, lookup pending) {
  const std::string subject = "$SYS.REQ.ACCOUNT." + key + ".CLAIMS.LOOKUP";
  reactor& home = client_.direct->place();
  if (closed_) return pending.jwt->set_value({});
  // Each server replies once. Where none listens, a client may.
  pending.awaited = std::max(system_->shard(home.index()).count_servers(subject), 1);
  const std::string reply = inbox_ + '.' + std::to_string(number);
  if (client_.direct->publish(*system_,
                              {.subject = subject, .reply = reply, .headers = {}, .body = {}}))
    lookups_.emplace(number, std::move(pending));
  else pending.jwt->set_value({});
}

void resolver_sync::on_lookup_reply(const routing::internal_message& m) {
  uint64_t number = 0;
  std::from_chars(m.subject.data() + inbox_.size() + 1, m.subject.data() + m.subject.size(),
                  number);
  const auto it = lookups_.find(number);
  if (it == lookups_.end() || (m.body().empty() && --it->second.awaited > 0)) return;
  it->second.jwt->set_value(std::string(m.body()));
  lookups_.erase(it);
}

// -- all accounts ---------------------------------------------------------------------------------

void resolver_sync::timer_fired(void* self, nanos now) {
  auto& s = *static_cast<resolver_sync*>(self);
  nanos interval = s.context_->policy()->options->operators.resolver.interval;
  if (interval <= nanos::zero()) interval = config::resolver_options{}.interval;
  if (now - s.synced_at_ >= interval) s.sync();
  s.client_.direct->place().timers().arm(s.timer_, now + std::min(interval, longest_sync_sleep));
}

void resolver_sync::sync() {
  synced_at_ = client_.direct->place().now();
  if (closed_ || preparing_.exchange(true)) return;
  merges_.run({{}, [this] { request_pack(); }, [this](const error&) { preparing_ = false; }});
}

void resolver_sync::request_pack() {
  preparing_ = false;
  if (!claims_->is_full()) {
    // A cache may have started with a provisional system account, which no login looks up.
    const auto stored = claims_->lookup(system_->name());
    if (!stored || !stored->empty()) return;
    if (const auto jwt = look_up(system_->name())) merge(system_->name() + '|' + *jwt);
    return;
  }
  routing::run_on(client_.handle, [system = system_, inbox = inbox_,
                                   hash = claims_->contents_hash()](routing::internal_client& c) {
    c.publish(*system,
              {.subject = "$SYS.REQ.CLAIMS.PACK", .reply = inbox, .headers = {}, .body = hash});
  });
}

void resolver_sync::on_pack(const routing::internal_message& m) {
  const size_t bytes = m.body().size();
  if (bytes == 0) return; // the end of the reply
  const auto job = [this, pack = std::string(m.body())] {
    merge(pack);
    unmerged_bytes_ -= pack.size();
  };
  const auto drop = [this, bytes](const error&) { unmerged_bytes_ -= bytes; };
  if ((unmerged_bytes_ += bytes) <= most_unmerged_bytes) return merges_.run({{}, job, drop});
  unmerged_bytes_ -= bytes;
  log::debug("DirResolver - Merging lags behind: an account waits for the next synchronisation");
}

void resolver_sync::merge(std::string_view pack) {
  if (const auto merged = claims_->merge(pack); !merged)
    log::error("DirResolver - Merging resulted in error: {}", merged.error().context);
}

} // namespace troupe

#include "actors/links/link_proxy.hpp"

#include <caf/send.hpp>

#include <algorithm>
#include <exception>
#include <utility>

#include "actors/observe/refused_lines.hpp"

namespace troupe::links {
namespace {

static_assert(peer_publishers::number_bits == link_kind_shift);

/// A smaller payload is written with its line, in one piece; a larger one travels by reference.
constexpr size_t small_payload = 4096;
/// Consumed input is worth an output of its own from this size on.
constexpr int64_t least_reported_input = batch_credit::most_bytes / 4;

} // namespace

link_proxy::timed_pacing::timed_pacing(link_proxy& of)
    : core(of, static_cast<uint32_t>(of.gauges_->number) | 1U << 31),
      wake([](void* self, nanos) { static_cast<link_proxy*>(self)->on_progress(); }, &of) {}

link_proxy::link_proxy(proxy_owner& owner, link_directory& directory, link_attached& link)
    : owner_(owner), directory_(directory), home_(*directory.context().home),
      gauges_(std::move(link.gauges)), actor_(std::move(link.actor)), port_(link.port),
      limits_(link.limits) {
  use(std::move(link.filter));
}

link_proxy::~link_proxy() {
  directory_.remove(*this);
  home_.stop_waiting(*this);
}

template <class Step>
void link_proxy::contained(Step&& step) {
  try {
    step();
  } catch (const std::exception&) {
    facts_.failure = std::current_exception();
    touch();
  }
}

void link_proxy::attach(link_role role) {
  if (!role.is_troupe) haste_ = haste::unpaced;
  contained([&] { directory_.add(*this, std::move(role)); });
}

void link_proxy::use(std::unique_ptr<link_filter> filter) {
  filter_ = std::move(filter);
  is_restricted_ = filter_->is_restricted();
  tracks_replies_ = filter_->tracks_replies();
}

void link_proxy::restrict(std::unique_ptr<link_filter> filter) {
  directory_.restrict(
      *this, [&] { use(std::move(filter)); },
      [&](std::string_view subject, std::string_view queue) {
        return filter_->keeps_interest(subject, queue) && !filter_->stops_group(queue);
      });
  if (is_leaf_connection(role().kind))
    gauges_->subscriptions = directory_.count_interest(*this, role().account);
}

/// A gateway without a measurement must not pass for the nearest.
nanos link_proxy::round_trip() const {
  const nanos measured = gauges_->round_trip.load(std::memory_order_relaxed);
  const bool is_unknown = measured == nanos::zero() && role().kind == link_kind::outbound_gateway;
  return is_unknown ? std::chrono::hours(1) : measured;
}

/// Resending all interest is costly: close a peer that asks for it with 8 MiB unread.
void link_proxy::repeat_interest() {
  constexpr int64_t most_unread = int64_t{8} * 1024 * 1024;
  if (backlog() > most_unread) facts_.has_overflow = true;
  else directory_.repeat(*this);
  touch();
}

// -- input ----------------------------------------------------------------------------------------

void link_proxy::take(const link_input& input) {
  contained([&] { input.for_each([this](const peer_op& op, buffer* block) { take(op, block); }); });
  facts_.consumed_input += input.bytes();
  if (facts_.consumed_input >= least_reported_input) touch();
}

void link_proxy::take_interest(peer_op change) {
  if (change.kind == peer_op_kind::pong) {
    answered_probe_ = change.weight;
    return;
  }
  if (change.kind == peer_op_kind::subscribe && filter_->stops_group(change.queue)) return;
  if (facts_.has_loop || !filter_->takes_interest(change)) return;
  if (!directory_.on_interest(*this, change)) {
    facts_.has_loop = true;
    touch();
  } else if (is_leaf_connection(role().kind)) {
    limit_subscriptions(change);
  }
}

/// Only after the change is it known that the line added a filter, and did not change a weight.
void link_proxy::limit_subscriptions(const peer_op& change) {
  const size_t count = directory_.count_interest(*this, role().account);
  const int64_t most = limits_.max_subscriptions;
  if (count <= gauges_->subscriptions || most < 0 || count <= static_cast<size_t>(most))
    return gauges_->subscriptions.store(count, std::memory_order_relaxed);
  peer_op undo = change;
  undo.kind = peer_op_kind::unsubscribe;
  directory_.on_interest(*this, undo);
  ++facts_.refused_subscriptions;
  touch();
}

void link_proxy::fence() {
  ++open_fences_;
  touch();
}

void link_proxy::pause_for_link(reactor_index target) {
  if ((full_targets_ >> target & 1) != 0) return;
  full_targets_ |= uint64_t{1} << target;
  touch();
  home_.wait_for_link(target, *this);
}

void link_proxy::link_opened(reactor_index target) {
  full_targets_ &= ~(uint64_t{1} << target);
  touch();
}

// -- output ---------------------------------------------------------------------------------------

void link_proxy::send(std::string_view bytes) {
  if (static_cast<size_t>(backlog()) / 2 > limits_.max_backlog) facts_.has_overflow = true;
  else out_.append(home_.buffers(), bytes);
  touch();
}

void link_proxy::send_interest(const peer_interest& interest, std::string_view line) {
  if (const line_flaw flaw = flaw_of(interest, peer_line_factor * limits_.max_control_line))
    return observe::record_refused_line(
        interest.account.empty() ? role().account : interest.account, flaw);
  if (const std::string before = filter_->lines_before(interest); !before.empty()) send(before);
  send(line);
}

bool link_proxy::send_message(const peer_message& line, std::string_view payload, buffer* owner,
                              const routing::message& source) {
  if (tracks_replies_ && !line.reply.empty()) facts_.replies.emplace_back(line.reply);
  return line.header_bytes == 0 ? write_message(line, payload, owner, source)
                                : write_with_headers(line, payload, owner, source);
}

bool link_proxy::write_with_headers(const peer_message& line, std::string_view payload,
                                    buffer* owner, const routing::message& source) {
  std::optional<std::string> rewritten =
      filter_->headers_for_peer(payload.substr(0, line.header_bytes));
  if (!rewritten) return write_message(line, payload, owner, source);
  peer_message other = line;
  other.header_bytes = rewritten->size();
  other.total_bytes = rewritten->append(payload.substr(line.header_bytes)).size();
  return write_message(other, *rewritten, nullptr, source);
}

bool link_proxy::write_message(const peer_message& line, std::string_view payload, buffer* owner,
                               const routing::message& source) {
  if (const line_flaw flaw = flaw_of(line, peer_line_factor * limits_.max_control_line)) {
    observe::record_refused_line(line.account.empty() ? role().account : line.account, flaw);
    return false;
  }
  touch();
  const int64_t before = backlog();
  if (static_cast<size_t>(before) / 2 > limits_.max_backlog) {
    facts_.has_overflow = true;
    ++facts_.dropped_msgs;
    return false;
  }
  const auto bytes = static_cast<int64_t>(line.subject.size() + payload.size());
  const bool is_paced =
      pacing_ || source.hurry != haste::none || before + bytes >= named_publishers::long_run_bytes;
  if (is_paced && role().is_troupe)
    pacing().own().before_message(line.account, source.producer, source.hurry, bytes, home_.now());
  const size_t queued = out_.pending();
  const bool is_small = payload.size() < small_payload;
  char* const at = out_.reserve(
      home_.buffers(), peer_message_bound(line) + (is_small ? payload.size() + crlf.size() : 0));
  char* end = at + write_peer_message_line(at, line);
  if (is_small) end = detail::write_crlf(detail::copy_short(end, payload));
  out_.commit(static_cast<size_t>(end - at));
  if (!is_small) {
    if (owner != nullptr) out_.append_ref(owner, payload);
    else out_.append(home_.buffers(), payload);
    out_.append(home_.buffers(), crlf);
  }
  ++facts_.msgs;
  facts_.payload_bytes += payload.size();
  if (is_paced && !pacing().is_idle(source.hurry, before))
    pacing().on_sent(source, static_cast<int64_t>(out_.pending() - queued), socket_state(),
                     home_.now());
  return true;
}

void link_proxy::hand_over(bool is_settled) {
  is_touched_ = true; // the signals of pacing leave with this output
  if (pacing_) pacing().own().end_run();
  on_progress();
  is_touched_ = false;
  facts_.from = home_.index();
  facts_.is_congested = full_targets_ != 0;
  if (is_settled) facts_.fences = std::exchange(open_fences_, 0);
  gauges_->backlog.fetch_add(static_cast<int64_t>(out_.pending()), std::memory_order_relaxed);
  if (port_ != nullptr) return port_->take_output(std::exchange(facts_, {}), out_);
  const auto output = std::make_shared<link_output>();
  static_cast<output_facts&>(*output) = std::exchange(facts_, {});
  out_.move_to(output->bytes);
  caf::anon_send(actor_, output);
}

void link_proxy::detach() {
  is_touched_ = true; // its owner is about to forget it
  directory_.remove(*this);
  if (pacing_) pacing().release_all();
  facts_.is_last = true;
  hand_over(true);
}

// -- pacing ---------------------------------------------------------------------------------------

/// Most leaf connections of a large hub never need it.
link_pacing& link_proxy::pacing() {
  if (!pacing_) [[unlikely]]
    pacing_ = std::make_unique<timed_pacing>(*this);
  return pacing_->core;
}

void link_proxy::take_pace_signal(const peer_op& message) {
  const std::optional<pace_signal> signal = read_pace_signal(message);
  if (!signal || !role().is_troupe) return;
  if (signal->what == pace_signal::kind::ask_for_interest)
    return directory_.repeat(*this, message.account);
  pacing().on_signal(*signal, message.account, backlog(), home_.now());
  publisher_ = pacing().peers().current_number();
  haste_ = pacing().peers().current_haste();
  if (signal->what != pace_signal::kind::publisher) arm();
}

void link_proxy::notify_publisher(uint64_t number, const pace_notice& notice) {
  if (!role().is_troupe) return; // nats-server has no pace signal
  pacing().peers().on_notice(number, notice, home_.now());
}

void link_proxy::send_signal(const pace_signal& signal, std::string_view account) {
  if (!role().account.empty()) account = {};
  else if (account.empty()) account = "$SYS";
  send(pace_line(signal, account, is_leaf_connection(role().kind)));
}

config::slow_consumer_policy link_proxy::policy() const {
  const link_context& context = directory_.context();
  if (is_leaf_connection(role().kind))
    if (const routing::account_ptr account = context.accounts->find(role().account))
      if (const auto own = account->rules()->slow_consumer_policy) return *own;
  return context.slow_policy ? context.slow_policy() : config::slow_consumer_policy::adaptive;
}

link_pacing::socket_state link_proxy::socket_state() const {
  const nanos silent_for =
      is_silent() ? home_.now() - gauges_->moved_at.load(std::memory_order_relaxed) : nanos{};
  return {backlog(),
          gauges_->taken.load(std::memory_order_relaxed),
          static_cast<int64_t>(limits_.max_backlog),
          limits_.write_deadline,
          limits_.holds_nobody,
          silent_for};
}

void link_proxy::on_progress() {
  if (!pacing_ && static_cast<size_t>(backlog()) <= limits_.max_backlog) return;
  if (!pacing().on_progress(socket_state(), home_.now())) {
    facts_.has_overflow = true;
    touch();
  }
  arm();
}

void link_proxy::arm() {
  if (pacing().waits_for_socket()) gauges_->waiting.fetch_or(uint64_t{1} << home_.index());
  home_.timers().arm(pacing_->wake, pacing().deadline());
}

} // namespace troupe::links

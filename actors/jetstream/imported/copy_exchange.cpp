#include "actors/jetstream/imported/copy_exchange.hpp"

#include <chrono>
#include <iterator>
#include <mutex>

#include "actors/jetstream/members/rescue_core.hpp"
#include "actors/observe/logger.hpp"
#include "actors/observe/units.hpp"
#include "protocol/codec/field_codec.hpp"

namespace troupe::jetstream {
namespace {

constexpr std::chrono::seconds copies_patience{3}, consumers_patience{30};
constexpr std::chrono::seconds warn_of_copies_after{5}, warn_of_copies_every{30};
constexpr std::chrono::seconds release_again_after{5};

template <class T>
call_reply reply_with(const T& answer, level_number level) {
  call_reply out;
  out.response = encode_fields(answer, level);
  return out;
}

template <class T>
std::optional<T> answer_in(const call_reply& reply) {
  if (reply.outcome != call_outcome::done) return std::nullopt;
  return decode_fields<T>(reply.response);
}

} // namespace

std::vector<held_copy> copy_exchange::own_copies() const {
  std::vector<held_copy> out;
  const std::lock_guard lock(local_.mutex);
  for (const auto& [account, of] : local_.accounts)
    for (const auto& [name, stream] : of.streams) {
      if (!stream.is_held_copy()) continue;
      const storage::copy_origin& origin = stream.held->origin;
      out.push_back({stream.meta.id, account, name, origin.replicas, origin.extent, origin.servers,
                     rescued_.contains(stream.meta.id), stream.heir != 0});
    }
  return out;
}

bool copy_exchange::serve(const call_body& call, const call_port::on_reply& reply) {
  if (std::holds_alternative<copies_call>(call)) {
    reply(reply_with(own_copies(), context_.port.level()));
    return true;
  }
  const auto* asked = std::get_if<consumers_call>(&call);
  if (asked == nullptr) return false;
  const auto then = [this, reply, label = asked->heir.label()](const result<consumer_page>& page) {
    if (page) return reply(reply_with(*page, context_.port.level()));
    if (page.error().code != errc::not_found)
      log::error("Stream {}: the imported consumers cannot be read: {}", label,
                 page.error().context);
    call_reply again;
    again.outcome = call_outcome::again;
    reply(std::move(again));
  };
  context_.order<result<consumer_page>>(hand_over_copy{*asked}, alive_, then);
  return true;
}

std::string copy_exchange::rescue(const std::string& name) {
  std::size_t streams = 0;
  for (const held_copy& own : own_copies()) {
    if (!names_stream(name, own.account, own.name)) continue;
    rescued_.insert(own.id);
    ++streams;
  }
  if (streams == 0) return {};
  const std::string text = "This server waits no longer for the other imported copies of "
                           + observe::format_count(streams, "stream")
                           + ". Messages and consumers that only those have are left out.";
  log::warn("JetStream rescue: {}", text);
  return text + '\n';
}

// Which copy goes on.

void copy_exchange::survey(raft::domain_id domain) {
  if (unanswered_ > 0 || !releases_.empty() || context_.now() < survey_at_) return;
  if (own_copies().empty()) {
    survey_at_ = nanos::max(); // copies are held from the start only
    return;
  }
  has_heard_all_ = true;
  for (const raft::peer_state& peer : context_.port.peers()) {
    if (!peer.is_up || peer.facts.domain != domain) continue;
    ++unanswered_;
    calls_.call(peer.id, copies_call{}, context_.now() + copies_patience,
                [this, from = peer.id](const call_reply& reply) { on_copies(from, reply); });
  }
  if (unanswered_ == 0) choose();
}

void copy_exchange::on_copies(raft::node_id from, const call_reply& reply) {
  if (const auto copies = answer_in<std::vector<held_copy>>(reply))
    for (const held_copy& one : *copies)
      others_[{one.account, one.name}].push_back({from, one});
  else has_heard_all_ = false;
  if (--unanswered_ == 0) choose();
}

void copy_exchange::choose() {
  auto others = std::exchange(others_, {});
  if (!has_heard_all_) return;
  std::vector<release> waiting;
  for (held_copy& own : own_copies()) {
    copy_choice choice = choose_copy(own, others[{own.account, own.name}]);
    if (choice.what == copy_choice::outcome::goes_on)
      releases_.push_back({std::move(own), std::move(choice)});
    else if (choice.what == copy_choice::outcome::waits)
      waiting.push_back({std::move(own), std::move(choice)});
  }
  if (!waiting.empty()) warn_of_wait(waiting[0].own, waiting[0].choice, waiting.size());
  if (!releases_.empty()) fetch({});
}

void copy_exchange::warn_of_wait(const held_copy& example, const copy_choice& choice,
                                 std::size_t streams) {
  if (warn_at_ == nanos{}) warn_at_ = context_.now() + warn_of_copies_after;
  if (context_.now() < warn_at_) return;
  warn_at_ = context_.now() + warn_of_copies_every;
  log::warn("JetStream is waiting for the other imported copies of {}: {} has {} of {}. Import and "
            "start the other servers, or go on without them: troupe cluster rescue --all",
            observe::format_count(streams, "stream"), example.label(), choice.servers,
            example.replicas);
}

// The consumers of the others.

void copy_exchange::fetch(std::string after) {
  release& one = releases_.front();
  if (!one.choice.holders.empty())
    return calls_.call(one.choice.holders.back(), consumers_call{one.own, std::move(after)},
                       context_.now() + consumers_patience,
                       [this](const call_reply& reply) { on_page(reply); });
  const auto then = [this](const result<void>& how) { on_released(how); };
  context_.order<result<void>>(release_copy{one.own, std::move(one.consumers)}, alive_, then);
}

void copy_exchange::on_page(const call_reply& reply) {
  auto page = answer_in<consumer_page>(reply);
  if (!page || (page->has_more && page->consumers.empty())) {
    survey_at_ = context_.now() + release_again_after;
    return next_release();
  }
  release& one = releases_.front();
  std::string after = page->has_more ? page->consumers.back().name : "";
  if (!page->has_more) one.choice.holders.pop_back();
  std::ranges::move(page->consumers, std::back_inserter(one.consumers));
  fetch(std::move(after));
}

void copy_exchange::on_released(const result<void>& how) {
  const release& one = releases_.front();
  if (!how) {
    log::error("Stream {}: the imported copy is not opened yet: {}", one.own.label(),
               how.error().context);
    survey_at_ = context_.now() + release_again_after;
  } else if (one.choice.do_copies_differ) {
    log::warn("Stream {}: the copies of nats-server differ. This server's goes on, with {} up to "
              "sequence {}",
              one.own.label(), observe::format_count(one.own.extent.messages, "message"),
              one.own.extent.last);
  } else {
    log::info("Stream {} goes on from this server's imported copy, with the consumers of {}",
              one.own.label(),
              observe::format_count(static_cast<std::uint64_t>(one.choice.servers), "server"));
  }
  next_release();
}

void copy_exchange::next_release() {
  releases_.pop_front();
  if (!releases_.empty()) fetch({});
}

} // namespace troupe::jetstream

#include "actors/jetstream/consumer/consumer_keeper.hpp"

#include <algorithm>
#include <chrono>
#include <cstdlib>
#include <utility>

#include "actors/jetstream/consumer/consumer_board.hpp"
#include "actors/observe/logger.hpp"
#include "protocol/client/go_quote.hpp"
#include "protocol/jetstream/cluster_requests.hpp"

namespace troupe::jetstream {
namespace {

storage::metadata_text marker_among(const storage::stream_metadata& stored) {
  constexpr storage::metadata_kind kind = storage::metadata_kind::kept;
  return stored.find_text(kind).value_or(
      storage::metadata_text{storage::metadata_writer(kind), "0"});
}

} // namespace

consumer_keeper::consumer_keeper(const keeper_parts& parts, const storage::stream_metadata& stored)
    : p_(parts), marker_(marker_among(stored)),
      core_(*this, std::strtoull(marker_.text.c_str(), nullptr, 10)) {
  start();
}

consumer_edit consumer_keeper::empty_edit() const {
  return {p_.setup.account->name(), p_.setup.config.name, p_.setup.place.id};
}

void consumer_keeper::start() {
  if (p_.setup.place.id == 0) return;
  has_started_ = true;
  p_.consumers.watch(this);
  const std::size_t before = p_.consumers.public_count();
  core_.compare(board().list(empty_edit()));
  if (const std::size_t after = p_.consumers.public_count(); after > before)
    log::info("{}: durable consumers restored from the catalog, without their positions: {}",
              label_of(p_.setup), after - before);
}

// Edits.

void consumer_keeper::begin_turn() {
  if (!has_started_) start();
  if (!reply_->empty()) reply_->drain([this](const std::string& failure) { on_reply(failure); });
}

void consumer_keeper::end_turn() {
  if (!has_started_ || !core_.wants_edit()) return;
  if (now() < retry_at_) return p_.alarm.not_after(retry_at_);
  if (failures_ > 0 && board().revision(empty_edit()) != core_.revision()) {
    core_.compare(board().list(empty_edit()));
    p_.setup.manager->set_consumers(p_.consumers.public_count());
  }
  staged_ = core_.take_edit(empty_edit());
  stage_marker();
  p_.commits.after_consumers().add(answer_kind::keeper_signal, {}, {}, {});
}

void consumer_keeper::on_committed() {
  board().send(std::exchange(staged_, {}),
               [send = p_.turns.to_stream(), reply = reply_](const std::string& failure) {
                 reply->push(failure);
                 send(take_turn{});
               });
}

void consumer_keeper::on_reply(const std::string& failure) {
  constexpr unsigned most_doublings = 6, failures_of_warning = 12;
  if (failure.empty()) {
    failures_ = 0;
    return core_.on_confirmed();
  }
  core_.on_failed();
  retry_at_ = now() + std::chrono::milliseconds(10U << std::min(failures_, most_doublings));
  if (++failures_ == failures_of_warning && core_.has_changes())
    log::warn("{}: the catalog lacks changes of its durable consumers, which a restart of all "
              "replicas would undo; they are sent again: {}",
              label_of(p_.setup), go_quote(failure));
}

void consumer_keeper::stage_marker() {
  const std::string text = std::to_string(core_.reached());
  if (std::exchange(marker_.text, text) != text && p_.log != nullptr)
    marker_.entry.set_text(*p_.log, text);
}

void consumer_keeper::add_marker_to(std::vector<storage::stored_consumer>& out) const {
  if (marker_.text != "0")
    out.push_back(storage::make_metadata(storage::metadata_kind::kept, marker_.text));
}

// The stream's consumers.

std::optional<api_error> consumer_keeper::check_room() const {
  constexpr std::uint64_t most = consumer_lists::most_account_weight;
  if (board().weight_of(p_.setup.account->name()) < most) return std::nullopt;
  return explained_error(
      api_errc::account_resources_exceeded,
      "the configurations of the durable consumers of its memory streams may have "
          + std::to_string(most >> 20) + " MiB in all");
}

std::vector<std::string> consumer_keeper::names() const {
  std::vector<std::string> out;
  for (const auto& [name, one] : p_.consumers.all())
    if (one.config().is_durable()) out.push_back(name);
  return out;
}

kept_ptr consumer_keeper::find(const std::string& name) const {
  if (const consumer_core* one = p_.consumers.find(name);
      one != nullptr && one->config().is_durable())
    return std::make_shared<const kept_consumer>(
        kept_consumer{name, to_json(one->config()), one->created()});
  const auto offline = p_.consumers.offline().find(name);
  if (offline == p_.consumers.offline().end()) return nullptr;
  const storage::stored_consumer& stored = offline->second.stored;
  return std::make_shared<const kept_consumer>(kept_consumer{name, stored.config, stored.created});
}

void consumer_keeper::restore(const kept_consumer& one) {
  p_.consumers.restore(one.name, one.config, one.created);
}

} // namespace troupe::jetstream

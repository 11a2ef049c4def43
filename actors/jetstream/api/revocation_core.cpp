#include "actors/jetstream/api/revocation_core.hpp"

#include <cstdint>

#include "actors/auth/role_rights.hpp"
#include "protocol/jetstream/scope_header.hpp"

namespace troupe::jetstream {

void revocation_core::add(routing::rights_change change) {
  const std::vector<stream_grant>& grants = change.before->streams;
  if (grants.empty() || (change.after && change.after->streams == grants)) return;
  if (waiting_.size() < most_waiting) waiting_.insert(std::move(change));
  else failure_ = "the rights of too many users have changed at once";
}

std::string revocation_core::owners_on(const std::string& stream) const {
  std::string owners;
  for (const routing::rights_change& one : batch_) {
    if (!one.before->reads_some(stream)) continue;
    const std::string text = one.before->read_text(stream);
    if (one.after && one.after->read_text(stream) == text) continue;
    owners.append(owners.empty() ? "" : ",").append(scope_owner(account_, one.identity, text));
  }
  return owners;
}

bool revocation_core::choose_stream() {
  constexpr std::size_t checks_per_step = 2048;
  for (std::size_t n = 0; n < checks_per_step && !streams_.empty(); n += batch_.size()) {
    if (const std::string owners = owners_on(streams_.back()); !owners.empty()) {
      std::int32_t header_bytes = -1;
      scope_ = add_scope({}, {}, header_bytes, owners);
      pager_.emplace();
      return true;
    }
    streams_.pop_back();
  }
  return false;
}

std::optional<api_query> revocation_core::next() {
  if (is_idle()) return std::nullopt;
  if (!pager_ && streams_.empty()) {
    batch_.clear();
    while (!waiting_.empty() && batch_.size() < most_scope_owners)
      batch_.push_back(std::move(waiting_.extract(waiting_.begin()).value()));
    pager_.emplace();
  }
  if (scope_.empty() && pager_) return stream_names_query(pager_->offset());
  if (scope_.empty() && !choose_stream()) return std::nullopt;
  api_query query = pager_ ? consumer_names_query(streams_.back(), pager_->offset())
                           : consumer_delete_query(streams_.back(), consumers_.back());
  query.headers = scope_;
  return query;
}

bool revocation_core::on_answer(const api_response& answer) {
  // Any other refusal says that the stream has no such consumer.
  if (answer.is_transient()) {
    if (++attempts_ < most_attempts) return false;
    failure_ = answer.why();
  }
  attempts_ = 0;
  if (!pager_) {
    consumers_.resize(answer.is_transient() ? 0 : consumers_.size() - 1);
  } else if (const auto entries = pager_->take(answer)) {
    for (const json_value name : *entries)
      (scope_.empty() ? streams_ : consumers_).emplace_back(name.text());
    if (pager_->is_done()) pager_.reset();
  } else {
    if (answer.is_ok()) failure_ = entries.error().context;
    pager_.reset();
  }
  if (!scope_.empty() && !pager_ && consumers_.empty()) {
    scope_.clear();
    streams_.pop_back();
  }
  return true;
}

} // namespace troupe::jetstream

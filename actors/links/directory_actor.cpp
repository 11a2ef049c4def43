#include "actors/links/directory_actor.hpp"

#include <algorithm>
#include <utility>

#include "actors/reactor/mailbox_depth.hpp"

namespace troupe::links {
namespace {

/// Pairs of link and account that one slice of a report looks at.
constexpr size_t looked_at_per_slice = 4096;

} // namespace

directory_actor::directory_actor(caf::actor_config& cfg, link_context context) : pinned(cfg) {
  context.on_settled = [this] { on_settled(); };
  directory_ = std::make_unique<link_directory>(std::move(context));
}

directory_actor::behavior_type directory_actor::make_behavior() {
  started_ = home().now();
  return {
      [this](const routing::account_opened& what) { put_off(what); },
      [this](const routing::account_ended& what) { put_off(what); },
      [this](const link_attached_ptr& link) { put_off(link); },
      [this](const link_input_ptr& input) { put_off(input); },
      [this](const link_limited& what) { put_off(what); },
      [this](const link_restricted_ptr& what) { put_off(what); },
      [this](const interest_repeated& what) { put_off(what); },
      [this](const link_fence& what) { put_off(what); },
      [this](const link_drained& what) {
        if (link_proxy* const proxy = proxy_of(what.link)) proxy->on_progress();
      },
      [this](const link_detached& what) { put_off(what); },
      [this](const routing::silent_servers_ptr& all) { directory_->set_silent(all); },
      [this](const interest_slice& wanted) {
        return std::make_shared<interest_report>(report(wanted));
      },
      [this](const describe_query&) {
        auto answer = make_response_promise<actor_report_ptr>();
        put_off(answer);
        return answer;
      },
  };
}

void directory_actor::on_exit() {
  withholds_fences_ = false;
  while (!proxies_.empty())
    apply(link_detached{proxies_.begin()->first});
  for (order& last : std::exchange(orders_, {}))
    if (auto* answer = std::get_if<report_promise>(&last)) answer->deliver(describe());
  directory_ = nullptr;
}

link_proxy* directory_actor::proxy_of(link_number link) const {
  const auto it = proxies_.find(link);
  return it == proxies_.end() ? nullptr : it->second.get();
}

void directory_actor::pace(client_id producer, const pace_notice& notice) {
  if (directory_) directory_->pace(producer, notice);
}

// -- the end of a turn ----------------------------------------------------------------------------

void directory_actor::put_off(order what) {
  orders_.push_back(std::move(what));
  run_at_turn_end();
}

void directory_actor::hand_over_later(link_proxy& proxy) {
  touched_.push_back(&proxy);
  run_at_turn_end();
}

void directory_actor::run_at_turn_end() {
  if (queued) return;
  until_turn_end_ = caf::strong_actor_ptr(ctrl());
  home().flush_later(*this);
}

void directory_actor::at_turn_end() {
  const caf::strong_actor_ptr until_done = std::exchange(until_turn_end_, nullptr);
  if (!directory_) return;
  const busy_scope busy(*this);
  spare_orders_.clear();
  orders_.swap(spare_orders_);
  for (const order& next : spare_orders_) {
    const busy_scope of_order(*this); // ends the charge of the account that the order has served
    std::visit([this](const auto& what) { apply(what); }, next);
  }
  spare_orders_.clear();
  home().publish_now(); // a fence's answer says that the shards have been told
  const bool is_settled = directory_->is_settled();
  touched_.swap(spare_touched_);
  for (link_proxy* const proxy : spare_touched_) {
    proxy->hand_over(is_settled);
    withholds_fences_ = withholds_fences_ || proxy->has_open_fences();
  }
  spare_touched_.clear();
}

void directory_actor::on_settled() {
  if (!std::exchange(withholds_fences_, false)) return;
  for (const auto& [number, proxy] : proxies_)
    if (proxy->has_open_fences()) proxy->touch();
}

// -- orders ---------------------------------------------------------------------------------------

void directory_actor::apply(const routing::account_opened& what) {
  if (const routing::account_ptr account = what.account.lock()) directory_->open(account);
}

void directory_actor::apply(const routing::account_ended& what) {
  directory_->end(what.name, what.account);
}

void directory_actor::apply(const link_attached_ptr& link) {
  const link_number number = link->gauges->number;
  const bool is_revoked = link->gauges->is_revoked;
  link_proxy& proxy = *(proxies_[number] = std::make_unique<link_proxy>(*this, *directory_, *link));
  if (is_revoked) apply(link_detached{number});
  else proxy.attach(std::move(link->role));
}

void directory_actor::apply(const link_input_ptr& input) {
  if (link_proxy* const proxy = proxy_of(input->from())) proxy->take(*input);
}

void directory_actor::apply(const link_limited& what) {
  if (link_proxy* const proxy = proxy_of(what.link)) proxy->limit(what.limits);
}

void directory_actor::apply(const link_restricted_ptr& what) {
  if (link_proxy* const proxy = proxy_of(what->link)) proxy->restrict(std::move(what->filter));
}

void directory_actor::apply(const interest_repeated& what) {
  if (link_proxy* const proxy = proxy_of(what.link)) proxy->repeat_interest();
}

void directory_actor::apply(const link_fence& what) {
  if (link_proxy* const proxy = proxy_of(what.link)) proxy->fence();
}

void directory_actor::apply(const link_detached& what) {
  const auto gone = proxies_.extract(what.link);
  if (!gone) return;
  std::erase(touched_, gone.mapped().get());
  gone.mapped()->detach();
}

// -- reports --------------------------------------------------------------------------------------

interest_report directory_actor::report(const interest_slice& wanted) const {
  interest_report out;
  size_t left = wanted.list ? report_slice : looked_at_per_slice;
  for (interest_place at = wanted.from; at.link < wanted.links->size(); at = {at.link + 1, {}, 0}) {
    const link_proxy* const proxy = proxy_of((*wanted.links)[at.link]);
    if (proxy == nullptr) continue;
    directory_->visit_accounts(*proxy, at.account, [&](const std::string& account) {
      const size_t told = account == at.account ? at.within : 0;
      if (left == 0) {
        out.next = {at.link, account, told};
        return false;
      }
      const size_t count = directory_->count_interest(*proxy, account);
      interest_row& row = out.rows.emplace_back(interest_row{at.link,
                                                             account,
                                                             told == 0 ? count : 0,
                                                             proxy->filter().mode_in(account),
                                                             proxy->role().understands,
                                                             {}});
      if (wanted.list)
        directory_->list_interest(*proxy, account, told, left, [&](const listed_interest& one) {
          observe::sub_snapshot& filter = row.filters.emplace_back();
          filter.subject = one.subject;
          filter.queue = one.queue;
        });
      left -= std::max<size_t>(row.filters.size(), 1);
      if (wanted.list && told + row.filters.size() < count)
        out.next = {at.link, account, told + row.filters.size()};
      return !out.next;
    });
    if (out.next) break;
  }
  return out;
}

actor_report_ptr directory_actor::describe() {
  auto row = std::make_shared<observe::actor_snapshot>();
  row->kind = name();
  row->name = "links of reactor " + std::to_string(home().index());
  row->state = "running";
  row->reactor = home().index();
  row->mailbox_depth = mailbox_depth(*this) + orders_.size();
  row->uptime = home().now() - started_;
  return row;
}

} // namespace troupe::links

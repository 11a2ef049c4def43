#include "actors/jetstream/stream/import_feeds.hpp"

#include <utility>
#include <vector>

#include "protocol/compress/crc32c.hpp"
#include "protocol/peer/publish_receipt.hpp"
#include "protocol/subject/transform.hpp"

namespace troupe::jetstream {
namespace {

std::string feeds_marker_subject(std::string_view group) {
  return publish_probe_subject(group) + ".I";
}

/// Equal on all nodes that have the same imports.
std::uint64_t id_of_import(const routing::stream_import& import) {
  const std::string text = import.exporter + ' ' + import.from + ' ' + import.to;
  return std::uint64_t{crc32c(text)} << 32 | fnv1a_32(text);
}

struct deaf_subscriber final : routing::subscriber {
  bool deliver(routing::subscription&, const routing::message&) override { return false; }
  void expired(routing::subscription&) override {}
  client_id id() const override { return {}; }
  connection_kind kind() const override { return connection_kind::jetstream; }
};

} // namespace

void announce_group_end(routing::shard_actor& shard, std::string_view group,
                        const std::set<std::string>& filters, bool is_last) {
  if (filters.empty()) return;
  const std::string end_group = end_group_of(group);
  deaf_subscriber nobody;
  std::vector<routing::subscription*> all;
  all.reserve(filters.size() + 1);
  shard.send_interest();
  for (const std::string& filter : filters)
    all.push_back(shard.subscribe(&nobody, filter, end_group, "js"));
  if (is_last)
    all.push_back(shard.subscribe_private(&nobody, publish_probe_subject(group), end_group, "js"));
  shard.send_interest();
  for (routing::subscription* one : all)
    if (one != nullptr) shard.unsubscribe(one);
  shard.send_interest();
}

class import_feeds::feed final : private routing::subscriber {
public:
  feed(import_feeds& owner, routing::account_ptr exporter, std::string group, std::uint64_t id)
      : owner_(owner), exporter_(std::move(exporter)), group_(std::move(group)), id_(id) {}
  ~feed() { subscribe({}, false); }
  feed(const feed&) = delete;
  feed& operator=(const feed&) = delete;

  const routing::account_ptr& exporter() const { return exporter_; }
  import_route route() const { return {exporter_, group_, shard().stamp().sender}; }
  /// Returns the stamp of the message in hand. A sender numbers its messages for each group apart,
  /// so the stream's table needs another id for each.
  publish_stamp stamp() const {
    publish_stamp out = shard().stamp();
    if (out.number != 0) out.sender = (out.sender ^ id_) | 1;
    return out;
  }

  /// `import` is one of `links`.
  void follow(routing::account_links_ptr links, const routing::stream_import& import,
              const std::set<std::string>& filters) {
    links_ = std::move(links);
    import_ = &import;
    const std::set<std::string> ended = subscribe(filters, owner_.mode_ == mode::taking);
    announce_group_end(shard(), group_, ended, false);
  }
  void end() { announce_group_end(shard(), group_, subscribe({}, false), true); }

private:
  using subscription_map = std::map<std::string, routing::subscription*>;

  routing::shard_actor& shard() const { return exporter_->shard(owner_.bus_.reactor()); }

  /// Returns the filters that it has dropped.
  std::set<std::string> subscribe(const std::set<std::string>& filters, bool invites_stamps) {
    const std::string probe = publish_probe_subject(group_);
    // First, so that no sender sees the filters without them. The exporter's publishers get no
    // answers from this stream, so they get no errors either.
    if (invites_stamps && probes_.empty())
      for (const std::string& one : {no_ack_subject(probe), probe})
        probes_.push_back(shard().subscribe_private(this, one, group_, "js"));
    for (const std::string& filter : filters)
      if (!subscriptions_.contains(filter))
        subscriptions_[filter] = shard().subscribe(this, filter, group_, "js");
    std::set<std::string> dropped;
    std::erase_if(subscriptions_, [&](const auto& one) {
      if (filters.contains(one.first)) return false;
      if (one.second != nullptr) shard().unsubscribe(one.second);
      return dropped.insert(one.first).second;
    });
    if (!invites_stamps)
      for (routing::subscription* one : std::exchange(probes_, {}))
        if (one != nullptr) shard().unsubscribe(one);
    return dropped;
  }

  bool deliver(routing::subscription& own, const routing::message& m) override {
    if (owner_.mode_ == mode::announcing) return true;
    owner_.delivering_ = this;
    if (m.subject.starts_with(probe_prefix)) {
      owner_.on_message_(m, stamp());
      return true;
    }
    const auto enter = [this](const routing::message& here) {
      return !here.subject.starts_with(probe_prefix) && owner_.entrance_.take(here);
    };
    if (deliver_imported({*import_, shard(), own, owner_.bus_.account_name()}, m, enter))
      return true;
    if (stamp().number == 0) return false;
    owner_.on_message_({}, stamp()); // or the sender's next messages would wait for it
    return true;
  }
  void expired(routing::subscription&) override {}
  client_id id() const override { return owner_.bus_.id(); }

  import_feeds& owner_;
  const routing::account_ptr exporter_;
  const std::string group_;
  const std::uint64_t id_;
  routing::account_links_ptr links_;
  const routing::stream_import* import_ = nullptr;
  subscription_map subscriptions_;
  std::vector<routing::subscription*> probes_;
};

import_feeds::import_feeds(stream_bus& bus, handler on_message,
                           bus_subscriptions::handler on_traced)
    : bus_(bus), on_message_(std::move(on_message)),
      entrance_(bus, [this](const routing::message& m) { on_message_(m, delivering_->stamp()); }),
      marker_(bus, [](const routing::message&) {}) {
  entrance_.trace_by(std::move(on_traced));
}

import_feeds::~import_feeds() = default;

bool import_feeds::are_in_use(const stream_bus& bus, std::string_view group) {
  return bus.shard().core().has_interest(feeds_marker_subject(group));
}

import_route import_feeds::route() const { return delivering_->route(); }

void import_feeds::set(std::string_view group, const std::set<std::string>& filters, mode how) {
  group_ = group;
  filters_ = filters;
  mode_ = how;
  follow_imports();
  if (filters.empty()) bus_.shard().forget_links_watcher(this);
  else bus_.shard().watch_links(this, [this] { follow_imports(); });
}

void import_feeds::end(std::string_view group, const std::set<std::string>& filters) {
  if (feeds_.empty()) set(group, filters, mode::announcing);
  set(group, {}, mode_);
}

void import_feeds::close() {
  if (std::exchange(filters_, {}).empty()) return;
  bus_.shard().forget_links_watcher(this);
  feeds_.clear();
  marker_.set({});
}

void import_feeds::follow_imports() {
  std::map<std::string, std::unique_ptr<feed>> earlier = std::exchange(feeds_, {});
  const routing::account_links_ptr links = bus_.shard().links();
  if (links)
    for (const routing::stream_import& import : links->imports.streams()) {
      std::set<std::string> there;
      for (const std::string& filter : filters_)
        if (auto one = import.filter_there(filter)) there.insert(std::move(*one));
      routing::account_ptr exporter = links->exporter(import.exporter);
      if (there.empty() || !exporter) continue;
      const std::uint64_t id = id_of_import(import);
      const std::string group = import_group(group_, id);
      std::unique_ptr<feed>& one = feeds_[group];
      if (!one) one = std::move(earlier[group]);
      if (!one || one->exporter() != exporter)
        one = std::make_unique<feed>(*this, std::move(exporter), group, id);
      one->follow(links, import, there);
    }
  for (const auto& [group, dropped] : earlier)
    if (dropped) dropped->end();
  marker_.move_to(group_);
  if (feeds_.empty() || mode_ == mode::announcing) marker_.set({});
  else marker_.set_private({feeds_marker_subject(group_)});
}

} // namespace troupe::jetstream

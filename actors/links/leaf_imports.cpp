#include "actors/links/leaf_imports.hpp"

#include <unordered_map>

#include "actors/routing/live_marker.hpp"
#include "actors/routing/message_trace.hpp"
#include "protocol/headers.hpp"

namespace troupe::links {

class leaf_imports::stream final : private routing::subscriber {
public:
  stream(leaf_imports& all, const routing::stream_import& import, routing::account_ptr exporter)
      : all_(all), import_(import), exporter_(std::move(exporter)),
        shard_(exporter_->shard(all.importer_.home().index())) {}
  ~stream() {
    for (const auto& [filter, shadow] : shadows_)
      shard_.unsubscribe(shadow);
  }

  void add(const wanted_filter& filter) {
    if (shadows_.contains(&filter) || filter.text.starts_with(loop_detection_prefix)) return;
    if (routing::is_marker_group(filter.queue())) return; // it speaks of its own account
    const auto there = import_.filter_there(filter.subject());
    if (!there) return;
    if (auto* const shadow = shard_.subscribe(this, *there, filter.queue(), "leaf"))
      shadows_.emplace(&filter, shadow);
  }

  void remove(const wanted_filter& filter) {
    if (const auto gone = shadows_.extract(&filter)) shard_.unsubscribe(gone.mapped());
  }

private:
  bool deliver(routing::subscription& shadow, const routing::message& m) override {
    if (m.by_service) return false;
    if (match_ != shard_.core().matches() && !copy(m)) return false;
    imported_message& waiting = all_.waiting_[position_];
    if (shadow.in_queue()) waiting.queues.emplace_back(shard_.core().queue_of(shadow));
    else waiting.plain = true;
    ++shadow.delivered;
    return true;
  }
  void expired(routing::subscription&) override {}
  bool keeps_up(const routing::message&) const override { return false; } // its links say so
  client_id id() const override { return client_id{}; }

  bool copy(const routing::message& m) {
    auto subject = import_.subject_here(m.subject);
    if (!subject) return false;
    imported_message here;
    here.payload = m.headers();
    if (m.trace != nullptr) {
      m.trace->stream_exported(all_.importer_.account().name, *subject);
      if (!import_.allow_trace && m.trace->only()) return false;
      // The leaf node is in another account, from which no event finds its way back.
      if (!m.trace->only())
        here.payload =
            set_header(m.headers(), routing::trace_destination_header, routing::tracing_is_off);
      if (import_.allow_trace) {
        m.trace->join();
        here.trace = m.trace->shared_from_this();
      }
    }
    if (!here.payload.empty()) here.header_bytes = static_cast<int32_t>(here.payload.size());
    here.payload += m.payload.substr(m.headers().size());
    here.subject = std::move(*subject);
    here.reply = m.reply;
    here.stream_subject = m.stream_subject;
    here.producer = m.producer;
    here.hurry = m.hurry;
    all_.waiting_.push_back(std::move(here));
    position_ = all_.waiting_.size() - 1;
    match_ = shard_.core().matches();
    all_.wake_();
    return true;
  }

  leaf_imports& all_;
  const routing::stream_import& import_;
  routing::account_ptr exporter_;
  routing::shard_actor& shard_;
  std::unordered_map<const wanted_filter*, routing::subscription*> shadows_;
  uint64_t match_ = 0;  // the number of the exporter's match that brought ...
  size_t position_ = 0; // ... this one of the waiting messages
};

leaf_imports::leaf_imports(routing::shard_actor& importer, std::function<void()> wake)
    : importer_(importer), links_(importer.links()), wake_(std::move(wake)) {
  for (const routing::stream_import& import : links_->imports.streams())
    if (routing::account_ptr exporter = links_->exporter(import.exporter))
      streams_.push_back(std::make_unique<stream>(*this, import, std::move(exporter)));
}

leaf_imports::~leaf_imports() = default;

void leaf_imports::set(const wanted_filter& filter, bool is_wanted) {
  for (const auto& one : streams_) {
    if (is_wanted) one->add(filter);
    else one->remove(filter);
  }
}

} // namespace troupe::links

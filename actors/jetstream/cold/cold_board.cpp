#include "actors/jetstream/cold/cold_board.hpp"

#include <utility>

#include "actors/observe/logger.hpp"

namespace troupe::jetstream {

class cold_board::counting_store final : public storage::blob_store {
public:
  counting_store(std::shared_ptr<blob_store> store, std::shared_ptr<requests> to)
      : store_(std::move(store)), to_(std::move(to)) {}

  result<void> put(const std::string& name, std::string_view bytes) override {
    return count(&figures::puts, store_->put(name, bytes),
                 [&](figures& all) { all.put_bytes += bytes.size(); });
  }
  result<std::string> read(const std::string& name, uint64_t offset, size_t size) override {
    return count(&figures::gets, store_->read(name, offset, size),
                 [&](figures& all) { all.get_bytes += size; });
  }
  result<storage::blob_removal> remove(const std::string& name) override {
    const auto how = store_->remove(name);
    return count(&figures::deletes, how,
                 [&](figures& all) { all.keeps_versions = *how == storage::blob_removal::hidden; });
  }
  result<std::vector<storage::blob_entry>> list(const std::string& folder) override {
    return count(&figures::lists, store_->list(folder), [](figures&) {});
  }
  void cancel() override { store_->cancel(); }

private:
  using figures = observe::cold_snapshot;

  template <class T>
  result<T> count(std::uint64_t figures::* kind, result<T> how, const auto& on_success) {
    const std::lock_guard lock(to_->mutex);
    figures& all = to_->figures;
    ++(all.*kind);
    if (how) on_success(all);
    else ++all.failures;
    // A bad object is a problem of its stream.
    const bool has_answered =
        how || how.error().code == errc::not_found || how.error().code == errc::io_failed;
    if (!has_answered && all.store_error.empty())
      log::error("JetStream: the cold store fails: {}. Messages stay on the disks meanwhile, and "
                 "readers of cold ones wait",
                 how.error().context);
    if (has_answered && !all.store_error.empty())
      log::info("JetStream: the cold store answers again");
    all.store_error = has_answered ? std::string() : how.error().context;
    return how;
  }

  const std::shared_ptr<blob_store> store_;
  const std::shared_ptr<requests> to_;
};

std::shared_ptr<storage::blob_store>
cold_board::counting(std::shared_ptr<storage::blob_store> store) {
  return std::make_shared<counting_store>(std::move(store), requests_);
}

bool cold_board::is_store_up() const {
  const std::lock_guard lock(requests_->mutex);
  return requests_->figures.store_error.empty();
}

void cold_board::set(const void* owner, observe::cold_stream_snapshot figures) {
  const std::lock_guard lock(mutex_);
  observe::cold_stream_snapshot& known = streams_[owner];
  led_[known.account] -= known.cold_bytes;
  known = std::move(figures);
  led_[known.account] += known.cold_bytes;
}

void cold_board::erase(const void* owner) {
  const std::lock_guard lock(mutex_);
  const auto known = streams_.extract(owner);
  if (known) led_[known.mapped().account] -= known.mapped().cold_bytes;
}

bool cold_board::set_bad_object(const std::string& account, const std::string& stream,
                                observe::bad_cold_object bad) {
  const std::lock_guard lock(mutex_);
  const std::string name = bad.name;
  return bad_objects_.insert_or_assign(name, bad_object{account, stream, std::move(bad)}).second;
}

void cold_board::clear_bad_object(const std::string& name) {
  const std::lock_guard lock(mutex_);
  bad_objects_.erase(name);
}

void cold_board::set_bytes_elsewhere(std::map<std::string, std::uint64_t> by_account) {
  const std::lock_guard lock(mutex_);
  elsewhere_ = std::move(by_account);
}

std::uint64_t cold_board::bytes_of(const std::string& account) const {
  const std::lock_guard lock(mutex_);
  std::uint64_t sum = 0;
  for (const auto* part : {&led_, &elsewhere_})
    if (const auto found = part->find(account); found != part->end()) sum += found->second;
  return sum;
}

observe::cold_snapshot cold_board::snapshot() const {
  const std::scoped_lock lock(mutex_, requests_->mutex);
  observe::cold_snapshot out = requests_->figures;
  constexpr std::size_t max_shown_objects = 8;
  std::map<std::pair<std::string, std::string>, observe::cold_stream_snapshot> all;
  for (const auto& [owner, one] : streams_)
    all[{one.account, one.stream}] = one;
  for (const auto& [name, bad] : bad_objects_) {
    auto& shown = all.try_emplace({bad.account, bad.stream}, bad.account, bad.stream).first->second;
    if (shown.bad_objects.size() < max_shown_objects) shown.bad_objects.push_back(bad.what);
  }
  for (auto& [names, one] : all)
    out.streams.push_back(std::move(one));
  return out;
}

} // namespace troupe::jetstream

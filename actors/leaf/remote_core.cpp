#include "actors/leaf/remote_core.hpp"

#include <algorithm>
#include <utility>

#include "config/leaf_options.hpp"
#include "protocol/host_port.hpp"

namespace troupe::leaf {

remote_core::remote_core(std::vector<leaf_url> urls, bool shuffles, uint32_t seed)
    : urls_(std::move(urls)), configured_(urls_.size()), shuffles_(shuffles), chance_(seed) {
  if (shuffles_) std::shuffle(urls_.begin(), urls_.end(), chance_);
  current_ = urls_.front();
}

const leaf_url& remote_core::begin_dial() {
  due_ = nanos::max();
  ++attempts_;
  if (next_ >= urls_.size()) next_ = 0;
  current_ = urls_[next_++];
  for (size_t i = 0; i < configured_ && current_.user.empty(); ++i) {
    current_.user = urls_[i].user;
    current_.pass = urls_[i].pass;
  }
  return current_;
}

void remote_core::on_admitted() {
  attempts_ = 0;
  down_since_.reset();
}

void remote_core::on_ended(nanos interval, nanos penalty, nanos now) {
  constexpr int64_t rounds_per_step = 8, most_steps = 2;
  if (attempts_ == 0) ++losses_;
  else if (!down_since_) down_since_ = now;
  const int64_t rounds = attempts_ / static_cast<int64_t>(urls_.size());
  const int64_t factor = int64_t{1} << std::min(rounds / rounds_per_step, most_steps);
  const nanos jitter{std::uniform_int_distribution<int64_t>(0, interval.count())(chance_)};
  due_ = now + penalty + interval * factor + jitter;
}

void remote_core::discover(const std::vector<std::string>& addresses) {
  if (addresses.empty()) return;
  urls_.resize(configured_);
  for (const std::string& text : addresses) {
    const std::optional<leaf_url> told = read_leaf_url(text, config::default_leaf_port);
    if (!told || urls_.size() == configured_ + most_discovered
        || std::ranges::find(urls_, told->address, &leaf_url::address) != urls_.end())
      continue;
    // The hub chooses the address alone: it cannot turn wss into ws.
    urls_.push_back({{told->address, {}, {}}, urls_.front().scheme, {}});
  }
  if (shuffles_)
    std::shuffle(urls_.begin() + static_cast<ptrdiff_t>(configured_), urls_.end(), chance_);
}

std::vector<std::string> remote_core::certificate_names() const {
  std::vector<std::string> names;
  const std::string host = host_of(current_.address);
  for (size_t i = 0; i < configured_ && is_ip_address(host); ++i)
    if (std::string name = host_of(urls_[i].address); !is_ip_address(name))
      names.push_back(std::move(name));
  names.push_back(host);
  return names;
}

} // namespace troupe::leaf

#include "actors/jetstream/consumer/durables_core.hpp"

#include <algorithm>
#include <utility>

#include "protocol/invariant.hpp"

namespace troupe::jetstream {

void durables_core::compare(const consumer_list& list) {
  invariant(!is_sending_);
  revision_ = list.revision;
  const bool follows = !is_confirmed_ && revision_ > reached_;
  reached_ = std::max(reached_, revision_);
  for (const auto& [name, listed] : list.consumers)
    if (const kept_ptr own = own_.find(name); !own || *own != *listed)
      on_difference(name, listed.get(), follows);
  for (const std::string& name : own_.names())
    if (!list.consumers.contains(name)) on_difference(name, nullptr, follows);
}

void durables_core::on_difference(const std::string& name, const kept_consumer* listed,
                                  bool follows) {
  // A client's change is newer than any list.
  if (!follows || touched_.contains(name)) {
    unsent_.try_emplace(name, ++last_change_);
    return;
  }
  if (listed != nullptr) own_.restore(*listed);
  else own_.remove(name);
  // The port may have called `on_changed`.
  touched_.erase(name);
  unsent_.erase(name);
}

void durables_core::on_changed(const std::string& name) {
  unsent_.try_emplace(name, ++last_change_);
  if (!is_confirmed_) touched_.insert(name);
}

bool durables_core::is_kept(const std::string& name, std::uint64_t change) const {
  const auto lacks = [&](const std::map<std::string, std::uint64_t>& changes) {
    const auto at = changes.find(name);
    return at != changes.end() && at->second <= change;
  };
  return !lacks(unsent_) && !lacks(sent_);
}

consumer_edit durables_core::take_edit(consumer_edit edit) {
  constexpr std::uint64_t most_edit_weight = 256 << 10;
  invariant(wants_edit());
  is_sending_ = true;
  edit.base = revision_;
  if (!is_confirmed_) return edit;
  reached_ = revision_ + 1;
  for (std::uint64_t weight = 0; !unsent_.empty() && weight < most_edit_weight;) {
    const std::string& name = sent_.insert(unsent_.extract(unsent_.begin())).position->first;
    const kept_ptr own = own_.find(name);
    weight += own ? own->weight() : kept_consumer{name, {}}.weight();
    if (own) edit.puts.push_back(own);
    else edit.removals.push_back(name);
  }
  return edit;
}

void durables_core::on_confirmed() {
  if (!sent_.empty()) ++revision_;
  sent_.clear();
  touched_.clear();
  is_sending_ = false;
  is_confirmed_ = true;
}

void durables_core::on_failed() {
  for (const auto& [name, change] : std::exchange(sent_, {}))
    unsent_[name] = change;
  is_sending_ = false;
}

} // namespace troupe::jetstream

#include "actors/links/link_history.hpp"

#include <algorithm>
#include <utility>

namespace troupe::links {
namespace {

constexpr size_t longest_error = 256; // a peer's text

} // namespace

std::shared_ptr<link_history::record> link_history::entry(std::string record::* key,
                                                          std::string_view text) {
  const auto known =
      std::ranges::find_if(records_, [&](const auto& r) { return (*r).*key == text; });
  if (known != records_.end()) return *known;
  if (records_.size() >= most_) {
    const auto idle =
        std::ranges::find_if(records_, [](const auto& r) { return r.use_count() == 1; });
    if (idle != records_.end()) records_.erase(idle);
  }
  auto added = std::make_shared<record>();
  (*added).*key = text;
  records_.push_back(added);
  return added;
}

void link_history::dialed(link_id link, std::string_view address) {
  links_[link] = {
      .of = entry(&record::address, address), .address = std::string(address), .complaint = {}};
}

void link_history::answered(link_id link, std::string_view server_name) {
  const auto it = links_.find(link);
  if (it != links_.end() && !server_name.empty()) name(it->second, server_name);
}

void link_history::admitted(link_id link, std::string_view server_name,
                            std::string_view server_id) {
  open_link& l = links_[link];
  l.admitted = true;
  name(l, server_name);
  if (l.of->leaving_id != server_id) l.of->leaving_id.clear();
  l.of->losses_when_last_admitted = l.of->losses;
}

void link_history::leaves(link_id link, std::string_view server_id) {
  const auto it = links_.find(link);
  if (it == links_.end() || !std::exchange(it->second.of->leaving_id, server_id).empty()) return;
  // The word comes on one connection, and the end of the others may overtake it.
  record& server = *it->second.of;
  server.planned_losses += server.losses - server.losses_when_last_admitted;
}

void link_history::name(open_link& l, std::string_view server_name) {
  const auto before = std::exchange(l.of, entry(&record::server, server_name));
  if (!before || before == l.of) return;
  before->address.clear(); // another server answers there now
  l.of->address = l.address;
  if (!before->server.empty()) return;
  if (l.of->last_error.empty()) l.of->last_error = before->last_error;
  std::erase(records_, before); // of an address where nobody had answered
}

void link_history::complained(link_id link, std::string_view text) {
  const auto it = links_.find(link);
  if (it != links_.end()) it->second.complaint = text.substr(0, longest_error);
}

void link_history::ended(link_id link, closed_reason why) {
  const auto node = links_.extract(link);
  if (node.empty() || why == closed_reason::duplicate_route || why == closed_reason::route_removed)
    return;
  const open_link& was = node.mapped();
  was.of->losses += was.admitted ? 1 : 0;
  was.of->planned_losses += was.admitted && !was.of->leaving_id.empty() ? 1 : 0;
  was.of->last_error = was.complaint.empty() ? std::string(to_text(why)) : was.complaint;
}

const link_history::record* link_history::of_link(link_id link) const {
  const auto it = links_.find(link);
  return it == links_.end() ? nullptr : it->second.of.get();
}

const link_history::record* link_history::of_address(std::string_view address) const {
  const auto it =
      std::ranges::find_if(records_, [&](const auto& r) { return r->address == address; });
  return it == records_.end() ? nullptr : it->get();
}

std::vector<std::string> link_history::leavers() const {
  std::vector<std::string> names;
  for (const auto& one : records_)
    if (!one->leaving_id.empty()) names.push_back(one->server);
  return names;
}

} // namespace troupe::links

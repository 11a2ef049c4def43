#include "actors/jetstream/consumer/consumer_lists.hpp"

#include "protocol/codec/field_codec.hpp"
#include "protocol/line_word.hpp"
#include "storage/stream_metadata.hpp"

namespace troupe::jetstream {

void fields(field_writer& io, kept_ptr& x) { io(x->name, x->config, x->created); }

void fields(field_reader& io, kept_ptr& x) {
  kept_consumer one;
  io(one.name, one.config, one.created);
  x = std::make_shared<const kept_consumer>(std::move(one));
}

std::string consumer_lists::objection_to(const consumer_edit& edit) const {
  if (edit.base != find(edit).revision) return "the catalog of this server is behind";
  std::uint64_t sum = weight_of(edit.account);
  for (const kept_ptr& one : edit.puts) {
    if (one->name.empty() || !is_line_word(one->name) || storage::is_metadata(one->name))
      return "a consumer has an invalid name";
    sum += one->weight();
    if (sum > 2 * most_account_weight) return "the account has too many consumers; delete some";
  }
  return {};
}

void consumer_lists::apply(const consumer_edit& edit) {
  consumer_list& list = lists_[{edit.account, edit.stream}];
  std::uint64_t& sum = weights_[edit.account];
  list.id = edit.id;
  list.revision = edit.base + 1;
  for (const std::string& name : edit.removals)
    if (const auto gone = list.consumers.extract(name)) sum -= gone.mapped()->weight();
  for (const kept_ptr& one : edit.puts) {
    if (const kept_ptr old = std::exchange(list.consumers[one->name], one)) sum -= old->weight();
    sum += one->weight();
  }
}

void consumer_lists::erase(const std::string& account, const std::string& stream) {
  const auto gone = lists_.extract({account, stream});
  if (!gone) return;
  std::uint64_t& sum = weights_[account];
  for (const auto& [name, one] : gone.mapped().consumers)
    sum -= one->weight();
  if (sum == 0) weights_.erase(account);
}

const consumer_list& consumer_lists::find(const consumer_edit& of) const {
  static const consumer_list none;
  const auto at = lists_.find({of.account, of.stream});
  return at == lists_.end() || at->second.id != of.id ? none : at->second;
}

std::uint64_t consumer_lists::weight_of(const std::string& account) const {
  const auto at = weights_.find(account);
  return at == weights_.end() ? 0 : at->second;
}

std::uint64_t consumer_lists::weight() const {
  std::uint64_t sum = 0;
  for (const auto& [account, one] : weights_)
    sum += one;
  return sum;
}

std::vector<consumer_edit> consumer_lists::image() const {
  std::vector<consumer_edit> out;
  for (const auto& [key, list] : lists_) {
    out.push_back({key.first, key.second, list.id, list.revision - 1});
    for (const auto& [name, one] : list.consumers)
      out.back().puts.push_back(one);
  }
  return out;
}

} // namespace troupe::jetstream

#include "actors/auth/role_core.hpp"

#include <algorithm>

#include "protocol/client/go_quote.hpp"
#include "protocol/subject/subject.hpp"

namespace troupe {
namespace {

void sort_without_repeats(std::vector<std::string>& list) {
  std::ranges::sort(list);
  list.erase(std::unique(list.begin(), list.end()), list.end());
}

std::vector<std::string> claims_in_role(const config::role_options& role) {
  std::vector<std::string> out;
  const auto add = [&](const std::string& text) {
    if (const auto found = claims_in_template(text))
      out.insert(out.end(), found->begin(), found->end());
  };
  std::ranges::for_each(role.publish, add);
  std::ranges::for_each(role.subscribe, add);
  for (const auto* grants : {&role.streams, &role.buckets, &role.objects})
    for (const config::store_grant& grant : *grants) {
      add(grant.name);
      for (const auto* list : {&grant.read, &grant.write, &grant.consumers})
        std::ranges::for_each(*list, add);
    }
  sort_without_repeats(out);
  return out;
}

class rights_builder {
public:
  explicit rights_builder(const claim_lookup& claims) : claims_(claims) {}

  void add(const config::role_options& role) {
    fill(role.publish, out_.publish);
    fill(role.subscribe, out_.subscribe);
    for (const config::store_grant& grant : role.streams)
      add_stream(grant);
    for (const config::store_grant& grant : role.buckets)
      add_store(grant, bucket_prefixes);
    for (config::store_grant grant : role.objects) {
      if (!grant.write.empty()) grant.read = grant.write;
      add_store(grant, object_prefixes);
    }
    out_.monitors = out_.monitors || role.monitor;
  }

  role_rights finish() {
    for (auto& [name, grant] : streams_) {
      if (grant == stream_grant{}) continue; // its templates gave nothing
      grant.stream = name;
      out_.streams.push_back(std::move(grant));
    }
    return std::move(out_);
  }

private:
  void fill(const std::vector<std::string>& entries, std::vector<std::string>& into,
            const std::string& prefix = {}) const {
    for (const std::string& entry : entries) {
      const auto filled = fill_claims(entry, claims_);
      if (filled && entry.starts_with(protected_prefix_of(*filled)))
        into.push_back(prefix + *filled);
    }
    sort_without_repeats(into);
  }

  void add_stream(const config::store_grant& given) {
    const auto name = fill_claims(given.name, claims_);
    if (!name) return;
    // A claim such as "KV" must not turn a right on streams into one on buckets.
    for (const std::string_view prefix : {bucket_prefixes.stream, object_prefixes.stream})
      if (*name != given.name && !given.name.starts_with(prefix)
          && (name->starts_with(prefix) || name_is_granted(prefix, *name)))
        return;
    stream_grant& grant = streams_[*name];
    fill(given.read, grant.read);
    fill(given.consumers, grant.consumers);
    grant.manages = grant.manages || given.manage;
  }

  void add_store(const config::store_grant& given, const store_prefixes& kind) {
    const auto name = fill_claims(given.name, claims_);
    if (!name) return;
    const std::vector<std::string> all{std::string(any_tail)};
    const std::string prefix = std::string(kind.subject) + *name + token_separator;
    stream_grant& grant = streams_[std::string(kind.stream) + *name];
    if (std::ranges::count(given.read, all.front()) > 0) grant.read = all;
    else fill(given.read, grant.read, prefix);
    fill(given.manage ? all : given.write, grant.write, prefix);
    grant.manages = grant.manages || given.manage;
  }

  const claim_lookup& claims_;
  role_rights out_;
  std::map<std::string, stream_grant> streams_;
};

} // namespace

role_core::role_core(std::map<std::string, config::role_options> roles) : roles_(std::move(roles)) {
  for (const auto& [name, role] : roles_)
    pointers_[name] = claims_in_role(role);
}

result<role_rights_ptr> role_core::compile(std::vector<std::string> names,
                                           const claim_lookup& claims, bool may_monitor) const {
  constexpr size_t longest_shown = 64;
  sort_without_repeats(names);
  for (const std::string& name : names)
    if (!roles_.contains(name))
      return error{errc::unauthorized, "unknown role " + go_quote(name.substr(0, longest_shown))};
  std::vector<std::string> values;
  for (const std::string& pointer : claims_of(names))
    values.push_back(plain_claim(claims, pointer));
  rights_key key{names, std::move(values), may_monitor};
  if (role_rights_ptr known = intern(key, nullptr)) return known;

  rights_builder builder(claims);
  for (const std::string& name : names)
    builder.add(roles_.at(name));
  auto made = std::make_shared<role_rights>(builder.finish());
  made->names = std::move(names);
  made->monitors = made->monitors && may_monitor;
  return intern(key, std::move(made));
}

std::vector<std::string> role_core::claims_of(const std::vector<std::string>& names) const {
  std::vector<std::string> out;
  for (const std::string& name : names)
    if (const auto it = pointers_.find(name); it != pointers_.end())
      out.insert(out.end(), it->second.begin(), it->second.end());
  sort_without_repeats(out);
  return out;
}

role_rights_ptr role_core::intern(const rights_key& key, role_rights_ptr made) const {
  const std::lock_guard guard(lock_);
  if (in_use_.size() >= sweep_at_) {
    std::erase_if(in_use_, [](const auto& one) { return one.second.expired(); });
    sweep_at_ = 2 * in_use_.size() + 64;
  }
  std::weak_ptr<const role_rights>& place = in_use_[key];
  if (role_rights_ptr known = place.lock()) return known;
  place = made;
  return made;
}

bool keeps_rights(const role_rights_ptr& before, const role_rights_ptr& now) {
  return !now || now == before || (before && now->covers(*before));
}

} // namespace troupe

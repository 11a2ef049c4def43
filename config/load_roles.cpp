// identity.roles, and the names of roles that users and rules give.
#include "config/block_view.hpp"
#include "protocol/auth/user_template.hpp"
#include "protocol/jetstream/stream_rules.hpp"
#include "protocol/subject/subject.hpp"

namespace troupe::config {
namespace {

/// Returns the fault of an entry whose templates are filled in; empty: it has none.
using role_entry_check = std::string_view (*)(std::string_view entry);

std::string_view role_subject_fault(std::string_view subject) {
  if (!is_valid_utf8_subject(subject)) return "it is not a valid subject";
  for (const std::string_view token : subject_tokens{subject})
    if (token.size() > 1 && token.find_first_of("*>") != token.npos)
      return "a wildcard has to be a whole token";
  return {};
}

std::string_view role_pattern_fault(std::string_view name) {
  if (name == any_token) return {};
  if (name.ends_with('*')) name.remove_suffix(1);
  if (is_asset_name(name)) return {};
  return "a name is not empty, has no blank, '.', '>' or slash, and has '*' only at its end";
}

std::string_view role_object_fault(std::string_view filter) {
  return filter == any_tail ? "" : "an object store is granted as a whole: write true";
}

void check_role_entry(load_context& ctx, const value& at, const std::string& entry,
                      role_entry_check check) {
  const auto pointers = claims_in_template(entry);
  const std::string fault =
      pointers ? std::string(check(sample_of_template(entry))) : pointers.error().context;
  if (!fault.empty()) ctx.error(at, "a role cannot grant " + go_quote(entry) + ": " + fault);
}

std::vector<std::string> load_role_entries(load_context& ctx, const value& v,
                                           role_entry_check check) {
  return load_checked_texts(ctx, v, [&](const value& at, const std::string& entry) {
    check_role_entry(ctx, at, entry, check);
  });
}

std::vector<std::string> load_object_right(load_context& ctx, const value& v) {
  const bool* const whole = v.get<bool>();
  if (!whole) return load_role_entries(ctx, v, role_object_fault);
  return std::vector<std::string>(*whole ? 1 : 0, std::string(any_tail));
}

std::vector<store_grant> load_store_grants(load_context& ctx, const value& all,
                                           std::string_view block) {
  std::vector<store_grant> out;
  for_each_named(ctx, all, [&](const std::string& name, const value& entry) {
    check_role_entry(ctx, entry, name, role_pattern_fault);
    store_grant& grant = out.emplace_back(store_grant{name});
    for_each_option(ctx, entry, block, [&](std::string_view option, const value& v) {
      if (option == "consumers") {
        grant.consumers = load_role_entries(ctx, v, role_pattern_fault);
      } else if (option != "manage") {
        (option == "read" ? grant.read : grant.write) =
            block == "object_grant" ? load_object_right(ctx, v)
                                    : load_role_entries(ctx, v, role_subject_fault);
      } else if (const bool* on = ctx.boolean(v)) {
        grant.manage = *on;
      }
    });
  });
  return out;
}

role_options load_role(load_context& ctx, const value& entry) {
  role_options role;
  for_each_option(ctx, entry, "role", [&](std::string_view option, const value& v) {
    if (option == "publish") role.publish = load_role_entries(ctx, v, role_subject_fault);
    else if (option == "subscribe") role.subscribe = load_role_entries(ctx, v, role_subject_fault);
    else if (option == "streams") role.streams = load_store_grants(ctx, v, "stream_grant");
    else if (option == "buckets") role.buckets = load_store_grants(ctx, v, "bucket_grant");
    else if (option == "objects") role.objects = load_store_grants(ctx, v, "object_grant");
    else if (const bool* on = ctx.boolean(v)) role.monitor = *on;
  });
  return role;
}

} // namespace

void load_roles(load_context& ctx, const value& identity) {
  const value* const all = block_view(&identity, "identity").at("roles");
  if (!all) return;
  for_each_named(ctx, *all, [&](const std::string& name, const value& entry) {
    ctx.options.identity.roles[name] = load_role(ctx, entry);
  });
}

std::vector<std::string> load_role_names(load_context& ctx, const value& v) {
  // A user without roles has no limits, which is the opposite of what an empty list says.
  if (const array* list = v.get<array>(); list && list->empty())
    ctx.error(v, "roles is empty: name at least one role");
  return load_checked_texts(ctx, v, [&](const value& at, const std::string& name) {
    if (!ctx.options.identity.roles.contains(name))
      ctx.error(at, "unknown role " + go_quote(name) + ": define it in identity.roles");
  });
}

} // namespace troupe::config

// allowed_algorithms, and the keys and JWTs of a file that Troupe cannot or may not use.
#include <algorithm>

#include "config/block_view.hpp"
#include "config/load_context.hpp"
#include "protocol/auth/jwt.hpp"
#include "protocol/auth/post_quantum.hpp"

namespace troupe::config {
namespace {

/// Replaces what the option's own loader said, such as "not a valid nkey", which hides the cause.
void report_unusable(load_context& ctx, const value& at, std::string_view option,
                     const result<void>& usable) {
  if (usable) return;
  std::erase_if(ctx.out.errors, [&](const diagnostic& d) {
    return d.at.file == at.at.file && d.at.line == at.at.line && d.at.column == at.at.column;
  });
  ctx.error(at, std::string(option) + ": " + usable.error().context);
}

/// Whether the option's texts are keys or JWTs. Names of accounts are keys only under an operator.
bool holds_keys(const option_row& row, bool operator_mode) {
  const std::string_view name = row.name();
  if (name == "system_account" || name == "account") return operator_mode;
  return name == "nkey" || name == "issuer" || name == "xkey" || name == "trusted_keys"
         || name == "resolver_pinned_accounts" || name == "resolver_preload"
         || name == "default_sentinel" || row.block == "proxy";
}

result<void> check_key_or_jwt(const load_context& ctx, const std::string& text) {
  if (std::ranges::count(text, '.') != 2) return check_key_supported(text);
  return check_jwt_algorithm(text, ctx.options.allowed_algorithms);
}

/// Whether any text or name in `v` would be refused if it stood for a key or a JWT.
bool has_unusable_text(const load_context& ctx, const value& v) {
  if (const auto* text = v.get<std::string>()) return !check_key_or_jwt(ctx, *text);
  if (const auto* list = v.get<array>())
    for (const value& entry : *list)
      if (has_unusable_text(ctx, entry)) return true;
  if (const auto* entries = v.get<map>())
    for (const auto& [key, entry] : *entries)
      if (!check_key_supported(key) || has_unusable_text(ctx, entry)) return true;
  return false;
}

void check_keys_in_option(load_context& ctx, std::string_view option, const value& v,
                          const value& at) {
  if (const auto* text = v.get<std::string>()) {
    report_unusable(ctx, at, option, check_key_or_jwt(ctx, *text));
  } else if (const auto* list = v.get<array>()) {
    for (const value& entry : *list)
      check_keys_in_option(ctx, option, entry, at);
  } else if (const auto* entries = v.get<map>()) {
    for (const auto& [key, entry] : *entries) {
      report_unusable(ctx, entry, option, check_key_supported(key));
      check_keys_in_option(ctx, option, entry, entry);
    }
  }
}

/// `block` as in option_row::nested.
void check_keys_in_block(load_context& ctx, std::string_view block, const value& v) {
  if (const auto* list = v.get<array>())
    for (const value& entry : *list)
      check_keys_in_block(ctx, block, entry);
  const auto* fields = v.get<map>();
  if (fields == nullptr || block == "*") return;
  for (const auto& [key, field] : *fields) {
    // Finding the row costs more than the check, and a file may have thousands of users.
    if (!has_unusable_text(ctx, field)) continue;
    const option_row* row = find_option(block, key);
    if (block.starts_with('*')) check_keys_in_block(ctx, block.substr(1), field);
    else if (row != nullptr && holds_keys(*row, ctx.options.operators.enabled()))
      check_keys_in_option(ctx, row->name(), field, field);
    else if (row != nullptr && !row->nested.empty()) check_keys_in_block(ctx, row->nested, field);
  }
}

} // namespace

void load_allowed_algorithms(load_context& ctx, const value& v) {
  const size_t errors = ctx.out.errors.size();
  algorithm_list& allowed = ctx.options.allowed_algorithms;
  const auto allow = [&](std::string_view name) {
    if (std::ranges::count(allowed, name) == 0) allowed.emplace_back(name);
  };
  allowed.clear();
  for (const std::string& given : load_text_list(ctx, v, "allowed_algorithms")) {
    if (const auto one = find_algorithm(given)) allow(algorithm_name(*one));
    else
      ctx.error(v, "unsupported algorithm " + go_quote(given)
                       + " in allowed_algorithms (it is ed25519-nkey, ed25519, ML-DSA-44, "
                         "ML-DSA-65 or ML-DSA-87)");
  }
  if (ctx.out.errors.size() > errors) return;
  if (allowed.empty())
    return ctx.error(v, "allowed_algorithms cannot be empty (without the option all are allowed)");
  if (std::ranges::count(allowed, legacy_algorithm) > 0) allow(nkey_algorithm);
  if (std::ranges::count(allowed, nkey_algorithm) == 0 && !has_ml_dsa())
    ctx.error(v, "allowed_algorithms: " + post_quantum_refusal(allowed.front()).context
                     + ", and add \"ed25519-nkey\" to the list");
}

void check_key_algorithms(load_context& ctx, const value& root) {
  check_keys_in_block(ctx, "", root);
  if (const value* at = block_view(&root, "").at("operator"))
    for (const std::string& token : ctx.options.operators.jwts)
      report_unusable(ctx, *at, "operator",
                      check_jwt_algorithm(token, ctx.options.allowed_algorithms));
}

void check_leaf_credentials(load_context& ctx, const value& at, const std::string& path) {
  // A file that cannot be read now may be there when the remote is dialed.
  const auto text = ctx.read_file(path);
  if (!text) return;
  result<void> usable = check_key_supported(find_decorated_seed(*text).value_or(""));
  if (usable) usable = check_jwt_algorithm(find_decorated_jwt(*text).value_or(""), {});
  report_unusable(ctx, at, "credentials " + go_quote(path), usable);
}

} // namespace troupe::config

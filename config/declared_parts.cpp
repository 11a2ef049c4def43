#include "config/declared_parts.hpp"

#include "config/block_view.hpp"
#include "protocol/text.hpp"

namespace troupe::config {

namespace {

declared_jetstream read_jetstream(const block_view& block, const value* accounts) {
  declared_jetstream out;
  out.domain = block.text("domain");
  out.extension_hint = block.text("extension_hint");
  const std::string catchup = block.text("max_outstanding_catchup");
  out.negative_catchup = block.integer("max_outstanding_catchup") < 0 || catchup.starts_with('-');
  auto m = accounts ? accounts->get<map>() : nullptr;
  if (!m) return out;
  for (auto& [name, account] : *m) {
    const value* v = block_view(&account, "account").at("jetstream");
    if (!v) continue;
    auto b = v->get<bool>();
    auto s = v->get<std::string>();
    if (b ? *b : v->get<map>() || (s && lower_case(*s).starts_with("enable"))) out.accounts.insert(name);
  }
  return out;
}

} // namespace

bool jetstream_enabled(const value& v) {
  if (auto b = v.get<bool>()) return *b;
  if (auto s = v.get<std::string>()) return lower_case(*s).starts_with("enable");
  const value* enabled = block_view(&v, "jetstream").at("enabled");
  auto b = enabled ? enabled->get<bool>() : nullptr;
  return b ? *b : v.get<map>() != nullptr;
}

declared_parts read_declared(const value& root) {
  const block_view top(&root, "");
  declared_parts out;
  out.jetstream = read_jetstream(top.block("jetstream", "jetstream"), top.at("accounts"));
  return out;
}

} // namespace troupe::config

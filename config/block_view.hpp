// One block of a file, read by the names of its options' rows. Private to config/.
#pragma once

#include <algorithm>

#include "config/declared_parts.hpp"
#include "config/duration.hpp"
#include "config/load_context.hpp"

namespace troupe::config {

/// The options of one block by the names of their rows. What has the wrong type is none: it has been
/// refused elsewhere.
class block_view {
public:
  block_view(const value* block, std::string_view name) : name_(name) {
    map_ = block ? block->get<map>() : nullptr;
  }
  const value* at(std::string_view option) const {
    if (!map_) return nullptr;
    for (auto& [key, field] : *map_)
      if (auto row = find_option(name_, key); row && row->name() == option) return &field;
    return nullptr;
  }
  block_view block(std::string_view option, std::string_view name) const { return {at(option), name}; }
  bool has(std::string_view option) const { return at(option) != nullptr; }
  std::string text(std::string_view option) const {
    const value* v = at(option);
    auto s = v ? v->get<std::string>() : nullptr;
    return s ? *s : std::string();
  }
  int64_t integer(std::string_view option) const {
    const value* v = at(option);
    auto n = v ? v->get<int64_t>() : nullptr;
    return n ? *n : 0;
  }
  bool flag(std::string_view option) const {
    const value* v = at(option);
    auto b = v ? v->get<bool>() : nullptr;
    return b && *b;
  }
  nanoseconds duration(std::string_view option) const {
    const value* v = at(option);
    if (auto s = v ? v->get<std::string>() : nullptr)
      if (auto d = parse_duration(*s)) return *d;
    return seconds_of(integer(option));
  }
  /// A list, or one that stands for it.
  std::vector<std::string> texts(std::string_view option) const {
    std::vector<std::string> out;
    const value* v = at(option);
    if (auto s = v ? v->get<std::string>() : nullptr) out.push_back(*s);
    if (auto list = v ? v->get<array>() : nullptr)
      for (const value& one : *list)
        if (auto s = one.get<std::string>()) out.push_back(*s);
    return out;
  }
  std::vector<block_view> blocks(std::string_view option, std::string_view name) const {
    std::vector<block_view> out;
    const value* v = at(option);
    if (auto list = v ? v->get<array>() : nullptr)
      for (const value& one : *list)
        if (one.get<map>()) out.emplace_back(&one, name);
    return out;
  }
  int64_t port() const {
    if (const value* listen = at("listen"))
      if (auto hp = parse_listen(*listen)) return hp->port;
    return integer("port");
  }
  /// From `listen`, or from `host` and `port`.
  host_port listen_address() const {
    host_port out{text("host"), static_cast<int>(std::clamp<int64_t>(port(), random_port, UINT16_MAX))};
    if (const value* listen = at("listen"))
      if (auto hp = parse_listen(*listen); hp && !hp->host.empty()) out.host = hp->host;
    return out;
  }
  /// Seconds, whole or not, or a duration.
  nanoseconds seconds(std::string_view option) const {
    const value* v = at(option);
    const auto s = v != nullptr ? read_seconds(*v) : result<double>(0.0);
    constexpr double longest = 1e9; // 31 years: sums of such times still fit
    return s ? nanoseconds{static_cast<int64_t>(std::clamp(*s, -longest, longest) * 1e9)} : nanoseconds{};
  }
  compression_wish compression() const {
    compression_wish out;
    const value* v = at("compression");
    if (auto b = v ? v->get<bool>() : nullptr) out.mode = *b ? "on" : "off";
    else out.mode = text("compression");
    const block_view more(v, "compression");
    if (auto mode = more.text("mode"); !mode.empty()) out.mode = mode;
    for (const std::string& one : more.texts("rtt_thresholds"))
      if (auto d = parse_duration(one)) out.round_trips.push_back(*d);
    return out;
  }

private:
  const map* map_;
  std::string_view name_;
};

/// Calls `load` with the row's name and the value of each option, and reports all else.
template <class Load>
void for_each_option(load_context& ctx, const value& v, std::string_view block, Load load) {
  if (const map* fields = ctx.block(v))
    for (const auto& [key, field] : *fields)
      if (const option_row* row = ctx.known(block, key, field)) load(row->name(), field);
}

/// The same for a map with any names. As among accounts, a variable is no entry.
template <class Load>
void for_each_named(load_context& ctx, const value& v, Load load) {
  if (const map* entries = ctx.block(v))
    for (const auto& [name, entry] : *entries)
      if (!entry.used_as_variable) load(name, entry);
}

/// A text or a list of texts. `check` gets each one with its own place.
template <class Check>
std::vector<std::string> load_checked_texts(load_context& ctx, const value& v, Check check) {
  std::vector<std::string> out;
  const array single(1, v);
  const array* const list = v.get<array>();
  for (const value& one : list ? *list : single)
    if (const std::string* text = ctx.text(one)) check(one, out.emplace_back(*text));
  return out;
}

/// Reads a field whose problems have been told already.
template <class Read>
auto read_silently(const load_context& ctx, const value* field, Read read)
    -> decltype(read(std::declval<load_context&>(), *field)) {
  if (field == nullptr || !field->get<map>()) return std::nullopt;
  load_result unheard;
  load_context quiet{unheard.options, unheard, false, {}, ctx.env};
  return read(quiet, *field);
}

/// A notice for each of these options that stands in the tls block of `block`, which `whose` names.
inline void note_idle_tls_options(load_context& ctx, const block_view& block, const std::string& whose,
                                  std::initializer_list<std::string_view> names) {
  for (const std::string_view name : names)
    if (const value* field = block.block("tls", "tls").at(name))
      ctx.out.notices.push_back({field->at, go_quote(name) + " has no effect in the tls block of " + whose});
}

/// The tls block in `block`, of routes or gateways. `whose` names the block in notices.
std::optional<tls_options> read_peer_tls(load_context& ctx, const block_view& block,
                                         const std::string& whose);

} // namespace troupe::config

// The jetstream blocks of the server and of accounts, whose values check_block.cpp has judged.
#include <charconv>

#include "config/block_view.hpp"
#include "config/load_context.hpp"
#include "protocol/text.hpp"

namespace troupe::config {
namespace {

/// "10G": a number with K, M, G or T, powers of 1024.
result<int64_t> parse_size(const std::string& text) {
  auto bad = [](std::string why) { return troupe::error{errc::malformed, std::move(why)}; };
  if (text.empty()) return int64_t{0};
  auto digits = text.substr(0, text.size() - 1);
  int64_t n = 0;
  auto end = digits.data() + digits.size();
  auto [stop, ec] = std::from_chars(digits.data(), end, n);
  if (ec == std::errc::result_out_of_range)
    return bad("strconv.ParseInt: parsing " + go_quote(digits) + ": value out of range");
  if (ec != std::errc{} || stop != end)
    return bad("strconv.ParseInt: parsing " + go_quote(digits) + ": invalid syntax");
  static constexpr std::string_view units = "KMGT";
  const auto unit = units.find(text.back());
  if (unit == std::string_view::npos) return bad("sizes defined as strings must end in K, M, G, T");
  const int64_t factor = int64_t{1} << (10 * (unit + 1));
  // The NATS server wraps around.
  if (n > INT64_MAX / factor || n < INT64_MIN / factor)
    return bad("strconv.ParseInt: parsing " + go_quote(digits) + ": value out of range");
  return n * factor;
}

/// Bytes, as a number or as "10G"; `otherwise` where nothing is said.
std::int64_t bytes_in(const block_view& block, std::string_view option, std::int64_t otherwise) {
  const value* v = block.at(option);
  if (v == nullptr) return otherwise;
  const auto size = read_store_size(*v);
  return size ? *size : otherwise;
}

std::int64_t count_in(const block_view& block, std::string_view option, std::int64_t otherwise) {
  return block.has(option) ? block.integer(option) : otherwise;
}

/// For options where 0 and less ask for the default.
std::int64_t positive_in(const block_view& block, std::string_view option, std::int64_t otherwise) {
  return block.integer(option) > 0 ? block.integer(option) : otherwise;
}

/// What is said of options that have no effect yet.
void tell_unbuilt(load_context& ctx, const value& v, std::string_view block) {
  const auto* fields = v.get<map>();
  if (fields == nullptr) return;
  for (const auto& [name, field] : *fields) {
    const option_row* row = find_option(block, name);
    if (row == nullptr) continue;
    if (row->state != support::built) ctx.notice(field, *row);
    else if (!row->nested.empty()) tell_unbuilt(ctx, field, row->nested);
  }
}

} // namespace

result<int64_t> read_store_size(const value& v) {
  if (const auto* n = v.get<int64_t>()) return *n;
  if (const auto* s = v.get<std::string>()) return parse_size(*s);
  return troupe::error{errc::malformed, "must be int64 or string"};
}

void load_jetstream(load_context& ctx, const std::string& key, const value& v) {
  check_option(ctx, *find_option("", "jetstream"), key, v);
  ctx.options.jetstream = jetstream_enabled(v);
  const block_view block(&v, "jetstream");
  const block_view limits = block.block("limits", "jetstream_limits");
  jetstream_options& o = ctx.options.js;
  o = {};
  o.domain = block.text("domain");
  if (block.has("store_dir")) ctx.options.store_dir = block.text("store_dir");
  o.max_memory = bytes_in(block, "max_memory_store", o.max_memory);
  o.max_storage = bytes_in(block, "max_file_store", o.max_storage);
  o.index_cache = bytes_in(block, "index_cache", o.index_cache);
  if (block.has("leader_spread_delay"))
    o.leader_spread_delay = block.duration("leader_spread_delay");
  if (block.at("scrub_interval") != nullptr) o.scrub_interval = block.duration("scrub_interval");
  if (lower_case(block.text("sync_interval")) != "always")
    o.sync_interval = block.duration("sync_interval");
  if (block.has("strict")) o.strict = block.flag("strict");
  o.max_buffered_msgs = block.integer("max_buffered_msgs");
  o.max_outstanding_catchup = bytes_in(block, "max_outstanding_catchup", 0);
  o.max_buffered_size = bytes_in(block, "max_buffered_size", 0);
  o.max_ha_assets = limits.integer("max_ha_assets");
  o.max_request_batch = limits.integer("max_request_batch");
  o.max_ack_pending = limits.integer("max_ack_pending");
  if (const auto most = limits.integer("default_max_consumers")) o.default_max_consumers = most;
  o.duplicate_window = limits.duration("duplicate_window");
  const block_view batch = limits.block("batch", "jetstream_batch");
  o.batch.max_inflight_per_stream = positive_in(batch, "max_inflight_per_stream", 0);
  o.batch.max_inflight_total = positive_in(batch, "max_inflight_total", 0);
  o.batch.max_msgs = positive_in(batch, "max_msgs", 0);
  o.batch.timeout = batch.duration("timeout");
  o.key = block.text("key");
  o.prev_key = block.text("prev_key");
  if (lower_case(block.text("cipher")) == "aes") o.cipher = store_cipher::aes;
  o.request_queue_limit = positive_in(block, "request_queue_limit", o.request_queue_limit);
  o.info_queue_limit = positive_in(block, "info_queue_limit", o.request_queue_limit);
  o.request_size_factor = static_cast<std::size_t>(positive_in(block, "request_size_factor", 1));
  o.max_concurrent_io = block.integer("max_concurrent_io");
  const std::string hint = lower_case(block.text("extension_hint"));
  if (hint == "will_extend") o.extension = extension_wish::will_extend;
  if (hint == "no_extend") o.extension = extension_wish::no_extend;
  o.migrate = block.flag("migrate");
  o.unique_tag = block.text("unique_tag");
  tell_unbuilt(ctx, v, "jetstream");
}

void load_account_jetstream(load_context& ctx, const std::string& key, const value& v,
                            account_options& out) {
  check_option(ctx, *find_option("account", "jetstream"), key, v);
  out.jetstream.reset();
  const auto* text = v.get<std::string>();
  const auto* flag = v.get<bool>();
  if (flag != nullptr ? !*flag : text != nullptr && !lower_case(*text).starts_with("enable"))
    return;
  const block_view block(&v, "account_jetstream");
  account_jetstream_options& o = out.jetstream.emplace();
  o.max_memory = bytes_in(block, "max_memory", o.max_memory);
  o.max_storage = bytes_in(block, "max_store", o.max_storage);
  o.max_streams = count_in(block, "max_streams", o.max_streams);
  o.max_consumers = count_in(block, "max_consumers", o.max_consumers);
  o.max_ack_pending = count_in(block, "max_ack_pending", o.max_ack_pending);
  o.memory_max_stream_bytes = bytes_in(block, "mem_max_stream_bytes", o.memory_max_stream_bytes);
  o.storage_max_stream_bytes = bytes_in(block, "disk_max_stream_bytes", o.storage_max_stream_bytes);
  o.max_bytes_required = block.flag("max_bytes_required");
  tell_unbuilt(ctx, v, "account_jetstream");
}

} // namespace troupe::config

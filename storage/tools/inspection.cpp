#include "storage/tools/inspection.hpp"

#include <algorithm>
#include <tuple>
#include <utility>
#include <vector>

#include "protocol/base64.hpp"
#include "protocol/jetstream/api_time.hpp"
#include "protocol/json/writer.hpp"
#include "storage/consumer_log.hpp"
#include "storage/journal.hpp"
#include "storage/stream_folder.hpp"

namespace troupe::storage {
namespace {

/// By account and name, not opened yet.
result<std::vector<inspected_stream>> list_streams(const tool_context& tool,
                                                   const std::string& root) {
  const auto entries = tool.files->list(root + "/streams");
  if (!entries) return entries.error();
  std::vector<inspected_stream> streams;
  for (const directory_entry& entry : *entries) {
    const std::string directory = root + "/streams/" + entry.name;
    if (is_remnant(*tool.files, directory)) continue;
    const auto bytes = read_file(*tool.files, directory + "/meta");
    const auto meta = bytes ? decode_stream_meta(*bytes, tool.keys) : bytes.error();
    if (!meta && meta.error().code == errc::unauthorized)
      return error{errc::unauthorized, directory + ": " + meta.error().context
                                           + "; name the configuration file with -c"};
    if (!meta) tool.problem(directory + "/meta: " + meta.error().context);
    else if (!meta->unsupported.empty()) tool.problem(directory + '/' + meta->unsupported);
    else if (!meta->config.empty()) streams.push_back({*meta, directory, nullptr, {}, {}});
  }
  std::sort(streams.begin(), streams.end(), [](const auto& a, const auto& b) {
    return std::tie(a.meta.account, a.meta.name) < std::tie(b.meta.account, b.meta.name);
  });
  return streams;
}

result<void> inspect_streams(const tool_context& tool, std::string_view name,
                             void (*visit)(const tool_context&, const inspected_stream&)) {
  const std::string root = tool.store_dir + "/troupe";
  dry_run_file_system files{*tool.files};
  const auto identity = read_file(files, root + "/store.meta");
  if (!identity && identity.error().code != errc::not_found) return identity.error();
  if (!identity)
    return error{errc::not_found, identity.error().context + "; name the store_dir of a server"};
  if (const auto id = decode_store_meta(*identity); !id)
    tool.problem(root + "/store.meta: " + id.error().context);
  const auto lock = files.lock(root + "/lock");
  if (!lock && lock.error().code != errc::not_found) return lock.error();
  const auto missing = replay_journal(files, root);
  if (!missing) return missing.error();
  if (*missing > 0)
    return error{errc::unavailable,
                 "the journal has writes that their files lack, as after a power "
                 "cut: start and stop the server once, then try again"};
  auto streams = list_streams(tool, root);
  if (!streams) return streams.error();
  if (!name.empty()) {
    std::erase_if(*streams, [&](const inspected_stream& one) { return one.meta.name != name; });
    if (streams->empty()) return error{errc::not_found, "there is no stream " + std::string{name}};
  }
  for (inspected_stream& listed : *streams) {
    inspected_stream stream = std::move(listed); // one is open at a time
    const auto done = open_inspected(files, stream);
    for (const std::string& damage : stream.damage)
      tool.problem(stream.label() + damage);
    if (done) visit(tool, stream);
    else tool.problem(stream.label() + done.error().context);
  }
  return {};
}

void print_totals(const tool_context& tool, const inspected_stream& stream) {
  const store_state state = stream.store->totals();
  const stream_meta& meta = stream.meta;
  tool.report({"checked",
               meta.account,
               meta.name,
               std::to_string(state.messages) + " messages, " + std::to_string(state.bytes)
                   + " bytes, last sequence " + std::to_string(value(state.last)) + ", "
                   + std::to_string(stream.consumers.size()) + " consumers"
                   + (meta.key ? ", encrypted" : "") + (meta.group != 0 ? ", replicated" : ""),
               {{"messages", state.messages},
                {"bytes", state.bytes},
                {"last_seq", value(state.last)},
                {"consumers", stream.consumers.size()}}});
  if (const auto& rows = stream.store->recovery().cold.rows; !rows.empty()) {
    const uint64_t first = value(rows.begin()->second.row.first);
    const uint64_t last = value(rows.rbegin()->second.row.end) - 1;
    tool.report(
        {"note",
         meta.account,
         meta.name,
         "sequences " + std::to_string(first) + " to " + std::to_string(last) + " are in "
             + std::to_string(rows.size()) + " cold objects, and are not counted or checked",
         {{"first_cold_seq", first}, {"last_cold_seq", last}, {"cold_objects", rows.size()}}});
  }
  if (const uint64_t cut = stream.store->recovery().cut_bytes; cut > 0)
    tool.report(
        {"note",
         meta.account,
         meta.name,
         "the next start cuts off " + std::to_string(cut) + " bytes of an interrupted write",
         {{"cut_bytes", cut}}});
}

template <class F>
void print_object(const tool_context& tool, std::string_view type, F&& members) {
  std::string line;
  json_writer w{line};
  w.begin_object();
  w.member("type", type);
  members(w);
  w.end_object();
  tool.print(line);
}

void write_identity(json_writer& w, std::string_view name, int64_t created,
                    std::string_view config) {
  w.member("name", name);
  w.member("created", to_text(api_time::at(created)));
  w.key("config");
  w.raw(config);
}

void write_consumer(json_writer& w, const stored_consumer& consumer) {
  const auto position = [&](const auto& at, uint32_t deliveries) {
    w.begin_object();
    w.member("consumer_seq", value(at.consumer));
    w.member("stream_seq", value(at.stream));
    w.member_if("deliveries", deliveries);
    w.end_object();
  };
  write_identity(w, consumer.name, consumer.created, consumer.config);
  w.key("delivered");
  position(consumer.state.delivered, 0);
  w.key("ack_floor");
  position(consumer.state.ack_floor, 0);
  w.key("pending");
  w.begin_array();
  for (const pending_message& message : consumer.state.pending)
    position(message, message.deliveries);
  w.end_array();
}

void print_content(const tool_context& tool, const inspected_stream& stream) {
  const stream_store& store = *stream.store;
  print_object(tool, "stream", [&](json_writer& w) {
    const store_state state = store.totals();
    w.member("account", stream.meta.account);
    write_identity(w, stream.meta.name, stream.meta.created, stream.meta.config);
    w.member("messages", state.messages);
    w.member("bytes", state.bytes);
    w.member("first_seq", value(state.first));
    w.member("last_seq", value(state.last));
  });
  for (const stored_consumer& consumer : stream.consumers)
    print_object(tool, "consumer", [&](json_writer& w) { write_consumer(w, consumer); });
  for (const auto& one : store.recovery().cold.rows)
    print_object(tool, "cold", [&row = one.second.row](json_writer& w) {
      w.member("object", row.name);
      w.member("first_seq", value(row.first));
      w.member("last_seq", value(row.end) - 1);
    });
  const auto print_message = [&](const message_view& message) {
    print_object(tool, "message", [&](json_writer& w) {
      w.member("subject", message.subject);
      w.member("seq", value(message.sequence));
      w.member_if("hdrs", base64_encode(message.headers));
      w.member_if("data", base64_encode(message.body));
      w.member("time", to_text(api_time::at(message.time)));
    });
  };
  for (const error& why : visit_messages(store, print_message))
    tool.problem(stream.label() + why.context);
}

} // namespace

result<void> open_inspected(dry_run_file_system& files, inspected_stream& stream) {
  store_options options;
  options.directory = stream.directory;
  options.key = stream.meta.key;
  options.mode = open_mode::inspect;
  if (stream.meta.group == 0) options.extent = extent_rule::skip;
  auto store = stream_store::open(files, options);
  if (!store) return store.error();
  stream.store = std::move(*store);
  stream.damage = stream.store->recovery().notes;
  for (const sequence_range& lost : stream.store->recovery().lost)
    stream.damage.push_back("messages " + std::to_string(value(lost.first)) + " to "
                            + std::to_string(value(end_of(lost)) - 1) + " are lost");
  return read_inspected_consumers(files, stream);
}

result<void> read_inspected_consumers(dry_run_file_system& files, inspected_stream& stream) {
  auto log = stream.meta.group != 0
                 ? consumer_log::open_replicated(files, stream.directory, stream.meta.key)
                 : consumer_log::open(files, stream.directory, stream.store->totals().last,
                                      stream.meta.key, extent_rule::skip);
  if (!log) return log.error();
  stream.damage.insert(stream.damage.end(), (*log)->notes().begin(), (*log)->notes().end());
  log_content content = (*log)->take_content();
  stream.consumers = std::move(content.consumers);
  stream.has_source_checkpoint = content.metadata.find_text(metadata_kind::sources).has_value();
  return {};
}

std::vector<error> visit_messages(const stream_store& store,
                                  const std::function<void(const message_view&)>& visit) {
  constexpr size_t most_errors = 1000;
  std::vector<error> errors;
  uint64_t visited = 0;
  for (auto at = store.next(">", {}, 1); at.what == search_result::outcome::found;
       at = store.next(">", at.sequence + 1, 1)) {
    const auto message = store.read(at.sequence);
    if (message) visit(*message);
    else if (errors.size() < most_errors) errors.push_back(message.error());
    visited += message ? 1 : 0;
  }
  if (const uint64_t all = store.totals().messages; visited != all)
    errors.push_back({errc::io_failed, "only " + std::to_string(visited) + " of "
                                           + std::to_string(all) + " messages can be read"});
  return errors;
}

result<void> check_store(const tool_context& tool) {
  if (auto done = inspect_streams(tool, {}, print_totals); !done) return done;
  const std::string quarantine = tool.store_dir + "/troupe/quarantine/";
  const auto entries = tool.files->list(quarantine);
  if (!entries) return entries.error().code == errc::not_found ? result<void>{} : entries.error();
  for (const directory_entry& entry : *entries)
    tool.problem(quarantine + entry.name + " was put aside by an earlier start: save or remove it");
  return {};
}

result<void> dump_store(const tool_context& tool, std::string_view stream) {
  return inspect_streams(tool, stream, print_content);
}

} // namespace troupe::storage

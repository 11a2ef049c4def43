#include "actors/main/store_command.hpp"

#include <sodium.h>

#include <cstdint>
#include <cstdio>
#include <format>
#include <string_view>

#include "actors/jetstream/manager/node_storage.hpp"
#include "actors/jetstream/operator/operator_runs.hpp"
#include "actors/main/store_owner.hpp"
#include "actors/main/stream_commands.hpp"
#include "config/load.hpp"
#include "protocol/client/escape.hpp"
#include "protocol/client/go_quote.hpp"
#include "protocol/utf8.hpp"
#include "storage/files/posix_file_system.hpp"
#include "storage/tools/inspection.hpp"
#include "storage/tools/store_import.hpp"

namespace troupe {
namespace {

void print_store_line(std::FILE* to, std::string_view line) {
  std::fwrite(line.data(), 1, line.size(), to);
  std::fputc('\n', to);
}

/// The same document, with escapes for all that could steer a terminal.
std::string printable_json(std::string_view json) {
  std::string out;
  out.reserve(json.size());
  while (!json.empty()) {
    const decoded_rune r = decode_rune(json);
    const std::uint32_t code = r.rune, beyond = code - 0x10000;
    if (r.valid && is_go_printable(r.rune)) out.append(json.substr(0, r.bytes));
    else if (code < 0x10000) out += std::format("\\u{:04x}", code);
    else out += std::format("\\u{:x}\\u{:x}", 0xD800 + (beyond >> 10), 0xDC00 + (beyond & 0x3FF));
    json.remove_prefix(r.bytes);
  }
  return out;
}

result<void> import_for_owner(const storage::tool_context& tool, storage::file_system& source,
                              const std::string& from, storage::import_options options) {
  const store_owner owner{tool.store_dir};
  auto done = storage::import_store(tool, source, from, options);
  if (const auto given = owner.hand_over(); !given) tool.problem(given.error().context);
  return done;
}

result<void> run_store_tool(storage::tool_context tool, const config::operator_command& command) {
  if (sodium_init() < 0) return error{errc::unavailable, "libsodium cannot be initialised"};
  if (!command.config_file.empty()) {
    const auto loaded = config::load_file(command.config_file, config::system_environment());
    if (!loaded.ok()) return error{errc::malformed, loaded.errors.front().to_string()};
    tool.keys = jetstream::store_keys_of(loaded.options.js);
  }
  storage::posix_file_system disk, source{storage::file_access::read_only};
  tool.files = command.verb == "import" ? &disk : &source;
  tool.store_dir = command.directory;
  if (command.verb == "check") return storage::check_store(tool);
  if (command.verb == "dump") return storage::dump_store(tool, command.stream);
  using storage::on_difference;
  const auto policy = command.replace ? on_difference::replace : on_difference::report;
  return import_for_owner(tool, source, command.import_from, {policy, command.force});
}

void print_store_event(const jetstream::run_line& line) {
  print_store_line(stdout, printable_json(run_line_text(line, true)));
}

} // namespace

int run_store_command(const config::operator_command& command) {
  std::uint64_t failed = 0;
  storage::tool_context tool;
  tool.print = [escape = command.verb == "dump" ? printable_json : escape_unprintable](
                   std::string_view line) { print_store_line(stdout, escape(line)); };
  const auto complain = [](std::string_view prefix, std::string_view line) {
    std::fflush(stdout);
    print_store_line(stderr, std::string{prefix} + escape_unprintable(line));
  };
  tool.warn = [&](std::string_view line) {
    if (command.json) print_store_event({"warning", {}, {}, std::string(line)});
    else complain("troupe store: warning: ", line);
  };
  tool.problem = [&](std::string_view line) {
    ++failed;
    if (command.json) print_store_event({"failed", {}, {}, std::string(line)});
    else complain("troupe store: ", line);
  };
  if (command.json)
    tool.on_event = [](const storage::tool_event& e) {
      print_store_event({e.kind, e.account, e.stream, e.text, e.counts});
    };
  if (const auto done = run_store_tool(tool, command); !done) tool.problem(done.error().context);
  const char* const success = command.verb == "check" ? "No damage found" : "Done";
  if (command.json && command.verb != "dump")
    print_store_event({"summary", {}, {}, failed == 0 ? success : "FAILED", {{"failed", failed}}});
  else if (command.verb == "check" && failed == 0) tool.print(success);
  if (std::fflush(stdout) == 0 && std::ferror(stdout) == 0) return failed == 0 ? 0 : 1;
  complain("troupe store: ", "the output cannot be written");
  return 1;
}

} // namespace troupe

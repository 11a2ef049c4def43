#include "actors/main/store_command.hpp"

#include <fmt/core.h>
#include <sodium.h>

#include <cstdint>
#include <cstdio>
#include <string_view>
#include <vector>

#include "actors/jetstream/manager/node_storage.hpp"
#include "actors/main/store_owner.hpp"
#include "config/load.hpp"
#include "protocol/client/escape.hpp"
#include "protocol/client/go_quote.hpp"
#include "protocol/utf8.hpp"
#include "storage/files/posix_file_system.hpp"
#include "storage/tools/inspection.hpp"
#include "storage/tools/store_import.hpp"

namespace troupe {
namespace {

constexpr std::string_view store_usage = R"(Usage: troupe store <command> [-c <file>]

    check <dir>              Read every record and name what is damaged
    dump <dir> [<stream>]    Print streams, consumers and messages, a line of JSON for each
    import <from> [<dir>]    Copy the streams and consumers of nats-server (default <dir>: <from>)

    -c, --config <file>      The server's configuration file, for the key of an encrypted store
    --replace                With import: put a stream of <dir> aside if nats-server's differs
    --force                  With import: go on without what a crashed nats-server would recover

<dir> and <from> are the store_dir of a stopped server. Only import writes, and only to <dir>/troupe.)";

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
    else if (code < 0x10000) out += fmt::format("\\u{:04x}", code);
    else out += fmt::format("\\u{:x}\\u{:x}", 0xD800 + (beyond >> 10), 0xDC00 + (beyond & 0x3FF));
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

/// `words`: the command and its one or two arguments.
result<void> run_store_tool(storage::tool_context tool, const std::vector<std::string>& words,
                            const std::string& config_file, storage::import_options options) {
  if (sodium_init() < 0) return error{errc::unavailable, "libsodium cannot be initialised"};
  if (!config_file.empty()) {
    const auto loaded = config::load_file(config_file, config::system_environment());
    if (!loaded.ok()) return error{errc::malformed, loaded.errors.front().to_string()};
    tool.keys = jetstream::store_keys_of(loaded.options.js);
  }
  storage::posix_file_system disk, source{storage::file_access::read_only};
  const bool imports = words[0] == "import";
  tool.files = imports ? &disk : &source;
  tool.store_dir = imports ? words.back() : words[1];
  if (imports) return import_for_owner(tool, source, words[1], options);
  if (words[0] == "check") return storage::check_store(tool);
  return storage::dump_store(tool, words.size() > 2 ? words[2] : "");
}

} // namespace

int run_store_command(std::span<const std::string> args) {
  std::vector<std::string> words;
  std::string config_file;
  bool is_valid = true, replaces = false, is_forced = false;
  for (size_t i = 0; i < args.size(); ++i) {
    if (args[i] == "-h" || args[i] == "--help") {
      print_store_line(stdout, store_usage);
      return 0;
    }
    if ((args[i] == "-c" || args[i] == "--config") && i + 1 < args.size()) config_file = args[++i];
    else if (args[i] == "--replace") replaces = true;
    else if (args[i] == "--force") is_forced = true;
    else if (args[i].empty() || args[i][0] == '-') is_valid = false;
    else words.push_back(args[i]);
  }
  if (!is_valid || words.size() < 2 || words.size() > 3
      || ((replaces || is_forced) && words[0] != "import")
      || !(words[0] == "dump" || words[0] == "import"
           || (words[0] == "check" && words.size() == 2))) {
    print_store_line(stderr, store_usage);
    return 2;
  }
  int code = 0;
  storage::tool_context tool;
  tool.print = [escape = words[0] == "dump" ? printable_json : escape_unprintable](
                   std::string_view line) { print_store_line(stdout, escape(line)); };
  const auto complain = [](std::string_view prefix, std::string_view line) {
    std::fflush(stdout);
    print_store_line(stderr, std::string{prefix} + escape_unprintable(line));
  };
  tool.warn = [&](std::string_view line) { complain("troupe store: warning: ", line); };
  tool.problem = [&](std::string_view line) {
    complain("troupe store: ", line);
    code = 1;
  };
  const auto policy = replaces ? storage::on_difference::replace : storage::on_difference::report;
  if (const auto done = run_store_tool(tool, words, config_file, {policy, is_forced}); !done)
    tool.problem(done.error().context);
  if (words[0] == "check" && code == 0) tool.print("No damage found");
  if (std::fflush(stdout) != 0 || std::ferror(stdout) != 0)
    tool.problem("the output cannot be written");
  return code;
}

} // namespace troupe

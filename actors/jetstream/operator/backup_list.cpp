#include <string>

#include "actors/jetstream/operator/operator_runs.hpp"
#include "actors/observe/units.hpp"

namespace troupe::jetstream {
namespace {

run_line line_of_run(std::uint64_t run, const char* state, const std::string& text) {
  return {"run", {}, {}, "Run " + std::to_string(run) + text, {{"run", run}}, {{"state", state}}};
}

run_line describe_run(std::uint64_t run, const storage::backup_manifest& manifest) {
  std::uint64_t messages = 0, consumers = 0, bytes = 0, written = 0;
  for (const storage::saved_stream& stream : manifest.streams) {
    messages += stream.messages;
    consumers += stream.consumers;
    for (const storage::backup_part& part : stream.parts) {
      bytes += part.bytes;
      if (part.run == run) written += part.bytes;
    }
  }
  const char* const state = manifest.is_complete()     ? "complete"
                            : !manifest.failed.empty() ? "failed"
                            : manifest.is_partial      ? "partial"
                                                       : "empty";
  std::string text = " of " + manifest.time + ": " + state + "; "
                     + observe::format_count(manifest.streams.size(), "stream") + ", "
                     + observe::format_count(messages, "message") + ", "
                     + observe::format_bytes(static_cast<double>(bytes)) + ", of which it wrote "
                     + observe::format_bytes(static_cast<double>(written));
  if (!manifest.failed.empty()) text += "; " + std::to_string(manifest.failed.size()) + " FAILED";
  run_line line = line_of_run(run, state, text);
  line.words.emplace_back("time", manifest.time);
  line.numbers.insert(line.numbers.end(), {{"streams", manifest.streams.size()},
                                           {"failed", manifest.failed.size()},
                                           {"messages", messages},
                                           {"consumers", consumers},
                                           {"bytes", bytes},
                                           {"written_bytes", written}});
  return line;
}

} // namespace

result<bool> list_backup_runs(const storage::backup_set& of, const run_output& out) {
  const auto runs = of.run_folders();
  const auto last = runs ? of.last_run() : runs.error();
  if (!last) return last.error();
  // All runs have the same key, so one error tells of a wrong one.
  if (const auto newest = of.read(*last); !newest && newest.error().code == errc::unauthorized)
    return newest.error();
  bool is_readable = true;
  for (auto run = runs->rbegin(); run != runs->rend(); ++run) {
    const auto manifest = of.read(*run);
    if (manifest) {
      out.line(describe_run(*run, *manifest));
    } else if (manifest.error().code != errc::not_found) {
      is_readable = false;
      out.line(line_of_run(*run, "unreadable", ": unreadable; " + manifest.error().context));
    } else if (*run > *last) { // earlier ones were freed, and keep the files of later runs
      out.line(
          line_of_run(*run, "unfinished", ": unfinished; it is under way, or was interrupted"));
    }
  }
  if (*last == 0) return error{errc::not_found, "no backup has ended in that directory"};
  return is_readable;
}

} // namespace troupe::jetstream

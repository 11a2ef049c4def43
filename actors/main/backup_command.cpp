#include "actors/main/backup_command.hpp"

#include <sodium.h>

#include <ctime>
#include <filesystem>

#include "actors/jetstream/operator/operator_runs.hpp"
#include "actors/main/backup_owner.hpp"
#include "actors/main/backup_watch.hpp"
#include "actors/main/command_socket.hpp"
#include "actors/node/node.hpp"
#include "config/read_file.hpp"
#include "storage/backup/backup_key.hpp"
#include "storage/backup/backup_stamp.hpp"
#include "storage/files/posix_file_system.hpp"

namespace troupe {
namespace {

// A note is one of these two, or the Unix time at which a whole run began that has succeeded.
constexpr const char* whole_run_begins = "whole";
constexpr const char* partial_run_begins = "partial";
constexpr const char* encrypted_store_answer = "encrypted";

/// The file may be a pipe. Empty without a path.
result<std::string> load_backup_key(const std::string& path) {
  if (sodium_init() < 0) return error{errc::unavailable, "libsodium cannot be initialised"};
  if (path.empty()) return std::string();
  // Without the path: it may be the key itself, given by mistake.
  const auto unusable = [](const std::string& why) {
    return error{errc::unavailable, "cannot use the file of --key-file: " + why};
  };
  constexpr size_t max_bytes = size_t{1} << 20; // read_backup_key explains its own, lower limit
  const auto bytes = config::read_file(path, max_bytes, {.names_path = false});
  const auto key = bytes ? storage::read_backup_key(*bytes) : bytes.error();
  return key ? key : unusable(key.error().context);
}

/// The path is not resolved: it has to be the same whether or not the directory's disk is mounted.
storage::backup_scope scope_of_backup(const config::operator_command& command) {
  std::error_code failed;
  std::filesystem::path path = std::filesystem::absolute(command.directory, failed);
  if (failed) path = command.directory;
  path = path.lexically_normal();
  return {(path.has_filename() ? path : path.parent_path()).string(), command.account,
          command.stream};
}

/// One run of `troupe backup`, with what it tells the server.
class reported_backup {
public:
  reported_backup(pid_t pid, const config::operator_command& command,
                  const jetstream::run_output& out)
      : pid_(pid), command_(command), out_(out), only_{command.account, command.stream} {}

  result<bool> run(const server_connector& connect) {
    backup_reporter reporter(pid_, command_.timeout, scope_of_backup(command_));
    reporter.begin();
    const std::time_t began = std::time(nullptr);
    const auto server = connect();
    result<bool> done = server ? save(**server) : server.error();
    const std::string failure = failure_of(done);
    if (done && *done && !failure.empty()) warn(failure + ", so it does not count as a backup");
    if (failure.empty() && only_.is_all())
      if (const auto noted = note(std::to_string(began)); !noted)
        warn("the server's metrics lack this run: " + noted.error().context);
    if (const auto ok = reporter.end(failure); !ok && failure.empty())
      warn("the server's status may lack this run: " + ok.error().context);
    return done;
  }

private:
  result<std::string> note(const std::string& text) const {
    return request_command(std::string(note_backup_command), pid_, command_.timeout, text);
  }

  void warn(const std::string& text) const { out_.line({"warning", {}, {}, text}); }

  result<bool> save(jetstream::api_client& server) {
    const auto store = note(only_.is_all() ? whole_run_begins : partial_run_begins);
    const auto key = load_backup_key(command_.key_file);
    if (!key) return key.error();
    if (key->empty() && store && *store == encrypted_store_answer)
      warn("the store is encrypted, and this backup is NOT: use --key-file with a new directory");
    const jetstream::run_output counted{[this](const auto& line) { on_line(line); }, out_.progress};
    result<bool> done = false;
    const auto work = [&](storage::file_system& files, const std::string& path) {
      done = jetstream::run_backup(server, {files, path, *key}, only_, counted,
                                   static_cast<std::uint64_t>(command_.keep));
    };
    const auto ran = run_as_backup_owner(command_.directory, pid_, work);
    return ran ? done : ran.error();
  }

  void on_line(const jetstream::run_line& line) {
    if (line.event == "failed" && ++failed_ == 1)
      first_failure_ =
          line.account + (line.stream.empty() ? "" : " > ") + line.stream + ": " + line.text;
    for (const auto& [name, number] : line.numbers)
      if (line.event == "summary" && name == "streams") saved_ = number;
    out_.line(line);
  }

  /// Returns why the run is no good backup, or nothing if it is one.
  std::string failure_of(const result<bool>& done) const {
    if (!done) return done.error().context;
    if (*done) return saved_ == 0 ? "the run found no stream" : "";
    return "the run could not save "
           + (failed_ > 1 ? std::to_string(failed_) + " streams, such as " : "") + first_failure_;
  }

  const pid_t pid_;
  const config::operator_command& command_;
  const jetstream::run_output& out_;
  const jetstream::stream_choice only_;
  std::uint64_t saved_ = 0, failed_ = 0;
  std::string first_failure_;
};

} // namespace

result<bool> run_backup_command(const server_connector& connect, pid_t pid,
                                const config::operator_command& command,
                                const jetstream::run_output& out) {
  return reported_backup(pid, command, out).run(connect);
}

result<bool> run_list_command(const config::operator_command& command,
                              const jetstream::run_output& out) {
  const auto key = load_backup_key(command.key_file);
  if (!key) return key.error();
  storage::posix_file_system files(storage::file_access::read_only);
  return jetstream::list_backup_runs({files, command.directory, *key}, out);
}

result<bool> run_forget_command(pid_t pid, const config::operator_command& command,
                                const jetstream::run_output& out) {
  const storage::backup_scope scope = scope_of_backup(command);
  if (auto ok = backup_reporter(pid, command.timeout, scope).forget(); !ok) return ok.error();
  out.line({"summary", {}, {}, "The server no longer reports these backups to " + scope.directory});
  return true;
}

result<bool> run_restore_command(jetstream::api_client* server,
                                 const config::operator_command& command,
                                 const jetstream::run_output& out) {
  const auto key = load_backup_key(command.key_file);
  if (!key) return key.error();
  const config::restore_flags& flags = command.restore;
  jetstream::restore_changes changes{.replicas = command.replicas,
                                     .account = flags.account,
                                     .names = flags.names,
                                     .subjects = flags.subjects,
                                     .drops_consumers = flags.no_consumers};
  if (flags.no_placement || flags.has_placement())
    changes.placement = stream_placement{flags.cluster, flags.tags, {}};
  storage::posix_file_system files(storage::file_access::read_only);
  const jetstream::restore_wishes wishes{
      {command.account, command.stream}, static_cast<std::uint64_t>(command.run), changes};
  return jetstream::run_restore(server, {files, command.directory, *key}, wishes, out);
}

result<std::string> answer_backup_note(const node& server, const std::string& note) {
  const auto all = server.streams({});
  if (!all) return all.error();
  if (!*all) return error{errc::unavailable, "the server has no JetStream"};
  const std::string& store = (*all)->directory;
  storage::posix_file_system files;
  if (const std::uint64_t began = storage::file_number(note, ""); began != 0) {
    if (auto ok = storage::write_backup_stamp(files, store, began); !ok) return ok.error();
  } else if (note == whole_run_begins && !storage::read_backup_stamp(files, store)) {
    // So backups that never succeed raise the alert too. The last note reports a full disk.
    static_cast<void>(storage::write_backup_stamp(files, store, 0));
  }
  return std::string(server.options()->js.key.empty() ? "" : encrypted_store_answer);
}

} // namespace troupe

#include "actors/main/backup_command.hpp"

#include <sodium.h>

#include <cerrno>
#include <cstdio>
#include <ctime>

#include "actors/jetstream/operator/operator_runs.hpp"
#include "actors/main/command_socket.hpp"
#include "actors/node/node.hpp"
#include "protocol/rollback.hpp"
#include "protocol/system_error.hpp"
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
  std::FILE* const file = std::fopen(path.c_str(), "rbe");
  if (file == nullptr) return unusable(system_error_text(errno));
  const rollback close_file([file] { std::fclose(file); });
  std::string bytes(storage::max_key_file_bytes + 1, '\0');
  bytes.resize(std::fread(bytes.data(), 1, bytes.size(), file));
  if (std::ferror(file) != 0) return unusable(system_error_text(errno));
  const auto key = storage::read_backup_key(bytes);
  return key ? key : unusable(key.error().context);
}

} // namespace

result<bool> run_backup_command(jetstream::api_client& server, pid_t pid,
                                const config::operator_command& command,
                                const jetstream::run_output& out) {
  const auto note = [&](const std::string& text) {
    return request_command(std::string(note_backup_command), pid, command.timeout, text);
  };
  const auto warn = [&](const std::string& text) { out.line({"warning", {}, {}, text}); };
  const jetstream::stream_choice only{command.account, command.stream};
  const std::time_t began = std::time(nullptr);
  const auto store = note(only.is_all() ? whole_run_begins : partial_run_begins);
  const auto key = load_backup_key(command.key_file);
  if (!key) return key.error();
  if (key->empty() && store && *store == encrypted_store_answer)
    warn("the store is encrypted, and this backup is NOT: use --key-file with a new directory");
  storage::posix_file_system files;
  auto done = jetstream::run_backup(server, {files, command.directory, *key}, only, out,
                                    static_cast<std::uint64_t>(command.keep));
  if (!done || !*done || !only.is_all()) return done;
  if (const auto noted = note(std::to_string(began)); !noted)
    warn("the server's metrics lack this run: "
         + (store ? noted.error().context : "it runs an older release, or does not answer"));
  return done;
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
  return jetstream::run_restore(
      server, {files, command.directory, *key},
      {{command.account, command.stream}, static_cast<std::uint64_t>(command.run), changes}, out);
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

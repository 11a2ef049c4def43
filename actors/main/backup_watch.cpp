#include "actors/main/backup_watch.hpp"

#include <fcntl.h>
#include <poll.h>

#include <cerrno>
#include <ctime>
#include <utility>

#include "actors/main/command_socket.hpp"
#include "actors/observe/logger.hpp"
#include "protocol/client/go_quote.hpp"
#include "protocol/json/value.hpp"
#include "protocol/json/writer.hpp"
#include "protocol/nuid.hpp"
#include "protocol/system_error.hpp"
#include "storage/files/posix_file_system.hpp"

namespace troupe {
namespace {

constexpr std::string_view begin_event = "begin", end_event = "end", forget_event = "forget";

struct backup_report {
  std::string event, id, failure;
  storage::backup_scope scope;
};

backup_report read_backup_report(const std::string& text) {
  json_reader reader;
  const json_value root = json_value::read(reader, text);
  const auto member = [&root](std::string_view name) { return std::string(root[name].text()); };
  return {member("event"),
          member("id"),
          member("failure"),
          {member("directory"), member("account"), member("stream")}};
}

result<storage::backup_history> load_backup_history(const std::string& path) {
  storage::posix_file_system files(storage::file_access::read_only);
  const auto opened = files.open(path);
  if (!opened && opened.error().code == errc::not_found) return storage::backup_history{};
  const auto text = opened
                        ? storage::read_part(**opened, 0, storage::backup_history::max_file_bytes)
                        : opened.error();
  return text ? storage::backup_history::decode(*text) : text.error();
}

std::uint64_t unix_seconds_now() { return static_cast<std::uint64_t>(std::time(nullptr)); }

} // namespace

backup_reporter::backup_reporter(pid_t server, std::chrono::milliseconds timeout,
                                 storage::backup_scope scope)
    : server_(server), timeout_(timeout), scope_(std::move(scope)), id_(nuid().next()) {}

std::string backup_reporter::report(std::string_view event, const std::string& failure) const {
  std::string out;
  json_writer w{out};
  const auto member = [&w](std::string_view name, std::string_view text) {
    w.member_if(name, text.substr(0, storage::backup_history::max_text_bytes));
  };
  w.begin_object();
  member("event", event);
  member("id", id_);
  member("directory", scope_.directory);
  member("account", scope_.account);
  member("stream", scope_.stream);
  member("failure", failure);
  w.end_object();
  return out;
}

void backup_reporter::begin() {
  if (const auto fd =
          open_command(std::string(report_backup_command), server_, timeout_, report(begin_event)))
    socket_.emplace(*fd);
}

result<void> backup_reporter::end(const std::string& failure) const {
  const auto answer = request_command(std::string(report_backup_command), server_, timeout_,
                                      report(end_event, failure));
  return answer || !socket_ ? result<void>{} : answer.error();
}

result<void> backup_reporter::forget() const {
  const auto answer =
      request_command(std::string(report_backup_command), server_, timeout_, report(forget_event));
  return answer ? result<void>{} : answer.error();
}

void backup_watch::refresh(const std::string& store) {
  if (!store.empty() && store != store_) {
    store_ = store;
    const std::string path = store + storage::backup_history_name;
    auto loaded = load_backup_history(path);
    if (!loaded)
      log::warn("The results of earlier backups in {} are lost: {}", path, loaded.error().context);
    history_ = loaded ? std::move(*loaded) : storage::backup_history{};
  }
  std::erase_if(open_, [this](const auto& one) {
    const open_run& run = one.second;
    pollfd hangup{run.socket->fd(), POLLRDHUP, 0};
    if (::poll(&hangup, 1, 0) <= 0) return false;
    log::warn("The backup to {} was interrupted", go_quote(run.scope.directory));
    history_.interrupt(run.scope, run.began); // the file has it as open, which reads the same
    return true;
  });
}

result<void> backup_watch::begin_run(const std::string& id, const storage::backup_scope& scope,
                                     int fd) {
  if (open_.size() == max_open_runs || open_.contains(id))
    return error{errc::unavailable, "too many backups are under way"};
  const int own = ::fcntl(fd, F_DUPFD_CLOEXEC, 0);
  if (own < 0) return error{errc::unavailable, system_error_text(errno)};
  open_run& run = open_[id];
  run = {scope, unix_seconds_now(), std::make_unique<jetstream::bus_socket>(own)};
  history_.begin(scope, run.began);
  return {};
}

void backup_watch::end_run(const std::string& id, const storage::backup_scope& scope,
                           const std::string& failure) {
  const auto run = open_.extract(id);
  const std::uint64_t began = run ? run.mapped().began : unix_seconds_now();
  if (!run) history_.begin(scope, began);
  if (failure.empty()) return history_.succeed(scope, began);
  log::warn("The backup to {} has failed: {}", go_quote(scope.directory), go_quote(failure));
  history_.fail(scope, began, failure);
}

result<std::string> backup_watch::take_report(const std::string& store, int fd,
                                              const std::string& report) {
  const auto [event, id, failure, scope] = read_backup_report(report);
  const std::lock_guard lock(mutex_);
  refresh(store);
  if (store_.empty()) return error{errc::unavailable, "the server has no JetStream"};
  if (event == begin_event) {
    if (auto ok = begin_run(id, scope, fd); !ok) return ok.error();
  } else if (event == end_event) {
    end_run(id, scope, failure);
  } else if (event != forget_event) {
    return error{errc::malformed, "the report is damaged, or of a newer release"};
  } else if (history_.forget(scope) == 0) {
    return error{errc::not_found, "the server knows of no such backup to " + scope.directory};
  }
  storage::posix_file_system files;
  const auto saved =
      storage::replace_file(files, store_ + storage::backup_history_name, history_.encode());
  // After an error the command would close its socket, and the run would count as interrupted.
  if (saved || event == begin_event) return std::string();
  return error{errc::io_failed,
               "the server knows this only until it restarts: " + saved.error().context};
}

std::vector<storage::backup_record> backup_watch::records(const std::string& store) {
  const std::lock_guard lock(mutex_);
  refresh(store);
  return history_.records();
}

std::optional<std::string> audited_backup_report(const std::string& report) {
  const backup_report read = read_backup_report(report);
  if (read.event != forget_event) return std::nullopt;
  return read.event + ' ' + read.scope.directory;
}

} // namespace troupe

#include "actors/main/migrate_command.hpp"

#include <chrono>
#include <csignal>
#include <cstdio>
#include <thread>
#include <utility>

#include "actors/jetstream/migrate/migration_node.hpp"
#include "actors/main/command_socket.hpp"
#include "actors/main/progress_line.hpp"
#include "actors/node/node.hpp"

namespace troupe {
namespace {

/// The first byte of the argument; the options follow `start`.
enum migrate_verb : char { start_run = 's', read_journal = 'r', interrupt_run = 'i' };

volatile std::sig_atomic_t migrate_was_interrupted = 0;

/// The first signal lets the server give the stream back. A second one ends the command, and the
/// server does the same when it misses it.
void catch_first_interrupt() {
  struct sigaction action{};
  action.sa_handler = [](int) { migrate_was_interrupted = 1; };
  action.sa_flags = SA_RESETHAND | SA_RESTART;
  ::sigaction(SIGINT, &action, nullptr);
  ::sigaction(SIGTERM, &action, nullptr);
}

} // namespace

result<int> run_migrate(const config::operator_command& command, pid_t server) {
  constexpr std::chrono::milliseconds read_every{100};
  const jetstream::migration_options options{command.account, command.stream, command.dry_run,
                                             command.force, command.json};
  const auto ask = [&](const std::string& argument) {
    return request_command("migrate", server, command.timeout, argument);
  };
  catch_first_interrupt();
  if (const auto begun = ask(char{start_run} + encode_fields(options)); !begun)
    return begun.error();
  for (progress_line progress;; std::this_thread::sleep_for(read_every)) {
    const bool knew_of_signal = migrate_was_interrupted != 0;
    const auto answer = ask({knew_of_signal ? interrupt_run : read_journal});
    progress.clear();
    if (!answer && !knew_of_signal && migrate_was_interrupted != 0) continue;
    if (!answer && answer.error().code == errc::unavailable)
      return error{errc::unavailable,
                   "the server (process " + std::to_string(server)
                       + ") has ended or no longer answers, so the run has broken off. A stream "
                         "in its pause may take no messages until you run the command again"};
    if (!answer) return answer.error();
    const auto page = decode_fields<jetstream::journal_page>(*answer);
    if (!page) return error{errc::malformed, "the server runs another release of Troupe"};
    std::fputs(page->lines.c_str(), stdout);
    std::fflush(stdout);
    if (page->has_ended) return page->has_failed ? 1 : 0;
    if (!page->progress.empty() && !command.json) progress.show(page->progress);
  }
}

std::optional<std::string> audited_migrate(const std::string& argument) {
  if (argument.front() != start_run) return std::nullopt;
  const auto options = decode_fields<jetstream::migration_options>(argument.substr(1));
  if (!options) return std::string();
  const auto named = [](const std::string& name) { return name.empty() ? "*" : name; };
  return named(options->account) + ' ' + named(options->stream)
         + (options->is_dry_run ? " (dry run)" : "");
}

result<std::string> answer_migrate(const node& server, const std::string& argument) {
  const std::shared_ptr<jetstream::migration_node> migration = server.migration();
  if (!migration) return error{errc::unavailable, "the server is in no JetStream cluster"};
  if (argument.front() == start_run) {
    auto options = decode_fields<jetstream::migration_options>(argument.substr(1));
    if (!options) return error{errc::malformed, "the server runs another release of Troupe"};
    if (auto ok = migration->start(std::move(*options)); !ok) return ok.error();
    return std::string();
  }
  const std::shared_ptr<jetstream::run_journal> journal = migration->journal();
  if (!journal) return error{errc::io_failed, "JetStream has restarted; run the command again"};
  if (argument.front() == interrupt_run) journal->interrupt();
  return encode_fields(journal->read());
}

} // namespace troupe

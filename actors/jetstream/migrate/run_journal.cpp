#include "actors/jetstream/migrate/run_journal.hpp"

#include <array>
#include <utility>

#include "actors/observe/logger.hpp"
#include "actors/reactor/cluster_clock.hpp"
#include "actors/reactor/machine_port.hpp"
#include "protocol/json/writer.hpp"

namespace troupe::jetstream {
namespace {

constexpr std::chrono::seconds reader_gone_after{5};
constexpr std::size_t journal_page_bytes = 24 * 1024, longest_journal_text = 2048;

/// Names and descriptions come from clients and from nats-server, and go to a terminal.
std::string journal_text(std::string text) {
  text.resize(std::min(text.size(), longest_journal_text));
  for (char& c : text)
    if (static_cast<unsigned char>(c) < ' ' || c == 0x7f) c = '?';
  return text;
}

} // namespace

run_journal::run_journal(const migration_options& options)
    : as_json_(options.as_json), read_at_(steady_now()) {
  progress_.start = static_cast<std::uint64_t>(cluster_time() / 1'000'000);
  progress_.is_running = true;
  progress_.is_dry_run = options.is_dry_run;
}

void run_journal::add(const run_event& event) {
  static constexpr std::array words{"moved", "would move", "warning", "failed", "summary"};
  const char* const word = words.at(static_cast<std::size_t>(event.what));
  std::string line = event.account + (event.stream.empty() ? "" : " > " + event.stream);
  if (event.what != run_event::kind::summary) line = word + (line.empty() ? "" : " " + line) + ": ";
  line = journal_text(line + event.text);
  if (event.what == run_event::kind::failed) log::warn("Migration: {}", line);
  else log::info("Migration: {}", line);
  if (as_json_) {
    line.clear();
    json_writer w{line};
    w.begin_object();
    w.member("event", word);
    w.member_if("account", journal_text(event.account));
    w.member_if("stream", journal_text(event.stream));
    w.member("text", journal_text(event.text));
    for (const auto& [name, count] : event.counts)
      w.member(name, count);
    w.member_if("pause", event.pause.count());
    w.end_object();
  }
  const std::lock_guard lock(mutex_);
  if (event.what == run_event::kind::failed) ++progress_.failures;
  lines_.push_back(line + '\n');
  progress_.step.clear();
}

void run_journal::set_progress(std::string text) {
  const std::lock_guard lock(mutex_);
  progress_.step = journal_text(std::move(text));
}

void run_journal::set_figures(std::uint64_t moved, std::uint64_t left, std::uint64_t bytes_left) {
  const std::lock_guard lock(mutex_);
  progress_.moved = moved;
  progress_.left = left;
  progress_.bytes_left = bytes_left;
}

observe::migration_run_progress run_journal::progress() const {
  const std::lock_guard lock(mutex_);
  return progress_;
}

void run_journal::end() {
  const std::lock_guard lock(mutex_);
  progress_.is_running = false;
}

bool run_journal::has_ended() const {
  const std::lock_guard lock(mutex_);
  return !progress_.is_running;
}

journal_page run_journal::read() {
  const std::lock_guard lock(mutex_);
  read_at_ = steady_now();
  journal_page out;
  for (; !lines_.empty()
         && (out.lines.empty() || out.lines.size() + lines_.front().size() <= journal_page_bytes);
       lines_.pop_front())
    out.lines += lines_.front();
  out.progress = progress_.step;
  out.has_ended = !progress_.is_running && lines_.empty();
  out.has_failed = progress_.failures > 0;
  return out;
}

void run_journal::interrupt() {
  const std::lock_guard lock(mutex_);
  is_interrupted_ = true;
}

bool run_journal::is_interrupted() const {
  const std::lock_guard lock(mutex_);
  return is_interrupted_ || steady_now() - read_at_ > reader_gone_after;
}

} // namespace troupe::jetstream

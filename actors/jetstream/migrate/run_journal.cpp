#include "actors/jetstream/migrate/run_journal.hpp"

#include <array>
#include <utility>

#include "actors/observe/logger.hpp"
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

run_journal::run_journal(bool as_json) : as_json_(as_json), read_at_(steady_now()) {}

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
    w.member_if("pause", event.pause.count());
    w.end_object();
  }
  const std::lock_guard lock(mutex_);
  has_failed_ = has_failed_ || event.what == run_event::kind::failed;
  lines_.push_back(line + '\n');
  progress_.clear();
}

void run_journal::set_progress(std::string text) {
  const std::lock_guard lock(mutex_);
  progress_ = journal_text(std::move(text));
}

void run_journal::end() {
  const std::lock_guard lock(mutex_);
  has_ended_ = true;
}

bool run_journal::has_ended() const {
  const std::lock_guard lock(mutex_);
  return has_ended_;
}

journal_page run_journal::read() {
  const std::lock_guard lock(mutex_);
  read_at_ = steady_now();
  journal_page out;
  for (; !lines_.empty()
         && (out.lines.empty() || out.lines.size() + lines_.front().size() <= journal_page_bytes);
       lines_.pop_front())
    out.lines += lines_.front();
  out.progress = progress_;
  out.has_ended = has_ended_ && lines_.empty();
  out.has_failed = has_failed_;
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

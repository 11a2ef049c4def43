// The progress of a command: one line that changes on a terminal; elsewhere a line every five
// seconds.
#pragma once

#include <sys/ioctl.h>
#include <unistd.h>

#include <chrono>
#include <cstdio>
#include <string>
#include <utility>

#include "http/status/status_text.hpp"

namespace troupe {

class progress_line {
public:
  void clear() {
    if (std::exchange(is_shown_, false)) std::fputs("\r\x1b[K", stderr);
  }
  void show(const std::string& text) {
    winsize size{};
    if (::ioctl(STDERR_FILENO, TIOCGWINSZ, &size) == 0 && size.ws_col > 1) {
      std::string line = http::clip_to_screen(text + "\n", size.ws_col - 1U, 1);
      if (line.ends_with('\n')) line.pop_back();
      std::fputs(line.c_str(), stderr);
      is_shown_ = true;
    } else if (const auto now = std::chrono::steady_clock::now(); now >= printed_at_ + every) {
      printed_at_ = now;
      std::fprintf(stderr, "%s\n", text.c_str());
    }
  }

private:
  static constexpr std::chrono::seconds every{5};
  std::chrono::steady_clock::time_point printed_at_ = std::chrono::steady_clock::now();
  bool is_shown_ = false;
};

} // namespace troupe

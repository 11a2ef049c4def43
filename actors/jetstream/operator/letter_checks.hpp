// Decides whether a letter may go back. Any publisher may have written its headers.
//
// Pure, but for its port, which it asks once about each stream, consumer and subject.
#pragma once

#include <map>
#include <string>
#include <string_view>
#include <utility>

#include "actors/jetstream/operator/redrive_port.hpp"

namespace troupe::jetstream {

class letter_checks {
public:
  /// `letters`: of their stream. `timeout` is for each question, with its repeats.
  letter_checks(redrive_port& port, const redrive_wishes& wishes, stream_config letters,
                redrive_port::span timeout)
      : port_(port), wishes_(wishes), letters_(std::move(letters)), timeout_(timeout) {}

  /// The letter's job. `origin` is the stream that it names.
  result<redriven_job> job_of(stored_letter letter, const std::string& origin);
  /// Later letters of this origin fail at once.
  void give_up(const std::string& origin, const error& why) {
    origins_.insert_or_assign(origin, why);
  }

private:
  template <class T, class F>
  const result<T>& look_up(std::map<std::string, result<T>>& known, const std::string& key, F ask);
  result<void> check_origin(const std::string& stream, std::string_view subject);
  result<void> check_sender(const stored_letter& letter, const std::string& stream,
                            const std::string& name, std::string_view subject);
  bool may_be_renamed(const std::string& subject);

  redrive_port& port_;
  const redrive_wishes& wishes_;
  const stream_config letters_;
  const redrive_port::span timeout_;
  std::map<std::string, result<redrive_stream>> origins_;
  std::map<std::string, result<consumer_config>> senders_;
  std::map<std::string, result<bool>> taken_;
};

} // namespace troupe::jetstream

// Answers that wait until the disk has what they promise, in the order of what they answer.
//
// One allocation for many: texts stand one behind the other. Owned by the stream's reactor.
#pragma once

#include <cstdint>
#include <deque>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "protocol/jetstream/api_subject.hpp"

namespace troupe::jetstream {

enum class answer_kind : uint8_t {
  plain,
  stored,            // says that a message is stored: not true if the disk fails
  only_if_committed, // if the disk fails, a call of the API gets an error, and others nothing
  keeper_signal,     // for no client: tells the `consumer_keeper` that its turn is committed
  snapshot_signal,   // the same for `stream_snapshots`
  cold_signal,       // and for `stream_offloader`
  receipt,           // stands for the answers to stamped publishes: `publish_inlet`
};

class held_answers {
public:
  /// With `call`, it is the response to that call of the API.
  void add(answer_kind kind, std::string_view to, std::string_view headers, std::string_view body,
           api_call call = api_call::unknown) {
    answers_.push_back({kind, call, static_cast<std::uint32_t>(to.size()),
                        static_cast<std::uint32_t>(headers.size()),
                        static_cast<std::uint32_t>(body.size())});
    text_.append(to).append(headers).append(body);
  }
  void append(const held_answers& more) {
    answers_.insert(answers_.end(), more.answers_.begin(), more.answers_.end());
    text_ += more.text_;
  }
  bool empty() const { return answers_.empty(); }

  /// f(kind, to, headers, body) for each; the views live during the call, and the body follows
  /// the headers in memory.
  template <class F>
  void for_each(F&& f) const {
    std::string_view rest = text_;
    const auto cut = [&rest](std::uint32_t n) {
      const std::string_view part = rest.substr(0, n);
      rest.remove_prefix(n);
      return part;
    };
    for (const one& a : answers_) {
      const std::string_view to = cut(a.to_bytes), headers = cut(a.header_bytes);
      f(a.kind, to, headers, cut(a.body_bytes));
    }
  }
  /// f(call, to, body) for each response of the API.
  template <class F>
  void for_each_call(F&& f) const {
    auto at = answers_.begin();
    for_each([&](answer_kind, std::string_view to, std::string_view, std::string_view body) {
      if (const api_call call = (at++)->call; call != api_call::unknown) f(call, to, body);
    });
  }

private:
  struct one {
    answer_kind kind;
    api_call call;
    std::uint32_t to_bytes, header_bytes, body_bytes;
  };
  std::string text_;
  std::vector<one> answers_;
};

/// Which answers wait for which job of the disk.
class answers_by_job {
public:
  /// To be sent with the next job.
  held_answers& open() { return open_; }
  /// A job was taken that has everything so far.
  void begin(std::uint64_t job) { jobs_.emplace_back(job, std::exchange(open_, {})); }
  /// There was nothing to write, so what waits depends on jobs under way. Returns what depends on
  /// none.
  held_answers begin_without_job() {
    held_answers now = std::exchange(open_, {});
    if (jobs_.empty()) return now;
    jobs_.back().second.append(now);
    return {};
  }
  /// All jobs up to this one are done; returns their answers in order.
  held_answers done(std::uint64_t job) {
    held_answers out;
    for (; !jobs_.empty() && jobs_.front().first <= job; jobs_.pop_front()) {
      if (out.empty()) out = std::move(jobs_.front().second);
      else out.append(jobs_.front().second);
    }
    return out;
  }
  /// Everything, since nothing of it will be done.
  held_answers give_up() {
    held_answers out = done(~std::uint64_t{0});
    out.append(std::exchange(open_, {}));
    return out;
  }
  bool idle() const { return jobs_.empty() && open_.empty(); }

private:
  held_answers open_;
  std::deque<std::pair<std::uint64_t, held_answers>> jobs_;
};

} // namespace troupe::jetstream
